public import Messaging
import TandemCoding

#if canImport(FoundationEssentials)
    public import FoundationEssentials
#else
    public import Foundation
#endif

extension OutgoingMessage {
    /// Creates a message whose content is a value encoded as JSON.
    ///
    /// The default encoder sorts keys, so that a retry with the same idempotency key has the same content.
    public init(sender: String, recipient: String, json value: some Encodable, encoder: JSONEncoder? = nil) throws {
        let sorting = JSONEncoder()
        sorting.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let text = String(decoding: try (encoder ?? sorting).encode(value), as: UTF8.self)
        self.init(sender: sender, recipient: recipient, content: text)
        contentType = MessageFields.jsonType
    }
}

extension Message {
    /// Decodes the content, which can be a JSON value, or text that contains JSON, such as a webhook's raw body.
    public func decodeContent<Value: Decodable>(
        as type: Value.Type = Value.self,
        decoder: JSONDecoder = JSONDecoder()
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
