import Messaging
import TandemConsumers
import TandemStateMachine

/// Collects which earlier messages the new entries of a `LedgerAdvance` concern. It reads no message itself.
///
/// An entry can remove messages (`removals`), name single ones as an ack does (`touchedRanges`), or concern whole
/// recipients by changing a rule (`ruleNames`) or a consumer (`changedClaims`).
///
/// A consumer's *claim* (`KeepClaim`) is its effect on categories: its filter, its `keep` and cleanup, and how far it
/// has got. A consumer that can neither protect nor hold a message has none.
///
/// `LedgerAdvance` calls `collect` for the entries, then `changedClaims`, and reads `touchedRanges` last.
struct EntryEffects {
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
    /// A cache of whether each consumer claims messages. Only then can its acks change their category.
    private var isClaiming: [ExactText: Bool] = [:]
    /// The *former filters* that came or went, each identified by the time when it ended. After a consumer's filter
    /// has changed, the former one still covers the earlier messages.
    private var formerFilters: [HybridTimestamp] = []
    /// The queues with a size limit whose claims have changed, each with the id from which to recount it.
    private(set) var changedQueues: [ExactText: UInt64] = [:]
    /// The rules that were set or removed.
    private(set) var ruleNames: Set<ExactText> = []

    /// Touched ids this close to each other share one read. Touching an unchanged message has no effect.
    private static let distanceMax: UInt64 = 8

    init(after old: ReplicatedState) { self.old = old }

    // MARK: Collecting

    mutating func collect(_ carry: Carry) {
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
            if claims(name) { touch(ids) }
        case .addFormerFilter(let former): formerFilters.append(former.ended)
        case .removeFormerFilter(let ended): formerFilters.append(ended)
        case .deleteMessage(let id): touch([id])
        // The number of a schedule is the id of its record.
        case .unschedule(let numbers): touch(numbers)
        // Periods are part of the filter.
        case .setPeriods(let name, _, _): changedConsumers.insert(name)
        case .define(let consumer): changedConsumers.insert(consumer.name)
        case .remove(let name), .seek(let name, _), .ackThrough(let name, _):
            changedConsumers.insert(name)
            jumpedConsumers.insert(name)
        default: break
        }
    }

    private mutating func claims(_ name: ExactText) -> Bool {
        if let known = isClaiming[name] { return known }
        let result = old.claim(of: name) != nil
        isClaiming[name] = result
        return result
    }

    /// Marks messages to be charged again. It ignores new ones, which are charged under the new state anyway.
    mutating func touch(_ ids: [UInt64]) {
        for id in ids where id > 0 && id <= old.broker.appliedIndex { touched.append(id...id) }
    }

    // MARK: Changes that concern whole recipients

    /// The filters whose messages must be reclassified, because a consumer has begun or stopped to claim them.
    /// If a consumer has only moved, over at most `bytesMax` of the log, this touches those messages instead.
    mutating func changedClaims(in new: ReplicatedState, _ reader: ItemReader, bytesMax: Int) -> [MessageFilter] {
        var filters: [MessageFilter] = []
        for name in changedConsumers.sorted() {
            let before = old.claim(of: name)
            let after = new.claim(of: name)
            if let before, let after, followMove(of: name, from: before, to: after, reader, bytesMax: bytesMax) {
                continue
            }
            filters += recordChange(of: name, from: before, to: after)
        }
        // A former filter may exist only before the entries, or only after them.
        let states = [old.consumers, new.consumers]
        let former = formerFilters.flatMap { ended in states.compactMap { $0.formerFilter(ended: ended)?.recipients } }
        return filters + former
    }

    /// Records that a consumer claims other messages than before, and returns its filters. Nil stands for no claim.
    private mutating func recordChange(of name: ExactText, from before: KeepClaim?, to after: KeepClaim?)
        -> [MessageFilter]
    {
        let claims = [before, after].compactMap { $0 }
        let hasQueueTally = claims.contains(where: \.terms.isLimited)
        if hasQueueTally { changedQueues[name] = (after?.handledThrough ?? 0) + 1 }
        // The consumer may have open messages of other recipients, from before a change of its filter.
        if !claims.isEmpty { formerFilters += old.consumers.formerFilters(of: name).map(\.ended) }
        var seen: Set<MessageFilter> = []
        return claims.flatMap(\.terms.filter.variants).filter { seen.insert($0).inserted }
    }

    /// Touches the messages that a consumer has moved over. Returns false if they are too many, or if more than its
    /// position has changed.
    private mutating func followMove(
        of name: ExactText,
        from before: KeepClaim,
        to after: KeepClaim,
        _ reader: ItemReader,
        bytesMax: Int
    ) -> Bool {
        guard before.terms == after.terms else { return false }
        // Only `first...last` can differ. In both states, earlier ids are handled, and later ones are unread or new.
        let first = min(before.handledThrough, after.handledThrough) + 1
        let last = min(max(before.unreadAfter, after.unreadAfter), old.broker.appliedIndex)
        // A consumer that has not jumped has closed each message by its id, which has touched it already.
        guard jumpedConsumers.contains(name), first <= last else { return true }
        guard reader.bytes(of: first...last, limit: bytesMax) <= bytesMax else { return false }
        touched.append(first...last)
        return true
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
