import Messaging
import TandemCoding
import TandemConsumers
import TandemRaft
import TandemStateMachine
import TandemStorage

/// Compacts a bounded part of the log into carries. Each carry depends only on earlier ones, so any prefix of them can
/// be applied.
///
/// An item is in one of two places. Up to the floor it is in a *block* of an earlier carry, and a new carry for the
/// same ids replaces that block. After the floor it is in its *original* entry, and a new carry advances the floor.
///
/// A carry moves old ids into a new entry: if entry 9 carries message 1, then message 5 is in an older entry than
/// message 1. So there are two orders, and a sweep uses only one:
///
/// - In log order, `compact(through:)` frees the oldest entries.
/// - In id order, `enforcePolicy(after:)` removes the oldest ids, and `absorbSmallBlocks` then tidies up.
struct Sweep {
    private let log: SegmentedLog
    private let contents: LogContents
    private let judge: RetentionJudge
    private let blockBytes: Int
    private var readBudget: Int
    private var writeBudget: Int
    /// Whether the sweep may copy live items. If false, it stops at the first one.
    var mayCarry: Bool = true

    private(set) var carries: [Carry] = []
    /// The unhandled jobs that the sweep has omitted. This includes those of a carry that was blocked, so
    /// `CleaningRun.Result` counts only the ones within the ids of `carries`.
    private(set) var casualties: [Casualty] = []
    private(set) var removedMessages: Int = 0
    /// Whether the sweep ended because it was not allowed to carry.
    private(set) var isBlocked: Bool = false
    /// The floor that the log will have once these carries are applied.
    private var floor: UInt64
    /// The unfinished carry for the latest originals, and the size of its survivors. Its ids are a placeholder
    /// until `closeCarry` sets the last one.
    private var open: Carry
    private var openBytes = 0
    /// The log indexes of the blocks that these carries replace.
    private var replaced: Set<UInt64> = []

    /// The most bytes that one read takes. It is small, because the next run reads again what this one leaves unused.
    private static let readStep: Int = 128 << 10
    /// The read budget that each lost job uses. The replica counts them in one turn, which must stay short.
    private static let casualtyBytes = 1024

    init(_ log: SegmentedLog, judge: RetentionJudge, tuning: RetentionTuning, writeBudget: Int) {
        self.log = log
        self.judge = judge
        self.writeBudget = writeBudget
        contents = LogContents(judge.state.broker)
        floor = contents.floor
        open = Carry(ids: floor + 1...floor + 1)
        blockBytes = tuning.blockBytes
        readBudget = tuning.readBytes
    }

    private var applied: UInt64 { judge.state.broker.appliedIndex }
    private var mayContinue: Bool { readBudget > 0 && writeBudget > 0 && !isBlocked }

    // MARK: In log order

    /// Carries the live items out of the entries up to `target`, oldest entry first.
    mutating func compact(through target: UInt64) throws {
        defer { closeCarry(at: floor) }
        for block in contents.directory.blocks(storedIn: 0...target) where !replaced.contains(block.index) {
            // `cutThrough` can pass a block's entry only once the floor has passed all entries before it.
            guard try compactOriginals(through: block.index - 1), mayContinue else { return }
            try rewrite(from: block)
        }
        _ = try compactOriginals(through: target)
    }

    /// Rewrites a block, together with the small ones that follow it in id order.
    private mutating func rewrite(from block: Block) throws {
        var group = [block]
        var bytes = Int(block.summary.byteCount)
        for next in contents.directory.blocks(reaching: block.ids.upperBound + 1) {
            bytes += Int(next.summary.byteCount)
            let isSmall = next.summary.byteCount < blockBytes / 2
            guard mayCarry, isSmall, bytes <= blockBytes, !replaced.contains(next.index) else { break }
            group.append(next)
        }
        try rewrite(group)
    }

    /// Replaces adjacent blocks with one.
    private mutating func rewrite(_ group: [Block]) throws {
        var carry = Carry(ids: group[0].ids.lowerBound...group[group.count - 1].ids.upperBound)
        var removed = 0
        for member in group {
            readBudget -= Int(member.summary.byteCount)
            removed += try filter(contents.read(member, in: log), at: member.index, into: &carry)
        }
        replaced.formUnion(group.map(\.index))
        addReplacement(carry, removing: removed)
    }

    // MARK: In id order

    /// Removes the messages after `cursor` that fall outside the policy's limits. Returns the new cursor.
    mutating func enforcePolicy(after cursor: UInt64) throws -> UInt64 {
        // The policy's cutoff.
        let limit = judge.policyThrough
        var cursor = cursor
        for block in contents.directory.blocks(reaching: cursor + 1) {
            guard block.ids.lowerBound <= limit else { return limit }
            guard mayContinue else { return cursor }
            let last = min(limit, block.ids.upperBound)
            try clip(block, through: last)
            guard !isBlocked else { return cursor }
            cursor = last
        }
        return try enforcePolicyOnOriginals(after: cursor)
    }

