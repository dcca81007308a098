package import TandemBroker
package import TandemCoding
package import TandemRaft

/// The fields of a message that are indexed.
package struct IndexedMessage: Hashable, Sendable {
    package var id: UInt64
    /// If empty, the message is indexed only under `recipient`.
    package var sender: ExactText
    package var recipient: ExactText
    /// Nil for the plain lane, which has no list of its own.
    package var lane: LaneKey?
    package var expires: Timestamp?

    package init(id: UInt64, sender: String, recipient: String, lane: LaneKey = .plain, expires: Timestamp? = nil) {
        self.lane = lane.isPlain ? nil : lane
        self.expires = expires
        self.id = id
        self.sender = ExactText(sender)
        self.recipient = ExactText(recipient)
    }

    /// Nil if the payload is no message.
    ///
    /// - Parameter visitAttribute: gets the stored bytes of each attribute.
    @inline(__always) package init?(
        payload: [UInt8],
        id: UInt64,
        visitAttribute: (ArraySlice<UInt8>) -> Void = { _ in }
    ) throws(ByteCodingError) {
        guard let envelope = try Command.envelope(of: payload, visitAttribute: visitAttribute) else { return nil }
        let expires = try Command.expiry(of: payload)
        self.init(id: id, sender: envelope.sender, recipient: envelope.recipient, lane: envelope.lane, expires: expires)
    }

    /// See `Posting.expires`.
    var expiresMilliseconds: Int64 { expires.map { Int64(clamping: $0.millisecondsSinceEpoch) } ?? Posting.never }
}

extension LaneKey {
    /// The index lists a lane's messages like those of a recipient with this name. Real names have no control
    /// characters.
    package var indexName: ExactText { ExactText("\u{3}\(priority)\(group.text)") }
}

/// The last log entry that the message index covers.
package struct IndexPosition: Hashable, Sendable {
    /// Every message up to here is in the index.
    package var index: LogIndex
    /// The chain value of that entry, which identifies the log history that the index was built from.
    package var chain: ChainValue

    package init(index: LogIndex, chain: ChainValue) {
        self.index = index
        self.chain = chain
    }

    package static let start = IndexPosition(index: .zero, chain: .empty)
}
