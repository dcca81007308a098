public import Messaging
import TandemCoding

#if canImport(FoundationEssentials)
    public import FoundationEssentials
#else
    public import Foundation
#endif

extension JSONEncoder {
    /// A new encoder that writes dates in RFC 3339. It sorts keys, so that a retry with the same idempotency key has
    /// the same content.
    public static var tandem: JSONEncoder {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        encoder.dateEncodingStrategy = .custom { date, encoder in
            guard let text = date.rfc3339 else {
                let reason = "a date must be in the years 0 to 9999"
                throw EncodingError.invalidValue(date, .init(codingPath: encoder.codingPath, debugDescription: reason))
            }
            try text.encode(to: encoder)
        }
        return encoder
    }
}

extension JSONDecoder {
    /// A new decoder that reads dates both in RFC 3339 and as Foundation's seconds since 2001.
    public static var tandem: JSONDecoder {
        let decoder = JSONDecoder()
        decoder.dateDecodingStrategy = .custom { decoder in
            if let date = (try? String(from: decoder)).flatMap(Date.init(rfc3339:)) { return date }
            if let date = try? Date(from: decoder) { return date }
            let reason = "expected an RFC 3339 time such as 2026-11-23T18:36:54Z"
            throw DecodingError.dataCorrupted(.init(codingPath: decoder.codingPath, debugDescription: reason))
        }
        return decoder
    }
}

extension OutgoingMessage {
    /// Creates a message whose content is a value encoded as JSON, with dates in RFC 3339.
    public init(sender: String, recipient: String, value: some Encodable) throws(TandemError) {
        do {
            self = try OutgoingMessage(sender: sender, recipient: recipient, json: value)
        } catch {
            throw TandemError(.rejected, "can't encode the content as JSON: \(ContentError(error))")
        }
    }

    /// Like ``init(sender:recipient:value:)``, optionally with your own encoder.
    public init(sender: String, recipient: String, json value: some Encodable, encoder: JSONEncoder? = nil) throws {
        let text = String(decoding: try (encoder ?? .tandem).encode(value), as: UTF8.self)
        self.init(sender: sender, recipient: recipient, content: text)
        contentType = Message.jsonType
    }
}

extension Message {
    /// Decodes the content, which can be a JSON value, or text that contains JSON, such as a webhook's raw body.
    public func decodeContent<Value: Decodable>(
        as type: Value.Type = Value.self,
        decoder: JSONDecoder = .tandem
    ) throws -> Value {
        if !isJSON {
            // A value that encodes as a JSON string, such as a UUID, is stored as plain text.
            var quoted: [UInt8] = []
            quoted.append(json: content)
            if let value = try? decoder.decode(type, from: Data(quoted)) { return value }
        }
        return try decoder.decode(type, from: Data(content.utf8))
    }
}
