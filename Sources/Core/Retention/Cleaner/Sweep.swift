import TandemBroker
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
///   `removeDeleted(after:through:)` has that order too.
///
/// `Sweep+Policy.swift` and `Sweep+Deletions.swift` have the id order. Both orders use `Sweep+Blocks.swift` and
/// `Sweep+Originals.swift`.
struct Sweep {
    let log: SegmentedLog
    let contents: LogContents
    let judge: RetentionJudge
    /// The target size of a block.
    let blockBytes: Int
    /// How many more bytes the sweep may read, and how many it may copy. It stops once either is used up.
    var readBudget: Int
    var writeBudget: Int
    /// Whether the sweep may copy live items. If false, it stops at the first one.
    var mayCarry: Bool = true

    // The result.

    var carries: [Carry] = []
    /// The unhandled jobs that the sweep has omitted. This includes those of a carry that was blocked, so
    /// `CleaningRun.Result` counts only the ones within the ids of `carries`.
    var casualties: [Casualty] = []
    var removedMessages: Int = 0
    /// Whether the sweep ended because it was not allowed to carry.
    var isBlocked: Bool = false

    // The progress.

    /// The floor that the log will have once these carries are applied.
    var floor: UInt64
    /// The unfinished carry that collects the survivors of original entries.
    var openCarry: OpenCarry
    /// The log indexes of the blocks that these carries replace.
    var replaced: Set<UInt64> = []

    /// The read budget that each lost job uses. The replica counts them in one turn, which must stay short.
    private static let casualtyBytes = 1024

    init(_ log: SegmentedLog, judge: RetentionJudge, tuning: RetentionTuning, writeBudget: Int) {
        self.log = log
        self.judge = judge
        self.writeBudget = writeBudget
        contents = LogContents(judge.state.broker)
        floor = contents.floor
        openCarry = OpenCarry(after: floor)
        blockBytes = tuning.blockBytes
        readBudget = tuning.readBytes
    }

    var applied: UInt64 { judge.state.broker.appliedIndex }
    var mayContinue: Bool { readBudget > 0 && writeBudget > 0 && !isBlocked }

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

    /// Adds a casualty for each consumer that has not handled a message that the verdict removes. Returns those
    /// consumers for `Carry.losses`, which counts only what a limit removes. So it returns none for an expired message.
    mutating func recordLosses(of item: Carry.Item, _ verdict: RetentionJudge.Verdict) throws -> [ExactText] {
        guard let (envelope, names) = try judge.affectedConsumers(of: item, verdict) else { return [] }
        // Without a trusted clock, a limit also removes messages that are already reported as expired.
        let hasExpired = verdict.hasExpired || (verdict.message?.expires ?? .latest) <= judge.reportTime
        casualties += names.map { Casualty(id: item.id, envelope: envelope, consumer: $0, hasExpired: hasExpired) }
        readBudget -= Self.casualtyBytes * names.count
        return verdict.hasExpired ? [] : names
    }

    /// Appends a finished carry to the result.
    mutating func add(_ carry: Carry) {
        var carry = carry
        // The cluster's first carries inherit what the `forget` directives of earlier releases have left.
        if !contents.isCompacted {
            carry.prefixGap = judge.state.broker.inheritedGap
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
    mutating func add(
        _ item: Item,
        _ verdict: RetentionJudge.Verdict,
        affectedConsumers: [ExactText],
        storedAt index: UInt64
    ) {
        guard verdict.fate != .kept else { return items.append(item) }
        lastEntryToErase = max(lastEntryToErase, index)
        // Items come in id order, so this leaves the last id that each rule has removed, where readers see a gap.
        if case .beyondLimit(let rule) = verdict.fate { gaps[rule] = item.id }
        for name in affectedConsumers { losses[name, default: 0] += 1 }
    }
}
