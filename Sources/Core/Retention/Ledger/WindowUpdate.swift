import Messaging
import TandemConsumers
import TandemStateMachine

/// Opens, moves and ends the `LimitWindow`s of a ledger's dirty recipients, with a bounded number of reads.
struct WindowUpdate {
    /// The messages that one search has found, and the last id that it has checked.
    private typealias Page = (charges: [(id: UInt64, charge: Charge)], checked: UInt64)

    private(set) var ledger: UsageLedger
    /// Whether a window has moved, but is not in place yet.
    private(set) var isMoving = false

    private let lastDisplaceable: UInt64
    private let search: any RecipientSearch
    private let rules: ChargeRules
    private var changes = LedgerChanges(talliesMax: 0)
    /// The windows whose tallies are removed at the end.
    private var closing: Set<TallyKey> = []
    /// How much more this update may read.
    private var bytesLeft: Int

    private static let messagesPerSearch = 1000
    /// The budget that a search or a random read uses, in addition to the message's size.
    private static let readCost = 4 << 10

    /// - Parameter lastDisplaceable: no cutoff passes this id.
    init(_ ledger: UsageLedger, lastDisplaceable: UInt64, search: any RecipientSearch, bytesMax: Int) throws {
        self.ledger = ledger
        self.lastDisplaceable = min(lastDisplaceable, ledger.basis)
        self.search = search
        rules = ChargeRules(ledger.state, precision: ledger.precision)
        bytesLeft = bytesMax
        self.ledger.windowCursor = nil
        for (recipient, _) in ledger.dirtyRecipients.elements(after: ledger.windowCursor) {
            guard !ledger.recount.covers(.recipient(recipient)) else { continue }
            if try settle(recipient) { self.ledger.dirtyRecipients.remove(recipient) }
            guard bytesLeft <= 0 else { continue }
            self.ledger.windowCursor = recipient
            break
        }
        self.ledger.apply(changes)
        self.ledger.removeTallies(closing)
    }

    /// Returns whether the recipient needs no further update.
    private mutating func settle(_ recipient: ExactText) throws -> Bool {
        let isRegularSettled = try settle(WindowKey(kind: .regular, recipient: recipient))
        let isExpendableSettled = try settle(WindowKey(kind: .expendable, recipient: recipient))
        let areQueuesSettled = try settleQueues(of: recipient)
        return isRegularSettled && isExpendableSettled && areQueuesSettled
    }

    /// Returns whether the window is in place, or is not needed.
    private mutating func settle(_ key: WindowKey) throws -> Bool {
        guard let rule = ledger.rule(for: key.recipient), ledger.needsWindow(key, under: rule) else {
            if ledger.windows.remove(key) != nil { closing.insert(.window(key)) }
            return true
        }
        var window = ledger.windows[key] ?? LimitWindow()
        defer { ledger.windows.set(key, window) }
        var edge = Edge(key: key, rule: rule, after: window.after ?? ledger.basis)
        edge.tally = ledger.tallies[.window(key)] ?? Tally()
        window.after = edge.after
        guard edge.after <= lastDisplaceable else { return false }

        var isInPlace = false
        let half = Amount(messages: edge.amount.messages / 2, bytes: edge.amount.bytes / 2)
        if half.messages > Self.messagesPerSearch, half.fills(rule.limits) {
            // After a flood, counting from the newest message reads less.
            closing.insert(.window(key))
            isMoving = true
        } else {
            isInPlace = try edge.isFull ? shrink(&edge) : grow(&edge)
            isMoving = isMoving || (!isInPlace && edge.after != window.after && edge.after < lastDisplaceable)
        }
        window.after = edge.after
        guard edge.isFull || isInPlace else { return false }
        assert(edge.after <= lastDisplaceable, "a limit hides no message that is still new")
        window.cutoff = edge.after
        window.newer = edge.tally
        ledger.lastCutoff = max(ledger.lastCutoff, edge.after)
        changes.markChanged()
        return isInPlace
    }

