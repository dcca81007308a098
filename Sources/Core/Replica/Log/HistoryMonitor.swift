import TandemRaft
import TandemStorage

/// Logs when a history mismatch appears or clears, and persists it for the next boot.
struct HistoryMonitor {
    private var lastDifference: HistoryDifference?

    mutating func check(_ context: ReplicaContext) {
        let difference = context.node.historyDifference
        guard difference != lastDifference else { return }
        lastDifference = difference
        // Persist only a mismatch with the majority. Without a majority, an operator resolves it by restarting a node.
        if difference == nil || difference?.verdict == .majority { persist(difference, in: context) }
        guard let difference else { return context.shell.log(.notice, "this node's log matches the majority's", [:]) }
        context.shell.log(
            .error,
            "this node's log has diverged from a peer's: see its /status",
            ["peer": "\(difference.peer)", "entry": "\(difference.entry)"]
        )
    }

    /// Blocks on the disk, which is acceptable because a node with a mismatch serves no requests.
    private func persist(_ difference: HistoryDifference?, in context: ReplicaContext) {
        do throws(StorageError) {
            try context.directory.persistHistoryDifference(difference)
        } catch {
            context.shell.log(.error, "can't persist the log divergence record", ["error": "\(error)"])
        }
    }
}
