import Messaging
import TandemConsumers
import TandemRaft
import TandemStateMachine
import TandemStorage

// Sweeps in id order, to remove the oldest messages up to the cutoff of the cluster policy (`judge.policyThrough`).
extension Sweep {
    /// Removes the messages after `cursor` that fall outside the policy's limits. Returns the new cursor.
    mutating func enforcePolicy(after cursor: UInt64) throws -> UInt64 {
        let cutoff = judge.policyThrough
        var cursor = cursor
        for block in contents.directory.blocks(reaching: cursor + 1) {
            guard block.ids.lowerBound <= cutoff else { return cutoff }
            guard mayContinue else { return cursor }
            let last = min(cutoff, block.ids.upperBound)
            try clip(block, through: last)
            guard !isBlocked else { return cursor }
            cursor = last
        }
        return try enforcePolicyOnOriginals(after: cursor)
    }

    /// The same for the ids after the floor, which are in their original entries.
    private mutating func enforcePolicyOnOriginals(after cursor: UInt64) throws -> UInt64 {
        let cutoff = judge.policyThrough
        let broker = judge.state.broker
        let hasMessages = broker.nextID(after: floor).isReached(at: cutoff)
        // Compact entries without messages only if that frees a segment. Otherwise each carry would itself need
        // compacting, without end.
        let trimmableThrough = log.possibleBeginning(through: LogIndex(cutoff))?.rawValue ?? 0
        let freesSegment = trimmableThrough > floor
        guard hasMessages || freesSegment else { return cutoff }
        if mustReadOriginals {
            defer { closeCarry(at: floor) }
            let isFinished = try compactOriginals(through: cutoff)
            return isFinished ? cutoff : max(cursor, floor)
        }
        // No message in the range can be retained, so the entries need not be read.
        var carry = Carry(ids: floor + 1...cutoff)
        carry.lastEntryToErase = cutoff
        carry.gaps[.policyName] = broker.lastID(through: cutoff)
        add(carry)
        return cutoff
    }

    /// Whether a message within the cutoff may survive, or must be recorded in the carry that removes it.
    private var mustReadOriginals: Bool {
        let consumers = judge.state.consumers
        let mayHaveSurvivors = judge.state.exemptsFromPolicy || consumers.hasKeepingConsumer || consumers.needsRecords
        // A removed message may have to be counted for a consumer, or leave the key of a webhook's delivery.
        let mayLeaveTraces = judge.allowsSafeQueues && (consumers.hasWatchedConsumer || !consumers.hooks.isEmpty)
        return mayHaveSurvivors || mayLeaveTraces
    }

    /// Extends the first carry over the small blocks before it. The policy advances every second, and would otherwise
    /// leave one block for the survivors of each second.
    mutating func absorbSmallBlocks() throws {
        guard let first = carries.first, var bytes = first.summary.map({ Int($0.byteCount) }) else { return }
        let directory = contents.directory
        var group: [Block] = []
        for block in directory.blocks[..<directory.position(reaching: first.ids.lowerBound)].reversed() {
            let size = Int(block.summary.byteCount)
            // Each copy grows a block by at least half, so a survivor is copied only a few times.
            let growsEnough = size <= 2 * bytes
            let fitsInOneBlock = size + bytes <= blockBytes
            guard growsEnough, fitsInOneBlock else { break }
            group.insert(block, at: 0)
            bytes += size
        }
        guard !group.isEmpty else { return }
        // `first` has survivors, so this sweep may carry, and the rewrite appends one carry.
        assert(mayCarry, "a carry with survivors needs permission")
        try rewrite(group)
        let earlier = carries.removeLast()
        carries[0] = earlier.followed(by: first)
    }
}
