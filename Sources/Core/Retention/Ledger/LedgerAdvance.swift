import Messaging
import TandemConsumers
import TandemRaft
import TandemStateMachine
import TandemStorage

/// Advances a `UsageLedger` from its state to a later one. It reads the entries between the two states, and the earlier
/// messages that these entries concern, so its cost follows the work and not the stored data.
///
/// Such a message is *touched*: its charge under the old state is subtracted, and that under the new state is added.
/// The result therefore does not depend on how many entries concern it, or in which order.
struct LedgerAdvance {
    /// Thrown if counting all messages again is the cheaper or the only way.
    struct NeedsRebuild: Error {}

    private(set) var ledger: UsageLedger
    /// The first message under the policy that may have lost its protection. The policy cursor must go back to it.
    private(set) var firstReleased: UInt64?
    /// About how many of the changed tallies existed before. If they are many, `UsageTracker` updates less often.
    private(set) var revisitedTallies = 0

    private let log: SegmentedLog
    private let tuning: RetentionTuning
    private let old: ReplicatedState
    private let oldRules: ChargeRules
    private let newRules: ChargeRules
    /// Reads under the old state. The log is not trimmed beyond what that state needs.
    private let reader: ItemReader
    private var changes: LedgerChanges

    // What the entries concern.

    /// The carries and `forget` directives.
    private var removals: [Removal] = []
    /// The earlier messages whose charges may have changed.
    private var touched: [ClosedRange<UInt64>] = []
    /// The consumers that were defined, removed or moved.
    private var changedConsumers: Set<ExactText> = []
    /// Those of them that have passed messages without naming each, as a seek does.
    private var jumpedConsumers: Set<ExactText> = []
    /// A cache of whether each consumer claims messages. Only then can its acks change their category.
    private var isClaiming: [ExactText: Bool] = [:]
    /// A consumer's earlier filter can still claim messages. These timestamps identify those that came or went.
    private var formerFilters: [HybridTimestamp] = []
    /// The queues with a size limit whose claims have changed, each with the id from which to recount it.
    private var changedQueues: [ExactText: UInt64] = [:]
    /// The rules that were set or removed.
    private var ruleNames: Set<ExactText> = []

    /// Touched ids this close to each other share one read. Touching an unchanged message has no effect.
    private static let distanceMax: UInt64 = 8

    /// - Parameter applied: slices of the new entries, in log order. Those that are missing are read from the log.
    init(
        _ previous: UsageLedger,
        to new: ReplicatedState,
        applied: [[Entry]] = [],
        in log: SegmentedLog,
        search: (any RecipientSearch)? = nil,
        tuning: RetentionTuning
    ) throws {
        assert(previous.basis <= new.broker.appliedIndex, "a ledger never goes back")
        ledger = previous
        self.log = log
        self.tuning = tuning
        old = previous.state
        oldRules = ChargeRules(old, precision: previous.precision)
        newRules = ChargeRules(new, precision: previous.precision)
        reader = ItemReader(LogContents(old.broker), in: log)
        changes = LedgerChanges(talliesMax: tuning.talliesMax)
        guard canAdvance(to: new) else { throw NeedsRebuild() }

        // 1. Charge the new items, and collect what the other entries concern.
        try readEntries(through: LogIndex(new.broker.appliedIndex), applied: applied)

        // 2. Find the earlier messages that changed consumers and rules affect.
        var reclassification = Reclassification(of: previous, to: new, reader, search, bytesMax: bytesMax / 4)
        for filter in changedClaims(in: new) { reclassification.addClaim(on: filter) }
        for name in ruleNames.sorted() { reclassification.addRule(name) }
        touch(Array(reclassification.ids))

        // 3. Read the removed and the touched messages, and correct their charges.
        try subtractRemoved()
        try rechargeTouched(in: new, reclassified: reclassification.ids)

        // 4. Apply all charges. The ledger has not changed until here.
        ledger.state = new
        ledger.apply(changes)
        let addedTallies = max(0, ledger.tallies.count - previous.tallies.count)
        revisitedTallies = changes.count - addedTallies
        resetStaleTallies(reclassification, since: previous)
        markRecipientsOfChangedRules(in: previous)
    }

    private func canAdvance(to new: ReplicatedState) -> Bool {
        // `eraseWithin` decides how all deadlines are rounded.
        let keepsRounding = old.broker.compaction.options.eraseWithin == new.broker.compaction.options.eraseWithin
        guard keepsRounding || ledger.deadlines.isEmpty else { return false }
        return log.bytes(after: ledger.basis, through: new.broker.appliedIndex) <= bytesMax
    }

