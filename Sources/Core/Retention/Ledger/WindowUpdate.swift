import TandemBroker
import TandemCollections
import TandemConsumers
import TandemStateMachine

/// Opens, moves and ends the `LimitWindow`s of a ledger's dirty recipients, with a bounded number of reads.
///
/// A window *grows* towards older messages until it is full, and *shrinks* while it is more than full. It is then *in
/// place*. If the rule drops unhandled jobs, the update also takes the hidden ones out of the tallies of their queues.
///
/// A message is *hidden* from readers once a window's cutoff has passed it. An `Edge` is the working copy of a window:
/// its tally, and the id `after` which it begins.
///
/// The initializer does all the work, and `UsageUpdate` takes `ledger` from it. For each dirty recipient:
///
///     settle(recipient) ─┬─▶ settle(window), for both kinds ─▶ move ─▶ grow or shrink ─▶ read
///                        └─▶ settleQueues ─▶ rechargeQueues ─▶ read
///
/// Each `read` is one search in the message index. If that is not enough, the recipient stays dirty.
struct WindowUpdate {
    /// The messages that one search has found, and the last id that it has checked.
    private typealias Page = (charges: [(id: UInt64, charge: Charge)], checked: UInt64)

    private(set) var ledger: UsageLedger
    /// Whether a window has moved, but is not in place yet.
    private(set) var isMoving = false

    /// Later messages are only seconds old. They are not hidden yet, so that subscribers get all of a burst.
    private let lastDisplaceable: UInt64
    private let search: any RecipientSearch
    private let rules: ChargeRules
    /// Only secondary tallies change, so `talliesMax` has no effect.
    private var changes = LedgerChanges(talliesMax: 0)
    /// The windows whose tallies are removed at the end.
    private var closing: Set<TallyKey> = []
    /// How much more this update may read.
    private var bytesLeft: Int

    private static let messagesPerSearch = 1000
    /// How many more messages a search returns, in case some don't count towards the limit.
    private static let extraMessagesMax = 32
    /// The budget that a search or a random read uses, in addition to the message's size.
    private static let readCost = 4 << 10

    init(_ previous: UsageLedger, lastDisplaceable: UInt64, search: any RecipientSearch, bytesMax: Int) throws {
        ledger = previous
        self.lastDisplaceable = min(lastDisplaceable, previous.basis)
        self.search = search
        rules = ChargeRules(previous.state, precision: previous.precision)
        bytesLeft = bytesMax
        ledger.windowCursor = nil
        // Continue after the recipient at which the last update ran out of budget.
        for (recipient, _) in previous.dirtyRecipients.elements(after: previous.windowCursor) {
            guard !previous.recount.covers(.recipient(recipient)) else { continue }
            if try settle(recipient) { ledger.dirtyRecipients.remove(recipient) }
            if bytesLeft <= 0 {
                ledger.windowCursor = recipient
                break
            }
        }
        ledger.apply(changes)
        ledger.removeTallies(closing)
    }

    /// Updates both windows and the queues of a recipient. Returns whether it needs no further update.
    private mutating func settle(_ recipient: ExactText) throws -> Bool {
        let isRegularSettled = try settle(WindowKey(kind: .regular, recipient: recipient))
        let isExpendableSettled = try settle(WindowKey(kind: .expendable, recipient: recipient))
        let areQueuesSettled = try settleQueues(of: recipient)
        return isRegularSettled && isExpendableSettled && areQueuesSettled
    }

    // MARK: Windows

    /// Opens, moves or ends a window, and sets its cutoff. Returns whether it is in place, or is not needed.
    private mutating func settle(_ key: WindowKey) throws -> Bool {
        guard let rule = ledger.rule(for: key.recipient), ledger.needsWindow(key, under: rule) else {
            if ledger.windows.remove(key) != nil { closing.insert(.window(key)) }
            return true
        }
        // A new or closed window begins empty, after the newest message.
        var window = ledger.windows[key] ?? LimitWindow()
        var edge = Edge(key: key, rule: rule, after: window.after ?? ledger.basis)
        edge.tally = ledger.tallies[.window(key)] ?? Tally()

        // A new window waits until the messages before it are old enough to be hidden.
        let mayMove = edge.after <= lastDisplaceable
        let isInPlace = try mayMove && move(&edge)
        window.after = edge.after
        // Even a window that must still shrink is full, so readers can already skip the messages before it.
        if mayMove, edge.isFull || isInPlace {
            assert(edge.after <= lastDisplaceable, "a limit hides no message that is still new")
            window.cutoff = edge.after
            window.newer = edge.tally
            ledger.lastCutoff = max(ledger.lastCutoff, edge.after)
            changes.markChanged()
        }
        ledger.windows.set(key, window)
        return isInPlace
    }

