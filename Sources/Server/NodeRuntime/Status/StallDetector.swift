import TandemRaft

/// Finds out whether this node has stopped applying the primary's entries.
///
/// This node is stalled only while a primary commits entries without it. Slow disks on all nodes therefore never take
/// the whole cluster out of a load balancer.
struct StallDetector {
    private var lag = Lag()
    /// The last time at which this node was the primary.
    private var lastLed: Instant?

    private static let ownLimit = Duration.seconds(2)
    /// A primary that was replaced during a write has clients that are already waiting, so it gives up sooner.
    private static let replacedPrimaryLimit = Duration.seconds(1)

    /// Adds this node's stall and its disk's problem to a status.
    ///
    /// - Parameter primaryCommit: the commit index that the primary reported; zero unless this node follows one.
    mutating func update(_ status: inout ReplicaStatus, primaryCommit: UInt64, disk: DiskMonitor, now: Instant) {
        if status.role == .leader { lastLed = now }
        lag.update(position: LogIndex(status.appliedIndex), goal: LogIndex(primaryCommit), now: now)
        status.stall = ownStall(writeAge: disk.writeAge(at: now), now: now)
        let diskProblem = disk.problem(of: status.nodeID, at: now)
        if let diskProblem { status.problems.append(diskProblem) }
        guard let place = status.members.firstIndex(where: { [id = status.nodeID] in $0.id == id }) else { return }
        status.members[place].isStalled = status.stall != nil || diskProblem != nil
    }

    private func ownStall(writeAge: Duration, now: Instant) -> ReplicaStatus.Stall? {
        guard let start = lag.waitingSince else { return nil }
        let wasReplaced = lastLed.map { writeAge >= max(now.since($0), Self.replacedPrimaryLimit) } ?? false
        return wasReplaced || now.since(start) >= Self.ownLimit ? ReplicaStatus.Stall(start: start) : nil
    }
}