    /// The same for the ids after the floor, which are in their original entries.
    private mutating func enforcePolicyOnOriginals(after cursor: UInt64) throws -> UInt64 {
        let limit = judge.policyThrough
        let broker = judge.state.broker
        let hasMessages = broker.nextID(after: floor).isReached(at: limit)
        // Compact entries without messages only if that frees a segment. Otherwise each carry would itself need
        // compacting, without end.
        let freesSegment = (log.possibleBeginning(through: LogIndex(limit))?.rawValue ?? 0) > floor
        guard hasMessages || freesSegment else { return limit }
        let consumers = judge.state.consumers
        let mayHaveSurvivors =
            judge.state.exemptsFromPolicy || consumers.hasKeepingConsumer || consumers.needsRecords
        // A removed message may have to be counted for a consumer, or leave the key of a webhook's delivery.
        let mayLeaveTraces = judge.allowsSafeQueues && (consumers.hasWatchedConsumer || !consumers.hooks.isEmpty)
        if mayHaveSurvivors || mayLeaveTraces {
            defer { closeCarry(at: floor) }
            return try compactOriginals(through: limit) ? limit : max(cursor, floor)
        }
        // No message in the range can be retained, so the entries need not be read.
        var carry = Carry(ids: floor + 1...limit)
        carry.lastEntryToErase = limit
        carry.gaps[.policyName] = broker.lastID(through: limit)
        add(carry)
        return limit
    }

