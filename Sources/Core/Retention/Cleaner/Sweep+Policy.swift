import TandemBroker
import TandemConsumers
import TandemRaft
import TandemStateMachine
import TandemStorage

// Sweeps in id order, to remove the oldest messages up to the cutoff of the cluster policy (`judge.policyThrough`).
//
//     swept earlier │ blocks: each is clipped │ originals: one new carry │ not reached ──▶ ids
//                `cursor`                  `floor`                    `cutoff`
extension Sweep {
    /// Removes the messages after `cursor` that fall outside the policy's limits. Returns the new cursor, which
    /// stops before the cutoff if a budget is used up, or if a survivor may not be copied.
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
        // Whether any message lies between the floor and the cutoff.
        let firstOriginal = judge.state.broker.nextID(after: floor)
        let hasMessages = firstOriginal.isReached(at: cutoff)
        // Compact entries without messages only if that frees a segment. Otherwise each carry would itself need
        // compacting, without end.
        let endOfWholeSegments = log.possibleBeginning(through: LogIndex(cutoff))?.rawValue ?? 0
        let freesSegment = endOfWholeSegments > floor
        guard hasMessages || freesSegment else { return cutoff }
        // Read the entries only if necessary. `compactOriginals` advances `floor` as far as it gets.
        if mustReadOriginals {
            defer { closeCarry(at: floor) }
            let isFinished = try compactOriginals(through: cutoff)
            return isFinished ? cutoff : max(cursor, floor)
        }
        removeOriginalsUnread(through: cutoff)
        return cutoff
    }

    /// Removes everything from the floor to the cutoff with an empty carry, without reading the entries.
    private mutating func removeOriginalsUnread(through cutoff: UInt64) {
        var carry = Carry(ids: floor + 1...cutoff)
        // Any of these entries may hold content that an erasure must delete.
        carry.lastEntryToErase = cutoff
        // Readers are told of a gap up to the last removed message.
        carry.gaps[.policyName] = judge.state.broker.lastID(through: cutoff)
        add(carry)
    }

    /// Whether a message within the cutoff may survive, or must be recorded in the carry that removes it.
    private var mustReadOriginals: Bool {
        let consumers = judge.state.consumers
        let mayHaveSurvivors = judge.state.exemptsFromPolicy || consumers.hasKeepingConsumer || consumers.needsRecords
        // A carry counts a consumer's casualties, and keeps the key of a webhook's delivery.
        let mayLeaveTraces = consumers.hasWatchedConsumer || !consumers.hooks.isEmpty
        return mayHaveSurvivors || mayLeaveTraces
    }

    /// Extends the first carry over the small blocks before it. The policy advances every second, and would otherwise
    /// leave one block for the survivors of each second.
    mutating func absorbSmallBlocks() throws {
        guard let first = carries.first else { return }
        let group = smallBlocks(before: first)
        guard !group.isEmpty else { return }
        assert(mayCarry, "a carry with survivors needs permission")
        // The sweep may carry, so the rewrite appends exactly one carry. Take that back, and join it with `first`.
        try rewrite(group)
        let rewritten = carries.removeLast()
        carries[0] = rewritten.followed(by: first)
    }

    /// The blocks just before a carry that are worth joining with it, in id order. None if it has no survivors.
    private func smallBlocks(before carry: Carry) -> [Block] {
        guard let summary = carry.summary else { return [] }
        var bytes = Int(summary.byteCount)
        let directory = contents.directory
        var group: [Block] = []
        for block in directory.blocks[..<directory.position(reaching: carry.ids.lowerBound)].reversed() {
            let size = Int(block.summary.byteCount)
            // Each copy grows a block by at least half, so a survivor is copied only a few times.
            let growsEnough = size <= 2 * bytes
            let fitsInOneBlock = size + bytes <= blockBytes
            guard growsEnough, fitsInOneBlock else { break }
            group.insert(block, at: 0)
            bytes += size
        }
        return group
    }
}
