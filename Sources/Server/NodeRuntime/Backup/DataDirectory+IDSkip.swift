package import TandemRaft
import TandemStateMachine
package import TandemStorage

/// Skips ids in the directory of a node that is not running.
extension DataDirectory {
    /// If the cluster has other members, this also promotes the node.
    ///
    /// - Parameter firstLost: the first entry of the lost tail.
    /// - Returns: the last skipped id; nil if this node has no messages, or its cluster's format can't skip ids.
    package func skipIDsOfLostTail(from firstLost: LogIndex) throws -> UInt64? {
        guard !identity.isWitness else { return nil }
        return try skipIDs(from: ReplicatedState(base: base?.state), consumingLog: false, fork: firstLost.previous)
    }

    func skipIDs(from state: ReplicatedState, consumingLog: Bool, fork: LogIndex? = nil) throws -> UInt64? {
        guard var membership = try readableMembership(),
            IDSkip.isPossible(in: membership.format), membership[identity.node]?.kind != .witness
        else { return nil }
        if let fork, membership.members.count > 1, membership[identity.node] != nil {
            membership = membership.salvaged(by: identity.node, id: .random(in: 1 ... .max), fork: fork)
        }
        let last = log.summary.last.index
        let target = IDSkip.target(after: last, wall: Clocks.now().wall)
        var skip = IDSkip(to: target, keepingThrough: last, membership: membership)
        skip.consumesLog = consumingLog
        try skip.perform(in: self, from: state)
        return target.rawValue
    }
}
