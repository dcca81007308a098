import TandemBroker
import TandemCollections
import TandemConsumers
import TandemStateMachine

/// What each recipient stores, as of one applied state. Every data node derives a ledger from its log.
///
/// The invariant: the tallies are the sum of the charges of all stored items under `state`, except for the items that
/// `recount` has yet to count. `UsageUpdate` keeps it true when the state advances. Copying a ledger is cheap.
///
/// All counted messages of a recipient are in one primary tally: its own if it has one, and otherwise its pool. It
/// always has its own if a limit needs that. Others get one only while there are few tallies, for the usage report.
///
/// To change the tallies, collect charges in a `LedgerChanges` (`UsageLedger+Charging.swift`), and then `apply` them.
/// Only passing deadlines and resets change them directly. The ledger also stores the windows of size limits.
struct UsageLedger: Sendable {
    /// Names the messages of one tally and category that become `finished` at the same time.
    struct Deadline: Comparable, Hashable, Sendable {
        let time: UInt64
        let key: TallyKey
        let category: RetentionCategory

        static func < (left: Self, right: Self) -> Bool {
            (left.time, left.key, left.category.rawValue) < (right.time, right.key, right.category.rawValue)
        }
    }

    /// The `precision` of a new ledger. It rounds a deadline by at most 1/4096 of the message's lifetime.
    static let precisionMax = 12

    // MARK: Tallies

    /// The state under which the items are charged.
    var state: ReplicatedState
    /// The amount of each recipient, pool, queue and window. No tally is empty.
    private(set) var tallies = SortedMap<TallyKey, Tally>()
    /// The number of `finished` messages in the primary tallies.
    private(set) var finishedCount = 0
    /// Whether there is a pool for other recipients than those of job results.
    private(set) var hasOrdinaryPool = false
    /// The last record that removed users' text from the state, which an erasure must then remove from the log.
    var lastErasableRecord: UInt64 = 0
    /// What each recipient has lost to limits. A recount can't restore it, because those messages are gone.
    var gaps: RecipientGaps
    /// The messages that the tallies still lack.
    var recount = Recount()
    /// Grows with the bytes of all charges, so it tells whether and how much the ledger has changed.
    private(set) var version: UInt64 = 0

    // MARK: Deadlines, in milliseconds since 1970

    // A message becomes `finished` in one of two ways. Its deadline is rounded up, so that many messages share one
    // element of `deadlines`. Where that would be too late, `Aging` reads the message and uses its exact deadline.

    /// The amounts that become `finished` in the future, earliest first.
    private(set) var deadlines = SortedMap<Deadline, Amount>()
    /// The deadlines up to this time have passed.
    private(set) var time: UInt64 = 0
    /// Deadlines are rounded up by at most `2^-precision` of the message's lifetime, which bounds their number.
    let precision: Int
    /// `Aging` has finished the messages whose exact deadlines are up to this time.
    var agedThrough: UInt64 = 0
    /// No exact deadline passes before this time; nil if there is none. It is not saved.
    var nextAging: UInt64?

    // MARK: Windows, which `WindowUpdate` maintains

    /// The windows of the recipients that fill a size limit.
    var windows = SortedMap<WindowKey, LimitWindow>()
    /// No window has a later cutoff.
    var lastCutoff: UInt64 = 0
    /// For each recipient, the id through which its rule drops its jobs. The tallies of queues omit those jobs.
    var droppedThrough = SortedMap<ExactText, UInt64>()
    /// The recipients whose windows may have to open, move or end.
    var dirtyRecipients = SortedMap<ExactText, Void>()
    /// The dirty recipient after which the next `WindowUpdate` continues; nil if the last one has visited all.
    var windowCursor: ExactText?

    // MARK: Creating

    /// An empty ledger that must count everything stored.
    init(rebuilding state: ReplicatedState, precision: Int, after previous: UsageLedger?) {
        self.state = state
        self.precision = precision
        recount = Recount(through: state.broker.appliedIndex)
        version = (previous?.version ?? 0) + 1
        let hasSameCarries = previous?.gaps.lastCarry == state.broker.compaction.lastCarry
        gaps = (hasSameCarries ? previous?.gaps : nil) ?? RecipientGaps(unknownIn: LogContents(state.broker))
    }

    /// A complete ledger from saved parts.
    init(
        state: ReplicatedState,
        precision: Int,
        time: UInt64,
        tallies: SortedMap<TallyKey, Tally>,
        deadlines: SortedMap<Deadline, Amount>
    ) {
        self.state = state
        self.precision = precision
        self.time = time
        self.tallies = tallies
        self.deadlines = deadlines
        gaps = RecipientGaps(unknownIn: LogContents(state.broker))
        finishedCount = tallies.reduce(0) { $0 + ($1.key.isSecondary ? 0 : $1.value[.finished].messages) }
        updateHasOrdinaryPool()
    }

    // MARK: Reading

    /// The index of the last entry that the ledger includes.
    var basis: UInt64 { state.broker.appliedIndex }

    /// Whether `passDeadlines(through:)` would finish any message. `now` is nil while the clock may be wrong.
    func hasDeadline(by now: Timestamp?) -> Bool {
        let first: UInt64? = deadlines.first?.key.time
        return first.isReached(at: now?.millisecondsSinceEpoch ?? 0)
    }

    /// Whether the message counts as `finished` because its time is over.
    func hasEnded(_ charge: Charge) -> Bool {
        charge.deadline.isReached(at: time) || charge.exactDeadline.isReached(at: agedThrough)
    }

