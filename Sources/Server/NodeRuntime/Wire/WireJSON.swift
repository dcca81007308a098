import FoundationEssentials
import HTTPTypes
import TandemCoding
import TandemHTTPTransport

/// Encodes and decodes the JSON of RPCs. Also decodes a `CompactFrame` if a peer sends one instead.
enum WireJSON {
    static let headers: HTTPFields = [.contentType: "application/json"]

    /// The headers of an internal request with this body.
    static func headers(for content: [UInt8]) -> HTTPFields {
        var headers = headers
        headers[ContentDigest.fieldName] = ContentDigest.fieldValue(of: content)
        return headers
    }

    /// A reply lacks a required value.
    struct Incomplete: Error {}

    /// Encodes any `Encodable` value, for infrequent RPCs.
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

    /// Decodes the object at the start of a body, and returns it with the remaining bytes.
    static func decodeHead<Value: WireObject>(
        _ type: Value.Type,
        of bytes: [UInt8]
    ) throws -> (Value, following: ArraySlice<UInt8>) {
        if CompactFrame.matches(bytes) { return try CompactFrame.decode(type, from: bytes) }
        var json = JSONScanner(bytes)
        return (try Value(json: &json), json.rest)
    }

    /// Verifies and decodes the reply to an RPC.
    static func decode<Value: WireValue>(_ type: Value.Type, from response: HTTPClientResponse) throws -> Value {
        let digest = response.headers[ContentDigest.fieldName]
        if let reason = ContentDigest.mismatch(of: response.body, with: digest) { throw ByteCodingError(reason) }
        return try decode(type, from: response.body)
    }

    static func decoded<Value: Decodable>(_ type: Value.Type = Value.self, from bytes: [UInt8]) throws -> Value {
        try JSONDecoder().decode(type, from: Data(bytes))
    }
}
