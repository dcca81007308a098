import Coding
import FoundationEssentials
import HTTPClient
import HTTPTypes

/// Encodes and decodes the JSON of RPCs. Where a peer may send a `CompactFrame` instead, it decodes that too.
enum WireJSON {
    static let headers: HTTPFields = [.contentType: "application/json"]

    /// The header fields of an internal request with this content.
    static func headers(for content: [UInt8]) -> HTTPFields {
        var headers = headers
        headers[ContentDigest.fieldName] = ContentDigest.fieldValue(of: content)
        return headers
    }

    /// An answer without a value that must be there.
    struct Incomplete: Error {}

    /// An answer that was damaged on its way.
    struct Damaged: Error, CustomStringConvertible {
        var description: String
    }

    /// JSON of any type, for seldom messages.
    static func coded(_ value: some Encodable) throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = .withoutEscapingSlashes
        return Array(try encoder.encode(value))
    }

    static func encode(_ value: some WireValue) throws -> [UInt8] {
        var json: [UInt8] = []
        json.reserveCapacity(512)
        try value.write(to: &json)
        return json
    }

    static func decode<Value: WireValue>(_ type: Value.Type = Value.self, from bytes: [UInt8]) throws -> Value {
        var json = JSONScanner(bytes)
        let value = try Value(json: &json)
        try json.end()
        return value
    }

    /// Reads the object that a content begins with, and gives what follows it.
    static func decodeHead<Value: WireObject>(
        _ type: Value.Type,
        of bytes: [UInt8]
    ) throws -> (Value, following: ArraySlice<UInt8>) {
        if CompactFrame.matches(bytes) { return try CompactFrame.decode(type, from: bytes) }
        var json = JSONScanner(bytes)
        return (try Value(json: &json), json.rest)
    }

    /// Reads the answer to an internal request.
    static func decode<Value: WireValue>(_ type: Value.Type, from response: HTTPClientResponse) throws -> Value {
        if CompactFrame.matches(response.body) { return try CompactFrame.decode(type, from: response.body).0 }
        let digest = response.headers[ContentDigest.fieldName]
        if let reason = ContentDigest.mismatch(of: response.body, with: digest) { throw Damaged(description: reason) }
        return try decode(type, from: response.body)
    }

    static func decoded<Value: Decodable>(_ type: Value.Type = Value.self, from bytes: [UInt8]) throws -> Value {
        try JSONDecoder().decode(type, from: Data(bytes))
    }
}
