import TandemBroker
import TandemConsumers
import TandemStateMachine

/// Collects which earlier messages the new entries of a `LedgerAdvance` concern. It reads no message itself.
///
/// `LedgerAdvance` calls `collect` for each entry, then `collectClaimChanges` once, and then reads the results:
///
///     removals         the messages that were removed
///     touchedRanges    single messages to charge again, as after an ack
///     ruleNames        the rules whose messages must be reclassified
///     changedFilters   the consumers' filters whose messages must be reclassified
///     changedQueues    the queues whose own tallies must be recounted, if the reclassification finds too many messages
///
/// A `KeepClaim` is all that a consumer contributes to categories: its *terms* (filter, `keep`, cleanup, and whether it
/// has a size limit) and its position. A consumer has one if it *claims* messages with `keep`, and also if it may only
/// make them `held`. Its position is two ids:
///
///     all handled │ handled, open or unread │ all unread
///          `handledThrough`           `unreadAfter`
struct EntryEffects {
    /// Which messages a change of one consumer's `KeepClaim` affects.
    private enum Affected {
        /// None, apart from those that are touched already.
        case nothing
        /// Those that the consumer has moved over.
        case ids(ClosedRange<UInt64>)
        /// Any that its filters match.
        case wholeFilters
    }

    /// The state before the entries.
    private let old: ReplicatedState

    /// The carries and `forget` directives.
    private(set) var removals: [Removal] = []
    /// The earlier messages whose charges may have changed.
    private var touched: [ClosedRange<UInt64>] = []
    /// The consumers that were defined, removed or moved.
    private var changedConsumers: Set<ExactText> = []
    /// Those of them that have passed messages without naming each, as a seek does.
    private var jumpedConsumers: Set<ExactText> = []
    /// The names of the changed *removed queues*. Cleanups spare the jobs that they have not handled.
    private var removedQueues: Set<ExactText> = []
    /// A cache of whether each consumer has a `KeepClaim`. Only then can its acks change a category.
    private var hasClaimByName: [ExactText: Bool] = [:]
    /// The times that identify the affected *former filters*: when each of them ended. After a consumer's filter has
    /// changed, the former one still covers the earlier messages.
    private var formerFilterEnds: [HybridTimestamp] = []
    /// The current and former filters whose messages may have another category now.
    private(set) var changedFilters: [MessageFilter] = []
    /// The queues with a size limit whose filters are in `changedFilters`, each with the id from which to recount it.
    private(set) var changedQueues: [ExactText: UInt64] = [:]
    /// The rules that were set or removed.
    private(set) var ruleNames: Set<ExactText> = []

    /// Touched ids this close to each other share one read. Touching an unchanged message has no effect.
    private static let distanceMax: UInt64 = 8

    init(after old: ReplicatedState) { self.old = old }

    // MARK: Collecting

    mutating func collect(_ carry: Carry) {
        // `lastEntryToErase` is the last entry whose content the carry omits, and 0 if everything survives.
        let removesItems = carry.lastEntryToErase > 0
        if removesItems { removals.append(Removal(carry)) }
    }

    mutating func collect(_ directive: Directive, at index: UInt64) {
        switch directive {
        case .forget(let last) where last > 0: removals.append(Removal(Carry(ids: 1...min(last, index - 1))))
        case .setRule(let rule): ruleNames.insert(rule.name)
        case .removeRule(let name): ruleNames.insert(name)
        default: break
        }
    }

    /// Leasing a message does not change its category. Closing does, whether by an ack or because the job is lost.
    mutating func collect(_ change: ConsumerChange) {
        switch change {
        case .close(let name, let ids, _):
            if hasClaim(name) { touch(ids) }
        case .addFormerFilter(let former): formerFilterEnds.append(former.ended)
        case .removeFormerFilter(let ended): formerFilterEnds.append(ended)
        case .deleteMessage(let id): touch([id])
        // The number of a schedule is the id of its record.
        case .unschedule(let numbers): touch(numbers)
        // A *period* is a range of ids for which the consumer has another filter, so this changes its terms.
        case .setPeriods(let name, _, _): changedConsumers.insert(name)
        case .define(let consumer): changedConsumers.insert(consumer.name)
        case .remove(let name), .seek(let name, _), .ackThrough(let name, _):
            changedConsumers.insert(name)
            jumpedConsumers.insert(name)
        case .removed(let name, _, let change): collect(change, ofRemoved: name)
        default: break
        }
    }

    private mutating func collect(_ change: RemovedQueueChange, ofRemoved name: ExactText) {
        removedQueues.insert(name)
        let moved: ExactText
        switch change {
        case .hide: moved = name
        case .copyPosition(let successor), .moveOpen(let successor): moved = successor
        case .setPeriods, .rewind, .forget: return
        }
        changedConsumers.insert(moved)
        jumpedConsumers.insert(moved)
    }

