package import TandemRaft

/// The sender's epoch in an RPC or reply. Omitted in the first epoch.
package struct EpochMetadata: WireObject, Hashable {
    package var number: UInt64
    /// The epoch's id as 16 hexadecimal digits.
    package var id: String
    package var parent: String
    package var fork: LogIndex

    package static var empty: Self { Self(number: 0, id: "", parent: "", fork: 0) }

    package mutating func code(_ field: inout some WireCoder) {
        field("number", &number)
        field("id", &id)
        field("parent", &parent)
        field("fork", &fork)
    }
}

extension EpochMetadata {
    /// Nil for the first epoch.
    init?(_ epoch: Epoch) {
        guard epoch != .initial else { return nil }
        self.init(number: epoch.number, id: epoch.id.hexadecimal, parent: epoch.parent.hexadecimal, fork: epoch.fork)
    }

    /// The epoch of an RPC or reply; nil if it is invalid. Missing metadata means the first epoch.
    static func epoch(_ note: EpochMetadata?) -> Epoch? {
        guard let note else { return .initial }
        guard let id = UInt64(note.id, radix: 16), let parent = UInt64(note.parent, radix: 16), note.number > 0 else {
            return nil
        }
        return Epoch(number: note.number, id: id, parent: parent, fork: note.fork)
    }
}
