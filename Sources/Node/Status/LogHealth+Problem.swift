import Raft
import Replica
import Storage

extension LogHealth {
    private static let advice =
        "Bring a member back that has them: it is asked without your doing. If nobody will ever have them, and the "
        + "others have a primary, set this node's data directory aside and start it with an empty one and --join URL "
        + "--rejoin. Else put back a copy of the damaged files, if you have one. A node that is alone can go on "
        + "without them: stop it, and see tandem help salvage."

    /// The problem as an operator is told; nil if there is none.
    var problem: ReplicaStatus.Problem? {
        guard !isIntact else { return nil }
        let entries = lost.prefix(3).map(\.text).joined(separator: ", ")
        let more = lost.count > 3 ? " and others" : ""
        let why =
            reasons.isEmpty
            ? "Copies are being fetched." : "No copies yet: " + reasons.joined(separator: "; ") + ". " + Self.advice
        return ReplicaStatus.Problem(
            name: .repairing,
            detail: "Entries \(entries)\(more) of this node's log are damaged on its disk. \(why)"
        )
    }
}
