import TandemAPI
import TandemReplica
import TandemStorage

extension LogHealth {
    private static let advice =
        "Check the disk and restart this node, which recovers the entries after a temporary read error. If they are "
        + "still corrupt, start a member that has them, and repair continues automatically. Otherwise, run tandem "
        + "doctor. If this is the only node, you can discard the entries: stop it and see tandem help salvage."

    /// The problem to report to operators; nil if the log is intact.
    var problem: ReplicaStatus.Problem? {
        guard !isIntact else { return nil }
        let entries = lost.prefix(3).map(\.text).joined(separator: ", ")
        let more = lost.count > 3 ? " and others" : ""
        let why =
            reasons.isEmpty
            ? "Fetching copies from peers." : "No copies yet: " + reasons.joined(separator: "; ") + ". " + Self.advice
        return ReplicaStatus.Problem(
            name: .repairing,
            detail: "Entries \(entries)\(more) of this node's log are corrupt. \(why)"
        )
    }
}
