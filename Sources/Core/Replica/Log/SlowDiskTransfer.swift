import TandemRaft

/// Transfers leadership away from a primary whose disk is much slower than the other voters'.
struct SlowDiskTransfer {
    private var nextAttempt = Instant.zero

    /// Returns whether it started a transfer.
    mutating func check(disk: DiskSpaceMonitor, clock: ClockMonitor) -> Bool {
        let context = disk.context
        guard context.now >= nextAttempt, !context.node.isTransferring else { return false }
        // Any other successor would give leadership back.
        let successor = context.node.successorsForSlowDisk.first {
            disk.hasSpaceToLead($0) && clock.hasCorrectClock($0)
        }
        guard let successor else { return false }
        nextAttempt = context.now + context.settings.raft.stallTimeout
        context.shell.log(.warning, "transferring leadership because the disk is slow", ["to": "\(successor)"])
        context.step(.transferLeadership(ReplicaContext.ownTicket, to: successor))
        return true
    }
}
