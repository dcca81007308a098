import TandemCoding

/// The fields of a message that decide who receives it, and in which order.
package struct Envelope: Sendable {
    package typealias Attribute = MessageExtras.Attribute

    package var sender: String
    package var recipient: String
    package var lane: LaneKey = .plain
    /// The consumer that has moved the message to its `deadTo`.
    package private(set) var deadLetterQueue: ExactText?
    /// In the byte order of their names.
    package private(set) var attributes: [Attribute] = []

    package var isDeadLetter: Bool { deadLetterQueue != nil }

    package init(sender: String, recipient: String, attributes: [String: String] = [:]) {
        self.sender = sender
        self.recipient = recipient
        if !attributes.isEmpty { self.attributes = Attribute.sorted(attributes) }
    }

    init(sender: String, recipient: String, extras: MessageExtras) {
        self.sender = sender
        self.recipient = recipient
        guard !extras.isEmpty else { return }
        lane = extras.lane
        deadLetterQueue = extras.fields.dead.map { ExactText($0.consumer) }
        attributes = extras.sortedAttributes
    }

    /// Nil if the payload is not a message.
    @inline(__always) init?(payload: ArraySlice<UInt8>) throws(ByteCodingError) {
        var attributeBytes: Range<Int>?
        try self.init(payload: payload, attributeBytes: &attributeBytes)
        guard let bytes = attributeBytes else { return }
        var reader = ByteReader(payload[bytes])
        attributes = try reader.attributes()
    }

    /// Leaves `attributes` empty, and sets `attributeBytes` to their position in the payload, if it has any.
    @inline(__always) init?(payload: ArraySlice<UInt8>, attributeBytes: inout Range<Int>?) throws(ByteCodingError) {
        var reader = ByteReader(payload)
        guard try reader.number(bytes: 1) == UInt64(Command.messageKind) else { return nil }
        _ = try reader.number(bytes: 8)
        sender = try reader.text(lengthBytes: 2)
        recipient = try reader.text(lengthBytes: 2)
        try reader.skip(lengthBytes: 4)
        while !reader.isAtEnd {
            let tag = MessageExtras.Tag(rawValue: UInt8(try reader.number(bytes: 1)))
            let bytes = try reader.skip(lengthBytes: 4)
            var value = ByteReader(payload[bytes])
            switch tag {
            case .attributes: attributeBytes = bytes
            case .dead: deadLetterQueue = ExactText(try DeadLetter(decoding: &value).consumer)
            case .group: lane.group = ExactText(try value.text(lengthBytes: 2))
            case .priority: lane.priority = UInt8(try value.number(bytes: 1))
            default: break
            }
        }
    }
}

extension Draft {
    package var envelope: Envelope { Envelope(sender: sender, recipient: recipient, extras: extras) }
}

extension Message {
    package var envelope: Envelope { Envelope(sender: sender, recipient: recipient, extras: extras) }
}