    private mutating func hasClaim(_ name: ExactText) -> Bool {
        if let known = hasClaimByName[name] { return known }
        let result = old.claim(of: name) != nil
        hasClaimByName[name] = result
        return result
    }

    /// Marks messages to be charged again. It ignores new ones, which are charged under the new state anyway.
    mutating func touch(_ ids: [UInt64]) {
        for id in ids where id > 0 && id <= old.broker.appliedIndex { touched.append(id...id) }
    }

    // MARK: Changes that concern whole recipients

    /// Compares each changed consumer with its `new` state, and adds what that affects to the results.
    ///
    /// - Parameter bytesMax: the longest move, in bytes of the log, whose messages are touched instead of reclassified.
    mutating func collectClaimChanges(in new: ReplicatedState, _ reader: ItemReader, bytesMax: Int) {
        for name in changedConsumers.sorted() {
            let before = old.claim(of: name)
            let after = new.claim(of: name)
            switch affected(by: name, from: before, to: after, reader, bytesMax: bytesMax) {
            case .nothing: break
            case .ids(let ids): touched.append(ids)
            case .wholeFilters: collectFilters(of: name, from: before, to: after)
            }
        }
        // A former filter may exist only before the entries, or only after them.
        let states = [old.consumers, new.consumers]
        for name in removedQueues.sorted() {
            formerFilterEnds += new.consumers.formerFilters(of: name).map(\.ended)
            changedFilters += states.flatMap { $0.recipients(ofRemovedQueues: name) }
        }
        for ended in formerFilterEnds {
            changedFilters += states.compactMap { $0.formerFilter(ended: ended)?.recipients }
        }
    }

    /// Which messages one consumer's change affects. Nil stands for no `KeepClaim`.
    private func affected(
        by name: ExactText,
        from before: KeepClaim?,
        to after: KeepClaim?,
        _ reader: ItemReader,
        bytesMax: Int
    ) -> Affected {
        guard let before, let after, before.terms == after.terms else { return .wholeFilters }
        // A consumer that has not jumped has closed each message by its id, which has touched it already.
        guard jumpedConsumers.contains(name) else { return .nothing }
        // Only `first...last` can differ. In both states, earlier ids are handled, and later ones are unread or new.
        let first = min(before.handledThrough, after.handledThrough) + 1
        let last = min(max(before.unreadAfter, after.unreadAfter), old.broker.appliedIndex)
        guard first <= last else { return .nothing }
        let isShortMove = reader.bytes(of: first...last, limit: bytesMax) <= bytesMax
        return isShortMove ? .ids(first...last) : .wholeFilters
    }

    /// Adds a consumer's filters from both states to `changedFilters`, and a limited queue to `changedQueues`.
    private mutating func collectFilters(of name: ExactText, from before: KeepClaim?, to after: KeepClaim?) {
        let claims = [before, after].compactMap { $0 }
        guard !claims.isEmpty else { return }
        let hasQueueTally = claims.contains(where: \.terms.isLimited)
        // A queue's tally counts only its unhandled jobs, so a recount can skip those that it has handled by now.
        if hasQueueTally { changedQueues[name] = (after?.handledThrough ?? 0) + 1 }
        // The consumer may have open messages of other recipients, from before a change of its filter.
        formerFilterEnds += old.consumers.formerFilters(of: name).map(\.ended)
        // The `variants` of a filter are the filter itself and those of its periods.
        var filters = claims.flatMap(\.terms.filter.variants)
        // The policy must look at the dead letters again if they may have lost their protection.
        if let deadTo = before?.terms.deadTo, deadTo != after?.terms.deadTo {
            filters.append(MessageFilter(recipient: deadTo.text))
        }
        var seen: Set<MessageFilter> = []
        changedFilters += filters.filter { seen.insert($0).inserted }
    }

    // MARK: The result

    /// The touched ids as disjoint ranges in ascending order.
    var touchedRanges: [ClosedRange<UInt64>] {
        var merged: [ClosedRange<UInt64>] = []
        for ids in touched.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            guard let last = merged.last, ids.lowerBound <= last.upperBound + Self.distanceMax else {
                merged.append(ids)
                continue
            }
            merged[merged.count - 1] = last.lowerBound...max(last.upperBound, ids.upperBound)
        }
        return merged
    }
}

extension ReplicatedState {
    fileprivate func claim(of name: ExactText) -> KeepClaim? {
        consumers.claim(of: name, under: broker.compaction.rules)
    }
}
