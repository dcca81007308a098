import Raft

/// The sender's epoch in an RPC or reply. Omitted in the first epoch.
package struct EpochMetadata: WireObject, Hashable {
    package var number: UInt64
    /// The epoch's id as 16 hexadecimal digits.
    package var id: String
    package var parent: String
    package var fork: UInt64

    /// Nil for the first epoch.
    init?(_ epoch: Epoch) {
        guard epoch != .initial else { return nil }
        number = epoch.number
        id = epoch.id.hexadecimal
        parent = epoch.parent.hexadecimal
        fork = epoch.fork.rawValue
    }

    package init(_ members: WireFieldReader) throws {
        number = try members.required("number")
        id = try members.required("id")
        parent = try members.required("parent")
        fork = try members.required("fork")
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("number", number)
        try members.write("id", id)
        try members.write("parent", parent)
        try members.write("fork", fork)
    }

    /// Nil if no such epoch can have begun.
    var epoch: Epoch? {
        guard let id = UInt64(id, radix: 16), let parent = UInt64(parent, radix: 16), number > 0 else { return nil }
        return Epoch(number: number, id: id, parent: parent, fork: LogIndex(fork))
    }

    /// The epoch of a request or an answer, which has no note in the first one.
    static func epoch(_ note: EpochMetadata?) -> Epoch? { note.map(\.epoch) ?? .initial }
}