    /// The tallies of the pools. Their keys sort first.
    var pools: [Tally] { tallies.prefix { $0.key.isPool }.map { $0.value } }

    /// A recipient's own tally, if it has one.
    func tally(of recipient: ExactText) -> Tally? { tallies[.recipient(recipient)] }

    /// The key of the primary tally that has a recipient's counted messages.
    func key(of recipient: ExactText) -> TallyKey {
        tally(of: recipient) == nil ? .pool(of: recipient, under: rule(for: recipient)) : .recipient(recipient)
    }

    func rule(for recipient: ExactText) -> RetentionRule? { state.broker.compaction.rules.rule(for: recipient.text) }

    /// The rule of the recipients in a primary tally.
    func rule(of key: TallyKey) -> RetentionRule? {
        switch key {
        case .recipient(let recipient): rule(for: recipient)
        case .pool(let name), .resultPool(let name): state.broker.compaction.rules[name]
        case .queue, .window: nil
        }
    }

    /// The recipients of a filter that have tallies of their own.
    func recipients(matching filter: MessageFilter) -> [ExactText] {
        guard filter.recipientNames.isEmpty else { return filter.recipientNames.filter { tally(of: $0) != nil } }
        let prefix = filter.recipientPrefix ?? ""
        // The names with a prefix are adjacent in `tallies`, and begin with the prefix itself.
        var found = tally(of: prefix) == nil ? [] : [prefix]
        for (key, _) in tallies.elements(after: .recipient(prefix)) {
            guard let recipient = key.ownRecipient, recipient.hasPrefix(prefix) else { break }
            found.append(recipient)
        }
        return found
    }

    // MARK: Changing

    /// Adds the collected charges to the tallies and deadlines.
    mutating func apply(_ changes: LedgerChanges) {
        version += UInt64(changes.bytes)
        for (key, change) in changes.tallies { update(key) { $0.add(change) } }
        for (deadline, change) in changes.deadlines {
            deadlines.update(deadline, default: .zero) { amount in
                amount += change
                return amount != .zero
            }
        }
    }

    /// Finishes the messages whose deadlines have passed.
    mutating func passDeadlines(through now: Timestamp) {
        time = max(time, now.millisecondsSinceEpoch)
        while let (deadline, amount) = deadlines.first, deadline.time <= time {
            deadlines.remove(deadline)
            version += UInt64(amount.bytes.magnitude)
            update(deadline.key) { tally in
                tally[deadline.category] -= amount
                tally[.finished] += amount
            }
        }
    }

    /// Empties the tallies of these recipients, so that a recount fills them again.
    mutating func reset(_ recipients: Set<ExactText>) {
        let keys = Set(recipients.map(TallyKey.recipient))
        for key in keys {
            if let tally = tallies[key] { recount.add(key, firstID: tally.firstID, through: basis) }
        }
        removeTallies(keys)
    }

    /// Empties all tallies except the exempt ones, so that a recount fills them again. A pool is never exempt, and
    /// neither is a tally that already awaits a recount.
    mutating func resetAll(except isExempt: (TallyKey, Tally) -> Bool) {
        var exempt: Set<TallyKey> = []
        var others: Set<TallyKey> = []
        for (key, tally) in tallies {
            let awaitsRecount = recount.covers(key)
            let stays = !key.isPool && !awaitsRecount && isExempt(key, tally)
            if stays { exempt.insert(key) } else { others.insert(key) }
        }
        // A rebuild of the whole ledger stays one, which nil stands for.
        recount = Recount(through: basis, except: recount.isRebuilding ? nil : exempt)
        removeTallies(others)
    }

    /// Removes tallies with their deadlines. Also closes the windows that they name, and those of their recipients.
    mutating func removeTallies(_ keys: Set<TallyKey>) {
        guard !keys.isEmpty else { return }
        version += 1
        let recipientWindows = keys.compactMap(\.ownRecipient).flatMap { windowKeys(of: $0) }
        let keys = keys.union(recipientWindows.map(TallyKey.window))
        for key in keys {
            update(key) { $0 = Tally() }
            if case .window(let window) = key { closeWindow(window) }
        }
        for (deadline, _) in deadlines where keys.contains(deadline.key) { deadlines.remove(deadline) }
    }

    /// Changes one tally, removes it if that empties it, and updates the fields that follow from the tallies.
    private mutating func update(_ key: TallyKey, _ body: (inout Tally) -> Void) {
        var newlyFinished = 0
        let isComplete = recount.isIdle
        tallies.update(key, default: Tally()) { [version] tally in
            newlyFinished -= tally[.finished].messages
            body(&tally)
            // A finished message no longer counts towards the limit of a queue.
            if case .queue = key { tally[.finished] = .zero }
            assert(key.isSecondary || !isComplete || tally.stored.messages >= 0, "a charge was subtracted twice")
            newlyFinished += tally[.finished].messages
            tally.version = version
            return !tally.isEmpty
        }
        if !key.isSecondary { finishedCount += newlyFinished }
        if key.isPool { updateHasOrdinaryPool() }
        if let recipient = key.ownRecipient { markDirty(recipient) }
    }

    /// The key of an ordinary pool sorts before all others.
    private mutating func updateHasOrdinaryPool() {
        hasOrdinaryPool = if case .pool? = tallies.first?.key { true } else { false }
    }
}
