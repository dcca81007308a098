package import TandemCoding

/// The positions of the fields in a message's payload, for reading them without decoding the message.
struct MessageLayout {
    let sender: Range<Int>
    let recipient: Range<Int>
    /// The range of the content. The extensions follow it.
    let content: Range<Int>

    /// Nil if the payload is not a message.
    @inline(__always) init?(_ payload: [UInt8]) throws(ByteCodingError) {
        var reader = ByteReader(payload[...])
        guard try reader.number(bytes: 1) == UInt64(Command.messageKind) else { return nil }
        _ = try reader.number(bytes: 8)
        sender = try reader.skip(lengthBytes: 2)
        recipient = try reader.skip(lengthBytes: 2)
        content = try reader.skip(lengthBytes: 4)
    }

    /// The payload with an empty content, which is cheap to decode.
    func removingContent(from payload: [UInt8]) -> [UInt8] {
        var rest: [UInt8] = []
        rest.reserveCapacity(payload.count - content.count)
        rest += payload[..<recipient.upperBound]
        rest.append(littleEndian: UInt32(0))
        rest += payload[content.upperBound...]
        return rest
    }
}

extension Command {
    /// The position of the recipient's name; nil unless the payload is a message that never expires.
    package static func recipientRange(ofLasting payload: [UInt8]) throws(ByteCodingError) -> Range<Int>? {
        guard let layout = try MessageLayout(payload) else { return nil }
        if layout.content.upperBound < payload.count, try expires(payload) { return nil }
        return layout.recipient
    }

    /// The payload of a message with an empty content; nil for other commands.
    package static func removingContent(from payload: [UInt8]) throws(ByteCodingError) -> [UInt8]? {
        try MessageLayout(payload)?.removingContent(from: payload)
    }

    /// Reads the message in a range of some storage, and returns its payload with an empty content. Nil if a read
    /// fails, or if the range holds something else.
    package static func payloadWithoutContent(in range: Range<Int>, read: (Range<Int>) -> [UInt8]?) -> [UInt8]? {
        guard let head = read(range.prefix(17 + 2 * Draft.partyBytesMax)), let names = try? parties(of: head) else {
            return nil
        }
        let namesEnd = 13 + names.sender.utf8.count + names.recipient.utf8.count
        var reader = ByteReader(head.dropFirst(namesEnd))
        guard let length = try? reader.number(bytes: 4),
            let extensions = read(range.dropFirst(namesEnd + 4 + Int(length)))
        else { return nil }
        return Array(head.prefix(namesEnd)) + [0, 0, 0, 0] + extensions
    }
}