    /// Leaves to a recount the *stale* tallies, whose messages were too many for the reclassification to list.
    private mutating func resetStaleTallies(_ reclassification: Reclassification, since previous: UsageLedger) {
        ledger.reset(reclassification.staleRecipients)
        // Keep only the tallies that existed before. A new one may lack messages that are still in a pool.
        if reclassification.hasStalePools { ledger.resetAll { key, _ in previous.tallies[key] != nil } }
        // Without a recount, all affected messages were touched, which has corrected the tallies of their queues.
        guard !ledger.recount.isIdle else { return }
        for (name, first) in changedQueues where ledger.state.consumers.sizeLimits(of: name) != nil {
            ledger.recount.add(.queue(name), firstID: first, through: ledger.basis)
        }
        ledger.removeTallies(Set(changedQueues.keys.map(TallyKey.queue)))
    }

    /// A new limit moves the windows, even if no tally has changed.
    private mutating func markRecipientsOfChangedRules(in previous: UsageLedger) {
        let states = [old, ledger.state]
        let changedRules = ruleNames.flatMap { name in states.compactMap { $0.broker.compaction.rules[name] } }
        for rule in changedRules {
            for recipient in previous.recipients(matching: rule.filter) { ledger.markDirty(recipient) }
        }
    }

    /// Bounds the time of one advance, because it can't be interrupted. Beyond it, a rebuild works in steps.
    private var bytesMax: Int { 16 * tuning.readBytes }

    /// Charges an item of the new entries. A sign of -1 cancels that.
    private mutating func chargeNew(_ id: UInt64, _ payload: [UInt8], sign: Int) throws {
        guard let charge = try newRules.charge(of: id, payload) else { return }
        ledger.addPrimary(charge, of: id, sign: sign, by: newRules, to: &changes)
        ledger.addSecondary(charge, of: id, sign: sign, to: &changes)
    }

    // MARK: The new entries

    /// Charges the new items, and collects what the other entries concern.
    private mutating func readEntries(through last: LogIndex, applied: [[Entry]]) throws {
        var next = LogIndex(old.broker.appliedIndex + 1)
        var slices = applied[...]
        while next <= last {
            let lastOnDisk = slices.first?.first?.index.previous ?? last
            let entries =
                try next > lastOnDisk
                ? slices.removeFirst() : log.entries(from: next, through: lastOnDisk, bytesMax: 1 << 20)
            // A slice can begin with entries that the ledger already has.
            var id = next.rawValue
            for entry in entries.drop(while: { $0.index < next }) {
                try read(entry, id: id)
                id += 1
            }
            next = LogIndex(id)
        }
    }

    private mutating func read(_ entry: Entry, id: UInt64) throws {
        assert(entry.index.rawValue == id, "the new entries are consecutive")
        let isStoredMessage = if case .command = entry.kind { !entry.payloadElsewhere } else { false }
        // The fast path: most messages are charged without being decoded.
        if isStoredMessage, !newRules.deleted.contains(id), try changes.addIfPlain(entry.payload) { return }
        if entry.kind == .directive { return collect(try Directive(payload: entry.payload), at: id) }
        guard entry.kind.holdsClientData, !entry.payloadElsewhere else { return }
        if entry.kind == .record, Carry.isCarry(entry.payload) {
            let carry = try Carry(payload: entry.payload)
            let removesItems = carry.lastEntryToErase > 0
            if removesItems { removals.append(Removal(carry)) }
            return
        }
        try chargeNew(id, entry.payload, sign: 1)
        guard entry.kind == .record else { return }
        let record = try ConsumerRecord(body: RecordPayload.body(of: entry.payload))
        for change in record.changes { collect(change) }
        if record.removesText { ledger.lastErasableRecord = id }
    }

    private mutating func collect(_ directive: Directive, at index: UInt64) {
        switch directive {
        case .forget(let last) where last > 0: removals.append(Removal(Carry(ids: 1...min(last, index - 1))))
        case .setRule(let rule): ruleNames.insert(rule.name)
        case .removeRule(let name): ruleNames.insert(name)
        default: break
        }
    }

