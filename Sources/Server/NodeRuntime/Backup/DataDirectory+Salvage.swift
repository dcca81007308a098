import TandemBroker
import TandemRaft
import TandemStateMachine
package import TandemStorage

/// What a salvage derives from the readable part of a log.
extension DataDirectory {
    /// The directory does not record the address of its node, which corrects this one once it leads. Nothing can
    /// listen on port 0, so the node never mistakes another process for itself.
    private static let unknownURL = "http://127.0.0.1:0"

    /// If every entry that listed this node is lost, returns a membership that lists it again, in `MembershipCoding`.
    /// Otherwise the node could never be promoted. It is a learner there, because nothing proves that it had caught up.
    package func replacementMembership(for loss: LogLoss) throws -> [UInt8]? {
        guard loss.mayHaveMembership, !identity.isWitness, let cluster = identity.cluster else { return nil }
        let own = owner
        guard try !everyKnownMember().contains(where: { $0.identity == own }) else { return nil }
        let readable = try readableMembership() ?? .empty
        let member = Membership.Member(id: own.id, kind: .learner, incarnation: own.incarnation, url: Self.unknownURL)
        let membership = Membership(
            readable.members.filter { $0.id != own.id } + [member],
            epoch: readable.epoch,
            // The entry that raised the cluster's format may be lost too.
            format: identity.format
        )
        return MembershipCoding.encode(membership, cluster: cluster)
    }

    /// The IDs of the older messages that the lost entries held at the last checkpoint, in ascending order. Empty
    /// unless it covers all of those entries, because a partial list would suggest that the other messages are safe.
    ///
    /// The entries around a loss prove nothing, because compaction does not store blocks in the order of their IDs.
    package func carriedIDs(in loss: LogLoss) throws -> [ClosedRange<UInt64>] {
        guard loss.end == nil, let lastLost = loss.possibleRecords.map(\.upperBound).max() else { return [] }
        // A checkpoint is derived data, so one that can't be decoded must not stop the salvage.
        let checkpoint = try unverifiedCheckpoint().flatMap { try? ReplicatedState(checkpoint: $0.state) }
        guard let saved = checkpoint?.broker, lastLost.rawValue <= saved.appliedIndex else { return [] }
        let directory = LogContents(saved).directory
        var lostEntries: Set<UInt64> = []
        for lost in loss.possibleRecords {
            let blocks = directory.blocks(storedIn: lost.lowerBound.rawValue...lost.upperBound.rawValue)
            lostEntries.formUnion(blocks.map(\.index))
        }
        // Only a readable block with messages separates two ranges.
        let runs = directory.blocks.filter(\.hasMessages).split { !lostEntries.contains($0.index) }
        return runs.map { run in run[run.startIndex].summary.firstMessage...run[run.endIndex - 1].ids.upperBound }
    }
}