    /// Takes the hidden jobs out of the tallies of queues, or puts them back. Returns whether it has finished.
    private mutating func settleQueues(of recipient: ExactText) throws -> Bool {
        let current = ledger.droppedThrough[recipient] ?? 0
        let target = ledger.rule(for: recipient).map { ledger.windows.cutoff(ofUnhandled: recipient, under: $0) } ?? 0
        guard target != current else { return true }
        var reached = target
        let hasJobs = (ledger.tallies[ledger.key(of: recipient)]?[.unhandled] ?? .zero) != .zero
        if hasJobs, KeepingConsumers(ledger.state.consumers).mayLimit(recipient) {
            let restores = target < current
            let ids = min(current, target) + 1...max(current, target)
            let page = try read(ids, of: recipient, newestFirst: restores, limit: Self.messagesPerSearch)
            guard let (charges, checked) = page else { return false }
            for (id, charge) in charges {
                for key in charge.queues where ledger.recount.isCounted(id, in: key) {
                    ledger.add(charge, of: id, sign: restores ? 1 : -1, to: &changes, under: key)
                }
            }
            reached = restores ? checked - 1 : checked
        }
        if reached == 0 {
            ledger.droppedThrough.remove(recipient)
        } else {
            ledger.droppedThrough.set(recipient, reached)
        }
        isMoving = isMoving || (reached != current && reached != target)
        return reached == target
    }

    /// The old end of a window while it moves.
    private struct Edge {
        let key: WindowKey
        let rule: RetentionRule
        var after: UInt64
        var tally = Tally()

        var amount: Amount { key.kind.amount(of: tally, under: rule) }
        var isFull: Bool { amount.fills(rule.limits) }

        /// Estimates how many messages must enter or leave.
        var distance: Int {
            let averageSize = amount.messages > 0 ? max(1, amount.bytes / amount.messages) : 100
            let countLimits = [rule.limits.maxMessages, rule.limits.maxBytes.map { $0 / UInt64(averageSize) }]
            let fitting = countLimits.compactMap { $0 }.min() ?? 0
            return abs(Int(clamping: fitting) - amount.messages)
        }

        mutating func add(_ charge: Charge, sign: Int, in ledger: UsageLedger) {
            guard charge.category != .finished, !ledger.hasEnded(charge) else { return }
            tally[charge.category] += Amount(messages: sign, bytes: sign * charge.bytes)
        }
    }

    /// Adds older messages until the window is full. Returns whether it is in place.
    private mutating func grow(_ edge: inout Edge) throws -> Bool {
        guard edge.after > 0 else { return true }
        guard let (charges, checked) = try read(1...edge.after, at: edge, newestFirst: true) else { return false }
        for (id, charge) in charges {
            ledger.add(charge, of: id, sign: 1, to: &changes, under: .window(edge.key))
            edge.add(charge, sign: 1, in: ledger)
            edge.after = id - 1
            if edge.isFull { return true }
        }
        edge.after = checked - 1
        return edge.after == 0
    }

    /// Removes the oldest messages for as long as the window stays full. Returns whether it is in place.
    private mutating func shrink(_ edge: inout Edge) throws -> Bool {
        guard edge.amount.exceeds(edge.rule.limits) else { return true }
        guard edge.after < lastDisplaceable,
            let (charges, checked) = try read(edge.after + 1...lastDisplaceable, at: edge, newestFirst: false)
        else { return false }
        for (id, charge) in charges {
            var shorter = edge
            shorter.add(charge, sign: -1, in: ledger)
            shorter.after = id
            guard shorter.isFull else { return true }
            ledger.add(charge, of: id, sign: -1, to: &changes, under: .window(edge.key))
            edge = shorter
        }
        edge.after = checked
        return !edge.amount.exceeds(edge.rule.limits)
    }

    private mutating func read(_ ids: ClosedRange<UInt64>, at edge: Edge, newestFirst: Bool) throws -> Page? {
        // Messages that take no space may lie in between.
        let total = ledger.tally(of: edge.key.recipient) ?? Tally()
        let uncounted = total.stored.messages - edge.key.kind.amount(of: total, under: edge.rule).messages
        let limit = max(1, min(edge.distance, Self.messagesPerSearch)) + min(max(0, uncounted), 32)
        return try read(ids, of: edge.key.recipient, newestFirst: newestFirst, limit: limit)
    }

    private mutating func read(_ ids: ClosedRange<UInt64>, of recipient: ExactText, newestFirst: Bool, limit: Int)
        throws -> Page?
    {
        let contents = LogContents(ledger.state.broker)
        guard
            let (found, checked) = search.messages(
                to: recipient,
                among: ids,
                newestFirst: newestFirst,
                limit: limit,
                in: contents
            )
        else { return nil }
        bytesLeft -= found.reduce(Self.readCost) { $0 + Self.readCost + $1.payload.count }
        let charges = try found.compactMap { message in
            try rules.charge(of: message.id, message.payload).map { (id: message.id, charge: $0) }
        }
        return (charges, checked)
    }
}