    /// Leasing a message does not change its category. Closing does, whether by an ack or because the job is lost.
    private mutating func collect(_ change: ConsumerChange) {
        switch change {
        case .close(let name, let ids, _):
            if claims(name) { touch(ids) }
        case .addFormerFilter(let former): formerFilters.append(former.ended)
        case .removeFormerFilter(let ended): formerFilters.append(ended)
        case .deleteMessage(let id): touch([id])
        case .unschedule(let numbers): touch(numbers)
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

    private mutating func touch(_ ids: [UInt64]) {
        for id in ids where id > 0 && id <= old.broker.appliedIndex { touched.append(id...id) }
    }

    // MARK: Changes that concern whole recipients

    /// The filters whose messages must be reclassified, because a consumer has begun or stopped to claim them.
    private mutating func changedClaims(in new: ReplicatedState) -> [MessageFilter] {
        var filters: [MessageFilter] = []
        for name in changedConsumers.sorted() {
            let hasJumped = jumpedConsumers.contains(name)
            let before = old.claim(of: name)
            let after = new.claim(of: name)
            if let before, let after, followMove(from: before, to: after, hasJumped: hasJumped) { continue }
            let claims = [before, after].compactMap { $0 }
            if claims.contains(where: \.terms.isLimited) { changedQueues[name] = (after?.handledThrough ?? 0) + 1 }
            var seen: Set<MessageFilter> = []
            filters += claims.flatMap(\.terms.filter.variants).filter { seen.insert($0).inserted }
            // The consumer may have open messages of other recipients.
            if !claims.isEmpty { formerFilters += old.consumers.formerFilters(of: name).map(\.ended) }
        }
        let states = [old.consumers, new.consumers]
        let former = formerFilters.flatMap { ended in states.compactMap { $0.formerFilter(ended: ended)?.recipients } }
        return filters + former
    }

    /// Touches the messages that a consumer has moved over. Returns false if they are too many, or if more than its
    /// position has changed.
    private mutating func followMove(from before: KeepClaim, to after: KeepClaim, hasJumped: Bool) -> Bool {
        guard before.terms == after.terms else { return false }
        let first = min(before.handledThrough, after.handledThrough) + 1
        let last = min(max(before.unreadAfter, after.unreadAfter), old.broker.appliedIndex)
        guard hasJumped, first <= last else { return true }
        guard reader.bytes(of: first...last, limit: tuning.readBytes) <= tuning.readBytes else { return false }
        touched.append(first...last)
        return true
    }

    // MARK: The earlier messages

    /// Subtracts each removed item once, even if several carries cover it. An item that these same entries have stored
    /// was charged under the new state, and is cancelled under it.
    private mutating func subtractRemoved() throws {
        var reader = reader
        guard removals.reduce(0, { $0 + reader.bytes(of: $1.ids, limit: bytesMax) }) <= bytesMax else {
            throw NeedsRebuild()
        }
        for (position, removal) in removals.enumerated() {
            let earlier = removals[..<position].filter { $0.ids.overlaps(removal.ids) }
            try reader.visit(removal.ids) { id, payload in
                guard removal.contains(id), !earlier.contains(where: { $0.contains(id) }) else { return }
                if id > old.broker.appliedIndex { return try chargeNew(id, payload, sign: -1) }
                ledger.replace(try oldRules.charge(of: id, payload), with: nil, of: id, by: newRules, in: &changes)
            }
        }
    }

    private mutating func rechargeTouched(in new: ReplicatedState, reclassified: Set<UInt64>) throws {
        var reader = reader
        for ids in mergedRanges {
            let overlapping = removals.filter { $0.ids.overlaps(ids) }
            try reader.visit(ids) { id, payload in
                guard !overlapping.contains(where: { $0.contains(id) }) else { return }
                let before = try oldRules.charge(of: id, payload)
                let after = try newRules.charge(of: id, payload)
                // A reclassified message may belong in another tally, even with the same charge.
                guard before != after || reclassified.contains(id) else { return }
                ledger.replace(before, with: after, of: id, by: newRules, in: &changes)
                guard firstReleased == nil, let before else { return }
                let mayHaveLostProtection = before.category == .unhandled || reclassified.contains(id)
                guard mayHaveLostProtection else { return }
                let isUnderPolicy = new.broker.compaction.rules.rule(for: before.recipient.text) == nil
                if isUnderPolicy { firstReleased = id }
            }
        }
    }

    /// The touched ids as disjoint ranges in ascending order.
    private var mergedRanges: [ClosedRange<UInt64>] {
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
