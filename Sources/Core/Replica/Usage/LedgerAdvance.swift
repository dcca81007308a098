import Messaging
import TandemConsumers
import TandemRaft
import TandemStorage

/// Advances a `UsageLedger` from its state to a later one. It reads the entries between the two states, and the earlier
/// messages that these entries concern, so its cost follows the work and not the stored data.
///
/// A concerned message is posted twice: reversed under the old state, and again under the new one. The result therefore
/// does not depend on how many entries concern it, or in which order.
struct LedgerAdvance {
    /// Thrown if counting all messages again is the cheaper or the only way.
    struct NeedsRebuild: Error {}

    private(set) var ledger: UsageLedger
    /// The first message without a rule that `keep` consumers have stopped protecting.
    private(set) var firstReleased: UInt64?
    /// About how many of the changed tallies existed before.
    private(set) var revisitedTallies = 0

    private let log: SegmentedLog
    private let tuning: CleaningTuning
    private let old: ReplicatedState
    private let oldRules: PostingRules
    private let newRules: PostingRules
    /// Reads under the old state. The log is not trimmed beyond what that state needs.
    private let reader: ItemReader
    private var changes: UsageLedger.Changes

    // What the entries concern.
    private var removals: [Removal] = []
    private var touched: [ClosedRange<UInt64>] = []
    /// The consumers that were defined, removed or moved, and whether their position has jumped.
    private var consumers: [ExactText: Bool] = [:]
    /// Whether the messages that a consumer closes may change their category.
    private var isClaiming: [ExactText: Bool] = [:]
    private var formerFilters: [HybridTimestamp] = []
    /// The queues with a size limit whose claims have changed, each with the first id that it may await.
    private var changedQueues: [ExactText: UInt64] = [:]
    private var ruleNames: Set<ExactText> = []

    /// Touched ids this close to each other share one read. Touching an unchanged message has no effect.
    private static let gapMax: UInt64 = 8

    /// - Parameter applied: runs of the new entries, in log order. Those that are missing are read from the log.
    init(
        _ ledger: UsageLedger,
        to new: ReplicatedState,
        applied: [[Entry]] = [],
        in log: SegmentedLog,
        search: (any RecipientSearch)? = nil,
        tuning: CleaningTuning
    ) throws {
        self.ledger = ledger
        self.log = log
        self.tuning = tuning
        old = ledger.state
        oldRules = PostingRules(old, precision: ledger.precision)
        newRules = PostingRules(new, precision: ledger.precision)
        reader = ItemReader(LogContents(old.broker), in: log)
        changes = UsageLedger.Changes(talliesMax: tuning.talliesMax)

        // `eraseWithin` decides how all deadlines are rounded.
        let keepsRounding = old.broker.compaction.options.eraseWithin == new.broker.compaction.options.eraseWithin
        let distance = log.bytes(after: ledger.basis, through: new.broker.appliedIndex)
        guard keepsRounding || ledger.deadlines.isEmpty, distance <= bytesMax else { throw NeedsRebuild() }

        try readEntries(through: LogIndex(new.broker.appliedIndex), applied: applied)
        var revision = Revision(of: ledger, to: new, reader, search, bytesMax: bytesMax / 4)
        for filter in changedClaims(in: new) { revision.addClaim(on: filter) }
        for name in ruleNames.sorted() { revision.addRule(name) }
        touch(Array(revision.ids))
        try reverseRemoved()
        try repostTouched(in: new, revised: revision.ids)
        self.ledger.state = new
        self.ledger.apply(changes)
        revisitedTallies = changes.count - max(0, self.ledger.tallies.count - ledger.tallies.count)
        self.ledger.reset(revision.staleRecipients)
        // A tally that this advance has begun may lack messages that are in a pool.
        if revision.hasStalePools { self.ledger.resetAll { recipient, _ in ledger.tallies[recipient] != nil } }
        if !self.ledger.recount.isIdle { recountChangedQueues() }
        let changedRules = ruleNames.flatMap { name in [old, new].compactMap { $0.broker.compaction.rules[name] } }
        for rule in changedRules {
            for recipient in ledger.recipients(matching: rule.filter) { self.ledger.markDirty(of: recipient) }
        }
    }

    /// A revision does not list the messages of recipients that need a recount, so their queues need one too.
    private mutating func recountChangedQueues() {
        for (name, first) in changedQueues where ledger.state.consumers.sizeLimits(of: name) != nil {
            ledger.recount.add(Subtotal.queue.key(name), firstID: first, through: ledger.basis)
        }
        ledger.removeTallies(Set(changedQueues.keys.map(Subtotal.queue.key)))
    }

    /// Bounds the time of one advance, because it can't be interrupted.
    private var bytesMax: Int { 16 * tuning.readBytes }

    /// Posts an item of the new entries, or cancels its posting.
    private mutating func postNew(_ id: UInt64, _ payload: [UInt8], sign: Int) throws {
        guard let posting = try newRules.posting(of: id, payload) else { return }
        ledger.post(posting, of: id, sign: sign, by: newRules, to: &changes)
        ledger.postSubtotals(posting, of: id, sign: sign, to: &changes)
    }

    // MARK: The new entries

    /// Posts the new items, and collects what the other entries concern.
    private mutating func readEntries(through last: LogIndex, applied: [[Entry]]) throws {
        var next = LogIndex(old.broker.appliedIndex + 1)
        var runs = applied[...]
        while next <= last {
            let gapEnd = runs.first?.first?.index.previous ?? last
            let entries =
                try next > gapEnd ? runs.removeFirst() : log.entries(from: next, through: gapEnd, bytesMax: 1 << 20)
            // A run can begin with entries that the ledger already has.
            var id = next.rawValue
            for entry in entries.drop(while: { $0.index < next }) {
                try read(entry, id: id)
                id += 1
            }
            next = LogIndex(id)
        }
    }