    /// Rewrites a block's items up to `last` if any message among them can be removed. Later items stay in place.
    private mutating func clip(_ block: Block, through last: UInt64) throws {
        readBudget -= Int(block.summary.byteCount)
        var front = try contents.read(block, in: log)
        var carry = Carry(ids: block.ids.lowerBound...last)
        // The rest of the block stays in its entry.
        carry.remainder = front.part(after: last).summary
        front.items.removeAll { $0.id > last }
        front.stubs.removeAll { $0.ids.lowerBound > last }
        let removed = try filter(front, at: block.index, into: &carry)
        if removed > 0 { addReplacement(carry, removing: removed) }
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
            guard size <= 2 * bytes, size + bytes <= blockBytes else { break }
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

    // MARK: Blocks

    /// Adds the survivors of a block to a carry, and returns how many messages it omits.
    private mutating func filter(_ block: Carry, at index: UInt64, into carry: inout Carry) throws -> Int {
        var removed = 0
        var removedByPolicy: Set<UInt64> = []
        for item in block.items {
            let verdict = try judge.verdict(on: item.id, item.payload)
            carry.add(item, verdict, affectedConsumers: try recordLosses(of: item, verdict), storedAt: index)
            if verdict.fate != .kept, item.isMessage { removed += 1 }
            if verdict.fate == .beyondPolicy { removedByPolicy.insert(item.id) }
        }
        // Drop a key's stub if the policy has removed all of its messages, unless it is a webhook's lasting key.
        carry.stubs += block.stubs.filter { $0.isLasting || !$0.ids.allSatisfy(removedByPolicy.contains) }
        return removed
    }

    /// Records the jobs that a verdict removes unhandled, and returns the consumers whose count of dropped jobs grows.
    /// An expired job is a casualty too, but is not dropped.
    private mutating func recordLosses(of item: Carry.Item, _ verdict: RetentionJudge.Verdict) throws -> [ExactText] {
        guard let (envelope, names) = try judge.affectedConsumers(of: item, verdict) else { return [] }
        // Carries before format 5 have no space for casualties.
        if judge.allowsSafeQueues {
            // Without a trusted clock, a limit also removes messages that are already reported as expired.
            let hasExpired = verdict.hasExpired || (verdict.message?.expires ?? .latest) <= judge.reportTime
            casualties += names.map { Casualty(id: item.id, envelope: envelope, consumer: $0, hasExpired: hasExpired) }
            readBudget -= Self.casualtyBytes * names.count
        }
        return verdict.hasExpired ? [] : names
    }

    /// Adds a carry that replaces blocks, unless it has survivors and the sweep may not copy them.
    private mutating func addReplacement(_ carry: Carry, removing messages: Int) {
        var carry = carry
        dropUnneededStubs(&carry)
        isBlocked = !mayCarry && !carry.isEmpty
        guard !isBlocked else { return }
        removedMessages += messages
        writeBudget -= Int(carry.summary?.byteCount ?? 0)
        add(carry)
    }

    /// Drops the old stubs whose messages are all gone. If a stub's ids continue after this carry, the next stored item
    /// may be one of its messages, and counts as a survivor.
    private func dropUnneededStubs(_ carry: inout Carry) {
        let items = carry.items
        let nextBlock = contents.directory.blocks(reaching: carry.ids.upperBound + 1).first
        let nextStored = nextBlock?.ids.lowerBound ?? contents.floor + 1
        carry.stubs.removeAll { stub in
            let position = partitionPoint(items.count) { items[$0].id >= stub.ids.lowerBound }
            let hasSurvivor = (items[position...].first?.id ?? nextStored) <= stub.ids.upperBound
            return !judge.keeps(stub, hasSurvivor: hasSurvivor)
        }
    }

    // MARK: Original entries

    /// Compacts the batches that start at or before `last` and advances `floor`. Returns whether it finished them all.
    private mutating func compactOriginals(through last: UInt64) throws -> Bool {
        while floor < last, mayContinue {
            let step = min(Self.readStep, readBudget, log.bytes(after: floor, through: last))
            let entries = try log.entries(
                from: LogIndex(floor + 1),
                through: LogIndex(applied),
                bytesMax: step
            )
            var start = 0
            // `continues` marks all entries of a batch but the last.
            for end in entries.indices where !entries[end].continues {
                guard floor < last, mayContinue, try compact(batch: entries[start...end]) else { break }
                start = end + 1
                floor = entries[end].index.rawValue
            }
            // No batch was compacted: the first is not fully applied, or has survivors that may not be carried.
            if start == 0 { break }
        }
        return floor >= last
    }

    /// Finishes the open carry at this id, unless it covers no id yet.
    private mutating func closeCarry(at last: UInt64) {
        guard last >= open.ids.lowerBound else { return }
        open.ids = open.ids.lowerBound...last
        add(open)
        open = Carry(ids: last + 1...last + 1)
        openBytes = 0
    }

    /// Compacts one batch as a unit, because the stub of an idempotency key is computed from all of its messages.
    private mutating func compact(batch: ArraySlice<Entry>) throws -> Bool {
        readBudget -= batch.reduce(0) { $0 + $1.payload.count + Entry.overhead }
        let entries = batch.filter { $0.kind.holdsClientData && !Carry.isCarry($0.payload) }
        let verdicts = try entries.map {
            try judge.verdict(on: $0.index.rawValue, $0.payload)
        }
        let stubs = try entries.indices.map { try stub(for: entries[$0...], verdicts[$0...]) }
        isBlocked = !mayCarry && (verdicts.contains { $0.fate == .kept } || stubs.contains { $0 != nil })
        guard !isBlocked else { return false }
        for position in entries.indices {
            let item = Carry.Item(id: entries[position].index.rawValue, payload: entries[position].payload)
            let isKept = verdicts[position].fate == .kept
            let bytes = (isKept ? item.byteCount : 0) + (stubs[position] == nil ? 0 : KeyStub.byteCount)
            if bytes > 0, openBytes > 0, openBytes + bytes > blockBytes { closeCarry(at: item.id - 1) }
            let affectedConsumers = try recordLosses(of: item, verdicts[position])
            open.add(item, verdicts[position], affectedConsumers: affectedConsumers, storedAt: item.id)
            if let stub = stubs[position] { open.stubs.append(stub) }
            openBytes += bytes
            writeBudget -= bytes
            if !isKept, item.isMessage { removedMessages += 1 }
        }
        return true
    }

    /// The stub for the write that starts with the first entry, if it has a key that must be remembered.
    private func stub(for entries: ArraySlice<Entry>, _ verdicts: ArraySlice<RetentionJudge.Verdict>) throws
        -> KeyStub?
    {
        guard let first = entries.first, let key = try Command.key(of: first.payload) else { return nil }
        let fates = verdicts.prefix(Int(key.count)).map(\.fate)
        let id = first.index.rawValue
        let stamp = Command.stamp(of: first.payload) ?? .zero
        let isLasting = judge.isLasting(key)
        // The policy removes a key together with its messages.
        let isRemovedByPolicy = !isLasting && fates.allSatisfy { $0 == .beyondPolicy }
        let isNeeded = judge.keepsKey(at: id, stamp: stamp, isLasting: isLasting, hasSurvivor: fates.contains(.kept))
        guard isNeeded, !isRemovedByPolicy else { return nil }
        var stub = KeyStub(key, at: id, payloads: entries.lazy.map(\.payload))
        stub.isLasting = isLasting
        return stub
    }

    private mutating func add(_ carry: Carry) {
        var carry = carry
        // The cluster's first carries inherit what the `forget` directives of earlier releases have left.
        if !contents.isCompacted {
            // Without a policy, only expired messages were removed, and those are not reported as a gap.
            carry.prefixGap = judge.state.broker.retention == nil ? 0 : contents.lastRemoved(for: nil)
            carry.lastEntryToErase = max(carry.lastEntryToErase, contents.floor)
        }
        assert(carry.ids.upperBound <= applied, "a carry covers only applied entries")
        assert(carry.items.allSatisfy { carry.ids.contains($0.id) }, "a carry's survivors are within its ids")
        carries.append(carry)
    }
}

extension Carry {
    /// Adds a retained item to the carry, or records the effects of removing it.
    ///
    /// - Parameter index: the log entry that holds the item now.
    fileprivate mutating func add(
        _ item: Item,
        _ verdict: RetentionJudge.Verdict,
        affectedConsumers: [ExactText],
        storedAt index: UInt64
    ) {
        guard verdict.fate != .kept else { return items.append(item) }
        lastEntryToErase = max(lastEntryToErase, index)
        if case .beyondLimit(let rule) = verdict.fate { gaps[rule] = item.id }
        for name in affectedConsumers { losses[name, default: 0] += 1 }
    }
}
