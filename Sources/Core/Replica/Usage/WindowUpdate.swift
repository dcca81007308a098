import Messaging
import TandemConsumers

/// Opens, moves and ends the `LimitWindow`s of a ledger's dirty recipients, with a bounded number of reads.
struct WindowUpdate {
    private typealias Page = (postings: [(id: UInt64, posting: Posting)], checked: UInt64)

    private(set) var ledger: UsageLedger
    /// Whether a window has moved, but is not in place yet.
    private(set) var isMoving = false

    private let lastDisplaceable: UInt64
    private let search: any RecipientSearch
    private let rules: PostingRules
    private var changes = UsageLedger.Changes(talliesMax: 0)
    private var closing: Set<ExactText> = []
    private var bytesLeft: Int

    private static let messagesPerSearch = 1000
    /// The budget that a search or a random read uses, in addition to the message's size.
    private static let readCost = 4 << 10

    /// - Parameter lastDisplaceable: no cutoff passes this id.
    init(_ ledger: UsageLedger, lastDisplaceable: UInt64, search: any RecipientSearch, bytesMax: Int) throws {
        self.ledger = ledger
        self.lastDisplaceable = min(lastDisplaceable, ledger.basis)
        self.search = search
        rules = PostingRules(ledger.state, precision: ledger.precision)
        bytesLeft = bytesMax
        self.ledger.windowCursor = nil
        for (recipient, _) in ledger.dirtyRecipients.elements(after: ledger.windowCursor)
        where !ledger.recount.covers(recipient) {
            let areSettled = try Subtotal.windows.map { try settle($0, of: recipient) } + [settleQueues(of: recipient)]
            if !areSettled.contains(false) { self.ledger.dirtyRecipients.remove(recipient) }
            guard bytesLeft <= 0 else { continue }
            self.ledger.windowCursor = recipient
            break
        }
        self.ledger.apply(changes)
        self.ledger.removeTallies(closing)
    }

    /// Returns whether the window is in place, or is not needed.
    private mutating func settle(_ kind: Subtotal, of recipient: ExactText) throws -> Bool {
        let key = kind.key(recipient)
        guard let rule = ledger.rule(of: recipient), ledger.needsWindow(kind, for: recipient, under: rule) else {
            if ledger.windows.remove(key) != nil { closing.insert(key) }
            return true
        }
        var window = ledger.windows[key] ?? LimitWindow()
        defer { ledger.windows.set(key, window) }
        var edge = Edge(kind: kind, recipient: recipient, rule: rule, after: window.after ?? ledger.basis)
        edge.tally = ledger.tallies[key] ?? Tally()
        window.after = edge.after
        guard edge.after <= lastDisplaceable else { return false }

        var isInPlace = false
        let half = Amount(messages: edge.amount.messages / 2, bytes: edge.amount.bytes / 2)
        if half.messages > Self.messagesPerSearch, half.fills(rule.limits) {
            // After a flood, counting from the newest message reads less.
            closing.insert(key)
            isMoving = true
        } else {
            isInPlace = try edge.isFull ? shrink(&edge) : grow(&edge)
            isMoving = isMoving || (!isInPlace && edge.after != window.after && edge.after < lastDisplaceable)
        }
        window.after = edge.after
        guard edge.isFull || isInPlace else { return false }
        window.cutoff = edge.after
        window.newer = edge.tally
        ledger.lastCutoff = max(ledger.lastCutoff, edge.after)
        changes.markChanged()
        return isInPlace
    }

    /// Takes the hidden jobs out of the subtotals of queues, or puts them back. Returns whether it has finished.
    private mutating func settleQueues(of recipient: ExactText) throws -> Bool {
        let current = ledger.droppedThrough[recipient] ?? 0
        let target = ledger.rule(of: recipient).map { ledger.windows.cutoff(ofUnhandled: recipient, under: $0) } ?? 0
        guard target != current else { return true }
        var reached = target
        let hasJobs = (ledger.tallies[ledger.key(of: recipient)]?[.unhandled] ?? .zero) != .zero
        if hasJobs, KeepingConsumers(ledger.state.consumers).mayLimit(recipient) {
            let restores = target < current
            let ids = min(current, target) + 1...max(current, target)
            let page = try read(ids, of: recipient, newestFirst: restores, limit: Self.messagesPerSearch)
            guard let (postings, checked) = page else { return false }
            for (id, posting) in postings {
                for key in posting.queues where ledger.recount.isCounted(id, of: key) {
                    ledger.add(posting, of: id, sign: restores ? 1 : -1, to: &changes, under: key)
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
        let kind: Subtotal
        let recipient: ExactText
        let rule: RetentionRule
        var after: UInt64
        var tally = Tally()

        var amount: Amount { kind.amount(of: tally, under: rule) }
        var isFull: Bool { amount.fills(rule.limits) }

        /// Estimates how many messages must enter or leave.
        var distance: Int {
            let size = amount.messages > 0 ? max(1, amount.bytes / amount.messages) : 100
            let fitting = min(rule.limits.maxMessages ?? .max, (rule.limits.maxBytes ?? .max) / UInt64(size))
            return abs(Int(clamping: fitting) - amount.messages)
        }

        mutating func add(_ posting: Posting, sign: Int, in ledger: UsageLedger) {
            guard posting.category != .finished, !ledger.hasEnded(posting) else { return }
            tally[posting.category] += Amount(messages: sign, bytes: sign * posting.bytes)
        }
    }

    /// Adds older messages until the window is full. Returns whether it is in place.
    private mutating func grow(_ edge: inout Edge) throws -> Bool {
        guard edge.after > 0 else { return true }
        guard let (postings, checked) = try read(1...edge.after, at: edge, newestFirst: true) else { return false }
        for (id, posting) in postings {
            ledger.add(posting, of: id, sign: 1, to: &changes, under: edge.kind.key(edge.recipient))
            edge.add(posting, sign: 1, in: ledger)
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
            let (postings, checked) = try read(edge.after + 1...lastDisplaceable, at: edge, newestFirst: false)
        else { return false }
        for (id, posting) in postings {
            var shorter = edge
            shorter.add(posting, sign: -1, in: ledger)
            shorter.after = id
            guard shorter.isFull else { return true }
            ledger.add(posting, of: id, sign: -1, to: &changes, under: edge.kind.key(edge.recipient))
            edge = shorter
        }
        edge.after = checked
        return !edge.amount.exceeds(edge.rule.limits)
    }

    private mutating func read(_ ids: ClosedRange<UInt64>, at edge: Edge, newestFirst: Bool) throws -> Page? {
        // Messages that take no space may lie in between.
        let total = ledger.tallies[edge.recipient] ?? Tally()
        let uncounted = total.stored.messages - edge.kind.amount(of: total, under: edge.rule).messages
        let limit = max(1, min(edge.distance, Self.messagesPerSearch)) + min(max(0, uncounted), 32)
        return try read(ids, of: edge.recipient, newestFirst: newestFirst, limit: limit)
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
        let postings = try found.compactMap { message in
            try rules.posting(of: message.id, message.payload).map { (id: message.id, posting: $0) }
        }
        return (postings, checked)
    }
}