    private mutating func read(_ entry: Entry, id: UInt64) throws {
        let isStoredMessage = if case .command = entry.kind { !entry.payloadElsewhere } else { false }
        if isStoredMessage, !newRules.deleted.contains(id), try changes.addIfPlain(entry.payload) { return }
        if entry.kind == .directive { return collect(try Directive(payload: entry.payload), at: id) }
        guard entry.kind.holdsClientData, !entry.payloadElsewhere else { return }
        if entry.kind == .record, Carry.isCarry(entry.payload) {
            let carry = try Carry(payload: entry.payload)
            if carry.residue > 0 { removals.append(Removal(carry)) }
            return
        }
        try postNew(id, entry.payload, sign: 1)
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

    /// Leasing a message does not change its category. A consumer that skips a message that it needed also closes it.
    private mutating func collect(_ change: ConsumerChange) {
        switch change {
        case .close(let name, let ids, _):
            if isClaiming[name] == nil { isClaiming[name] = old.claim(of: name) != nil }
            if isClaiming[name] == true { touch(ids) }
        case .addFormerFilter(let former): formerFilters.append(former.ended)
        case .removeFormerFilter(let ended): formerFilters.append(ended)
        case .deleteMessage(let id): touch([id])
        case .unschedule(let numbers): touch(numbers)
        case .setPeriods(let name, _, _): consumers[name] = consumers[name] ?? false
        case .define(let consumer): consumers[consumer.name] = consumers[consumer.name] ?? false
        case .remove(let name), .seek(let name, _), .ackThrough(let name, _): consumers[name] = true
        default: break
        }
    }

    private mutating func touch(_ ids: [UInt64]) {
        for id in ids where id > 0 && id <= old.broker.appliedIndex { touched.append(id...id) }
    }

    // MARK: Changes that concern whole recipients

    /// The filters whose messages must be counted again. A consumer that has moved a short distance only touches that
    /// range.
    private mutating func changedClaims(in new: ReplicatedState) -> [MessageFilter] {
        var filters: [MessageFilter] = []
        for (name, hasJumped) in consumers.sorted(by: { $0.key < $1.key }) {
            let claims = [old, new].map { $0.claim(of: name) }
            if let before = claims[0], let after = claims[1], before.terms == after.terms {
                let first = min(before.handledThrough, after.handledThrough) + 1
                let last = min(max(before.unreadAfter, after.unreadAfter), old.broker.appliedIndex)
                guard hasJumped, first <= last else { continue }
                if reader.bytes(of: first...last, limit: tuning.readBytes) <= tuning.readBytes {
                    touched.append(first...last)
                    continue
                }
            }
            if claims.contains(where: { $0?.terms.isLimited == true }) {
                changedQueues[name] = (claims[1]?.handledThrough ?? 0) + 1
            }
            var seen: Set<MessageFilter> = []
            filters += claims.flatMap { $0?.terms.filter.variants ?? [] }.filter { seen.insert($0).inserted }
            // The consumer may have open messages of other recipients.
            if claims.contains(where: { $0 != nil }) {
                formerFilters += old.consumers.formerFilters(of: name).map(\.ended)
            }
        }
        let states = [old.consumers, new.consumers]
        return filters
            + formerFilters.flatMap { ended in states.compactMap { $0.formerFilter(ended: ended)?.recipients } }
    }

    // MARK: The earlier messages

    private mutating func reverseRemoved() throws {
        var reader = reader
        guard removals.reduce(0, { $0 + reader.bytes(of: $1.ids, limit: bytesMax) }) <= bytesMax else {
            throw NeedsRebuild()
        }
        for (position, removal) in removals.enumerated() {
            let earlier = removals[..<position].filter { $0.ids.overlaps(removal.ids) }
            try reader.visit(removal.ids) { id, payload in
                guard removal.contains(id), !earlier.contains(where: { $0.contains(id) }) else { return }
                if id > old.broker.appliedIndex { return try postNew(id, payload, sign: -1) }
                ledger.replace(try oldRules.posting(of: id, payload), with: nil, of: id, by: newRules, in: &changes)
            }
        }
    }

    private mutating func repostTouched(in new: ReplicatedState, revised: Set<UInt64>) throws {
        var reader = reader
        for ids in mergedRanges {
            let overlapping = removals.filter { $0.ids.overlaps(ids) }
            try reader.visit(ids) { id, payload in
                guard !overlapping.contains(where: { $0.contains(id) }) else { return }
                let before = try oldRules.posting(of: id, payload)
                let after = try newRules.posting(of: id, payload)
                // A revised message may belong in another tally, even with the same posting.
                guard before != after || revised.contains(id) else { return }
                ledger.replace(before, with: after, of: id, by: newRules, in: &changes)
                guard firstReleased == nil, let before, before.category == .unhandled || revised.contains(id) else {
                    return
                }
                if new.broker.compaction.rules.rule(for: before.recipient.text) == nil { firstReleased = id }
            }
        }
    }

    /// The touched ids as disjoint ranges in ascending order.
    private var mergedRanges: [ClosedRange<UInt64>] {
        var merged: [ClosedRange<UInt64>] = []
        for ids in touched.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            guard let last = merged.last, ids.lowerBound <= last.upperBound + Self.gapMax else {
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

extension ConsumerRecord {
    /// Whether the record removes something that a client has stored.
    var removesText: Bool {
        changes.contains { change in
            switch change {
            case .remove, .removeFormerFilter, .unschedule, .recurring(.remove), .removeHook, .requestErasure: true
            default: false
            }
        }
    }
}
