/// One entry of the replicated log.
package struct Entry: Hashable, Sendable {
    /// What an entry is for. Raw values are part of the disk and wire formats.
    package enum Kind: UInt8, Sendable {
        /// Appended by a new leader so that it can commit (Raft §8).
        case noop = 0
        /// Payload is a coded `Membership`.
        case membership = 1
        /// Payload belongs to the replicated state machine; Raft never looks inside.
        case command = 2
        /// Like `command`, but a witness keeps the payload too: every node needs it. Written since the second format.
        case directive = 3
        /// A change to consumers, scheduled messages or deletions. It is not a message. Requires the third format.
        case record = 4

        /// Whether the payload holds a timestamp and clients' data, which a witness does not store.
        package var holdsClientData: Bool { self == .command || self == .record }
    }

    package var id: EntryID
    package var kind: Kind
    /// Another entry of the same batch follows: this one is never appended, sent or kept without it.
    package var continues: Bool
    package var payload: [UInt8]
    /// Whether this copy has no payload, as a witness keeps it. Its chain value is still that of the whole entry.
    package var payloadElsewhere = false
    /// Identifies this entry and its whole history: equal chain values mean equal logs up to here.
    package var chain: ChainValue

    package init(id: EntryID, kind: Kind, continues: Bool = false, payload: [UInt8], chain: ChainValue) {
        self.id = id
        self.kind = kind
        self.continues = continues
        self.payload = payload
        self.chain = chain
    }

    /// Makes the entry that stands directly after one with chain value `previous`.
    package init(id: EntryID, kind: Kind, continues: Bool = false, payload: [UInt8], after previous: ChainValue) {
        self.init(
            id: id,
            kind: kind,
            continues: continues,
            payload: payload,
            chain: previous.extended(id: id, kind: kind, continues: continues, payload: payload)
        )
    }

    /// Makes the first entry of a cluster, the same on each of its first members.
    ///
    /// - Parameter membership: in `MembershipCoding`.
    package init(bootstrapRecord membership: [UInt8]) {
        self.init(id: EntryID(term: Term(1), index: 1), kind: .membership, payload: membership, after: .empty)
    }

    /// Makes a no-op that stands in for a lost entry: its payload is chosen so that it has the chain value of that one.
    /// So the entries behind it still follow, and so do the logs of other members.
    package init(standingInFor id: EntryID, chain: ChainValue, after previous: ChainValue) {
        let payload = previous.payload(leadingTo: chain, id: id, kind: .noop)
        self.init(id: id, kind: .noop, payload: payload, after: previous)
    }

    package var index: LogIndex { id.index }
    package var term: Term { id.term }

    /// The same entry as a witness keeps it: commands and records lose their payload.
    package var withoutPayload: Entry {
        guard kind.holdsClientData else { return self }
        var entry = self
        entry.payload = []
        entry.payloadElsewhere = true
        return entry
    }

    /// Whether the chain value is the one that follows `previous`. Without the payload this can't be checked.
    package func follows(_ previous: ChainValue) -> Bool {
        payloadElsewhere
            || chain == previous.extended(id: id, kind: kind, continues: continues, payload: payload)
    }
}
