import TandemBroker
import TandemFormat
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

    /// The IDs of the older messages that the lost entries probably hold, as far as the directory shows them.
    package func carriedIDs(in loss: LogLoss) throws -> [ClosedRange<UInt64>] {
        guard !loss.possibleRecords.isEmpty else { return [] }
        // A checkpoint is derived data, so one that can't be decoded must not stop the salvage.
        let checkpoint = try unverifiedCheckpoint().flatMap { try? ReplicatedState(checkpoint: $0.state) }
        let saved = checkpoint?.broker ?? Broker()
        return try loss.possibleRecords.compactMap { lost -> ClosedRange<UInt64>? in
            guard lost.upperBound.rawValue <= saved.appliedIndex else { return try idsBetweenCarries(around: lost) }
            let entries = lost.lowerBound.rawValue...lost.upperBound.rawValue
            let blocks = Array(LogContents(saved).directory.blocks(storedIn: entries)).filter(\.hasMessages)
            guard let first = blocks.map(\.summary.firstMessage).min(), let last = blocks.map(\.ids.upperBound).max()
            else { return nil }
            return first...last
        }
    }

    /// Consecutive carries usually cover consecutive IDs, so those on both sides of a loss show which are missing.
    private func idsBetweenCarries(around lost: ClosedRange<LogIndex>) throws -> ClosedRange<UInt64>? {
        guard let before = try carry(at: lost.lowerBound.previous), let after = try carry(at: lost.upperBound.next),
            before.ids.upperBound + 1 < after.ids.lowerBound
        else { return nil }
        return before.ids.upperBound + 1...after.ids.lowerBound - 1
    }

    private func carry(at index: LogIndex) throws -> Carry? {
        let summary = log.summary
        guard summary.base.index < index, index <= summary.last.index else { return nil }
        do {
            let entry = try log.entry(at: index)
            return try entry.kind == .record && Carry.isCarry(entry.payload) ? Carry(payload: entry.payload) : nil
        } catch let error as StorageError where error.isCorruption {
            return nil
        }
    }
}
