/// One entry of the replicated log.
package struct Entry: Hashable, Sendable {
    /// Raw values are part of the disk and wire formats.
    package enum Kind: UInt8, Sendable {
        /// Appended by a new leader so that it can commit (Raft §8).
        case noop = 0
        /// The payload is an encoded `Membership`.
        case membership = 1
        /// The payload belongs to the state machine, and is opaque to Raft.
        case command = 2
        /// Like `command`, but every node needs the payload, so a witness stores it too. Since the second format.
        case directive = 3
        /// A change to consumers, scheduled messages or deletions. It is not a message. Since the third format.
        case record = 4

        /// Whether the payload holds a timestamp and clients' data, which a witness does not store.
        package var holdsClientData: Bool { self == .command || self == .record }
    }

    package var id: EntryID
    package var kind: Kind
    /// Whether the batch continues with the next entry. A batch is appended, sent and retained atomically.
    package var continues: Bool
    package var payload: [UInt8]
    /// Whether the payload was stripped, as on a witness. The chain value still covers the original payload.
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

    /// Creates the entry that follows the one with chain value `previous`.
    package init(id: EntryID, kind: Kind, continues: Bool = false, payload: [UInt8], after previous: ChainValue) {
        self.init(
            id: id,
            kind: kind,
            continues: continues,
            payload: payload,
            chain: previous.extended(id: id, kind: kind, continues: continues, payload: payload)
        )
    }

    /// Creates a cluster's first entry, which is identical on all initial members.
    ///
    /// - Parameter membership: encoded with `MembershipCoding`.
    package init(bootstrapRecord membership: [UInt8]) {
        self.init(id: EntryID(term: Term(1), index: 1), kind: .membership, payload: membership, after: .empty)
    }

    /// Creates a no-op that replaces a lost entry. Its payload is chosen to reproduce the lost entry's chain value, so
    /// that later entries and the logs of other members still match.
    package init(standingInFor id: EntryID, chain: ChainValue, after previous: ChainValue) {
        let payload = previous.payload(leadingTo: chain, id: id, kind: .noop)
        self.init(id: id, kind: .noop, payload: payload, after: previous)
    }

    package var index: LogIndex { id.index }
    package var term: Term { id.term }

    /// This entry as a witness stores it: commands and records have no payload.
    package var withoutPayload: Entry {
        guard kind.holdsClientData else { return self }
        var entry = self
        entry.payload = []
        entry.payloadElsewhere = true
        return entry
    }

    /// Whether the chain value follows from `previous`. Always true if the payload was stripped, because the check
    /// needs it.
    package func follows(_ previous: ChainValue) -> Bool {
        payloadElsewhere
            || chain == previous.extended(id: id, kind: kind, continues: continues, payload: payload)
    }
}
