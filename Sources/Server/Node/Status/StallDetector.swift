import Raft
import TandemAPI

/// Finds the nodes that answer heartbeats but make no progress, by comparing each status with the earlier ones.
///
/// This node is stalled only while a primary commits entries without it. Slow disks on all nodes therefore never take
/// the whole cluster out of a load balancer.
struct StallDetector {
    /// A log position that has been short of its goal since `start`.
    private struct Standstill {
        let index: UInt64
        let start: Instant

        /// Continues `previous` unless the position has moved. Returns nil if the position has reached its goal.
        init?(at index: UInt64, goal: UInt64, after previous: Standstill?, now: Instant) {
            guard index < goal else { return nil }
            self.index = index
            start = previous.flatMap { $0.index == index ? $0.start : nil } ?? now
        }
    }

    private var own: Standstill?
    private var members: [NodeID: Standstill] = [:]
    /// The last time at which this node was the primary.
    private var lastLed: Instant?

    private static let ownLimit = Duration.seconds(2)
    /// A primary that was replaced during a write has clients that are already waiting, so it gives up sooner.
    private static let replacedPrimaryLimit = Duration.seconds(1)
    private static let memberLimit = Duration.seconds(5)

    /// Adds the stalls and their problems to a status.
    ///
    /// - Parameter primaryCommit: the commit index that the primary reported; zero unless this node follows one.
    mutating func update(_ status: inout ReplicaStatus, primaryCommit: UInt64, disk: DiskMonitor, now: Instant) {
        if status.role == .leader { lastLed = now }
        own = Standstill(at: status.appliedIndex, goal: primaryCommit, after: own, now: now)
        status.stall = ownStall(writeAge: disk.writeAge(at: now), now: now)
        let diskProblem = disk.problem(of: status.nodeID, at: now)
        if let diskProblem { status.problems.append(diskProblem) }

        let previous = members
        members = [:]
        for (place, member) in status.members.enumerated() {
            if member.id == status.nodeID {
                status.members[place].isStalled = status.stall != nil || diskProblem?.name == .diskStalled
            } else if let match = member.matchIndex, member.reachable == true {
                let goal = Self.goal(of: member, in: status)
                members[member.id] = Standstill(at: match, goal: goal, after: previous[member.id], now: now)
                let problem = self.problem(of: member.id, now: now)
                status.members[place].isStalled = problem != nil
                if let problem { status.problems.append(problem) }
            }
        }
    }

    private func ownStall(writeAge: Duration, now: Instant) -> ReplicaStatus.Stall? {
        guard let own else { return nil }
        let wasReplaced = lastLed.map { writeAge >= max(now.since($0), Self.replacedPrimaryLimit) } ?? false
        return wasReplaced || now.since(own.start) >= Self.ownLimit ? ReplicaStatus.Stall(start: own.start) : nil
    }

    /// The last entry that the primary expects the member to store.
    private static func goal(of member: ReplicaStatus.Member, in status: ReplicaStatus) -> UInt64 {
        switch member.kind {
        case .voter: status.lastIndex
        // The primary may withhold uncommitted entries from a witness.
        case .witness: status.commitIndex
        // A joining node acknowledges nothing until it has received the whole snapshot.
        case .learner: member.matchIndex == 0 ? 0 : status.lastIndex
        }
    }

    private func problem(of member: NodeID, now: Instant) -> ReplicaStatus.Problem? {
        guard let start = members[member]?.start, now.since(start) >= Self.memberLimit else { return nil }
        let detail = "Node \(member) responds, but has stored no entry for \(now.since(start).components.seconds) s."
        return .init(name: .memberStalled, detail: detail + " Check its disk and its link.", member: member)
    }
}
