import TandemCoding

/// The origin of a message that a consumer moved to its `deadTo` recipient.
public struct DeadLetter: Hashable, Codable, Sendable {
    /// The consumer that could not handle the original message.
    public let consumer: String
    /// The id of the original message.
    public let id: UInt64
    /// The recipient of the original message.
    public let recipient: String
    /// The number of failed attempts.
    public let attempts: Int
    /// Why the last attempt failed, if that is known.
    public let reason: String?
    /// The `scheduled` of the original message.
    public package(set) var scheduled: UInt64?

    package init(consumer: String, id: UInt64, recipient: String, attempts: Int, reason: String?) {
        self.consumer = consumer
        self.id = id
        self.recipient = recipient
        self.attempts = attempts
        self.reason = reason
    }
}

extension DeadLetter {
    /// The id (8 bytes) and the attempts (4), then consumer, recipient and reason, each with a length of 2 bytes.
    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: id)
        bytes.append(littleEndian: UInt32(clamping: attempts))
        for text in [consumer, recipient, reason ?? ""] { bytes.append(text, lengthBytes: 2) }
        return bytes
    }

    init(decoding reader: inout ByteReader) throws(ByteCodingError) {
        id = try reader.number(bytes: 8)
        attempts = Int(try reader.number(bytes: 4))
        consumer = try reader.text(lengthBytes: 2)
        recipient = try reader.text(lengthBytes: 2)
        let text = try reader.text(lengthBytes: 2)
        reason = text.isEmpty ? nil : text
    }

    func appendJSON(to json: inout [UInt8]) {
        json.append("{")
        json.append(jsonKey: "consumer")
        json.append(json: consumer)
        json.append(jsonKey: "id")
        json.append(decimal: id)
        json.append(jsonKey: "recipient")
        json.append(json: recipient)
        json.append(jsonKey: "attempts")
        json.append(decimal: UInt64(attempts))
        if let reason {
            json.append(jsonKey: "reason")
            json.append(json: reason)
        }
        if let scheduled {
            json.append(jsonKey: "scheduled")
            json.append(decimal: scheduled)
        }
        json.append("}")
    }
}