    /// Moves a window by one search. Returns whether it is in place.
    private mutating func move(_ edge: inout Edge) throws -> Bool {
        // A window is *flooded* if half of its messages would fill it, and one search can't remove the rest.
        let half = Amount(messages: edge.amount.messages / 2, bytes: edge.amount.bytes / 2)
        let isFlooded = half.messages > Self.messagesPerSearch && half.fills(edge.rule.limits)
        if isFlooded {
            // Closing the window empties it. The next update grows it again, which reads less than shrinking it.
            closing.insert(.window(edge.key))
            isMoving = true
            return false
        }
        let start = edge.after
        let isInPlace = try edge.isFull ? shrink(&edge) : grow(&edge)
        let canContinue = edge.after != start && edge.after < lastDisplaceable
        if !isInPlace, canContinue { isMoving = true }
        return isInPlace
    }

    /// Adds older messages until the window is full. Returns whether it is in place.
    private mutating func grow(_ edge: inout Edge) throws -> Bool {
        guard edge.after > 0 else { return true }
        guard let (charges, checked) = try read(1...edge.after, at: edge, newestFirst: true) else { return false }
        for (id, charge) in charges {
            ledger.add(charge, of: id, sign: .plus, to: &changes, under: .window(edge.key))
            edge.add(charge, sign: .plus, in: ledger)
            edge.after = id - 1
            if edge.isFull { return true }
        }
        // The search has found all of the recipient's messages down to `checked`.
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
            shorter.add(charge, sign: .minus, in: ledger)
            shorter.after = id
            guard shorter.isFull else { return true }
            ledger.add(charge, of: id, sign: .minus, to: &changes, under: .window(edge.key))
            edge = shorter
        }
        edge.after = checked
        return !edge.amount.exceeds(edge.rule.limits)
    }

    // MARK: Queues

    /// Takes the hidden jobs out of the tallies of queues, or puts them back. Returns whether it has finished.
    private mutating func settleQueues(of recipient: ExactText) throws -> Bool {
        // The queues omit the jobs through `current`, and should omit those through `target`. 0 means none.
        let current = ledger.droppedThrough[recipient] ?? 0
        let target = ledger.rule(for: recipient).map { ledger.windows.cutoff(ofUnhandled: recipient, under: $0) } ?? 0
        guard target != current else { return true }
        guard let reached = try rechargeQueues(of: recipient, from: current, to: target) else { return false }
        if reached == 0 {
            ledger.droppedThrough.remove(recipient)
        } else {
            ledger.droppedThrough.set(recipient, reached)
        }
        isMoving = isMoving || (reached != current && reached != target)
        return reached == target
    }

    /// Corrects the tallies of queues for the jobs between two values of `droppedThrough`, with at most one search.
    /// Returns the value that it has reached; nil if the message index is not ready.
    private mutating func rechargeQueues(of recipient: ExactText, from current: UInt64, to target: UInt64) throws
        -> UInt64?
    {
        let hasJobs = (ledger.tallies[ledger.key(of: recipient)]?[.unhandled] ?? .zero) != .zero
        guard hasJobs, RecipientClaims(ledger.state.consumers).mayLimit(recipient) else { return target }
        // A lower cutoff makes jobs visible again, so they return to their queues.
        let restores = target < current
        let ids = min(current, target) + 1...max(current, target)
        let page = try read(ids, of: recipient, newestFirst: restores, limit: Self.messagesPerSearch)
        guard let (charges, checked) = page else { return nil }
        for (id, charge) in charges {
            for key in charge.queues where ledger.recount.isCounted(id, in: key) {
                ledger.add(charge, of: id, sign: restores ? .plus : .minus, to: &changes, under: key)
            }
        }
        // A search from the newest message has checked the ids down to `checked`, so the boundary lies before it.
        return restores ? checked - 1 : checked
    }

    // MARK: Reading

    /// Searches for about as many messages as the window must move over.
    private mutating func read(_ ids: ClosedRange<UInt64>, at edge: Edge, newestFirst: Bool) throws -> Page? {
        // Messages that don't count towards the limit, such as finished ones, may lie in between.
        let total = ledger.tally(of: edge.key.recipient) ?? Tally()
        let outsideLimit = total.stored.messages - edge.key.kind.amount(of: total, under: edge.rule).messages
        let needed = max(1, min(edge.distance, Self.messagesPerSearch))
        let extra = min(max(0, outsideLimit), Self.extraMessagesMax)
        return try read(ids, of: edge.key.recipient, newestFirst: newestFirst, limit: needed + extra)
    }

    /// Searches once, and pays for it from `bytesLeft`. Nil if the message index is not ready. A later update then
    /// continues.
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
