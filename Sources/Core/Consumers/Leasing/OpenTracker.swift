import TandemBroker
import TandemCollections

/// Writes every change to open messages, and keeps the `OpenIndex` and the queues in step with it. Unread messages are
/// not indexed, so the code that skips those writes its `.close` changes directly.
///
/// Each change has the same steps, which `update` shows: `unindex` forgets the messages' old state, `addToIndex`
/// records the new one unless they close, and `context.write` changes the replicated state.
///
/// It also packs older dead letters, so that they need little memory and do not hold back their queue. The index does
/// not list packed messages individually. It has one entry per consumer, for their earliest expiry. The state calls the
/// unpacked messages `detailed`.
final class OpenTracker: DispatcherPart {
    /// Stands for all packed messages of a consumer in `OpenIndex.expiries`. No message has this id.
    private static let packedID = Deadline.wholeConsumer

    /// The open messages, by what happens to them next.
    var index = OpenIndex()
    /// The leases whose workers are connected to another member.
    var forwarded = ForwardedLeases()
    /// Makes `OpenTimers` index the whole state again, which restarts the timers that began in the future.
    var needsReindexing = false

    // MARK: Opening and closing

    /// Opens the messages, or replaces those that are open.
    func update(_ messages: [OpenMessage], of name: ExactText) {
        guard !messages.isEmpty else { return }
        unindex(messages.map(\.id), of: name)
        addToIndex(messages, of: name)
        context.write(.open(name, messages))
    }

    /// Removes open messages from the state, so that the consumer never leases them again.
    func close(_ ids: [UInt64], of name: ExactText, isAck: Bool = false) {
        guard !ids.isEmpty else { return }
        unindex(ids, of: name)
        context.write(.close(name, ids, isAck: isAck))
    }

    /// Closes open messages that have expired, and counts them.
    func expire(_ ids: [UInt64], of name: ExactText) {
        let states = ids.compactMap { context.state.open[name]?[$0]?.state }
        let dead = states.count { $0 == .dead }
        // Add to the consumer's totals, and to the history that says how each job has ended.
        context.count(Departures(expired: UInt64(states.count), expiredDead: UInt64(dead)), for: name)
        context.recordExit(of: ids, from: name, as: .expired)
        close(ids, of: name)
    }

    /// Closes a retry that has expired or is beyond a limit of its retention rule. Returns whether it did.
    /// A retry is never deleted, because a deletion closes the message at once.
    func closeIfLost(_ message: Message, of name: ExactText) -> Bool {
        // Check the exact expiry, because the state has only a rounded one for a packed message.
        switch context.visibility(of: message, isDeleted: false) {
        case .visible, .deleted: return false
        case .expired: expire([message.id], of: name)
        case .beyondLimit:
            context.recordDrop(of: [message.id], from: name)
            close([message.id], of: name)
        }
        return true
    }

    /// Writes a change that closes all messages up to `last`.
    func close(through last: UInt64, of name: ExactText, by change: ConsumerChange) {
        unindex(context.state.open[name]?.detailedIDs(through: last) ?? [], of: name)
        context.write(change)
    }

    /// Closes the expired messages that this entry of `OpenIndex.expiries` stands for.
    func close(expired entry: Deadline) {
        let name = entry.consumer
        guard entry.id == Self.packedID else { return expire([entry.id], of: name) }
        // Expiry can't be undone, so nothing expires while this node's clock may be wrong and `trustedNow` is nil.
        let ids = trustedNow.flatMap { context.state.open[name]?.packed.expired(by: $0, limit: Self.stepsPerTurn) }
        expire(ids ?? [], of: name)
        indexPacked(of: name)
    }

    // MARK: Indexing

    /// Indexes messages without writing a change, and wakes their queue.
    func addToIndex(_ messages: [OpenMessage], of name: ExactText) {
        index.insert(messages, of: name, now: now)
        queues.wake(queues[name])
        let addsDeadLetter = messages.contains { $0.state == .dead }
        if addsDeadLetter, let consumer = context.state[name] { noticeDeadLetters(of: consumer) }
    }

    /// Whether the clocks were set back after the message's lease or retry delay began.
    func hasTimerFromFuture(_ message: OpenMessage) -> Bool {
        message.state != .dead && message.since > now.adding(DispatchContext.clockTolerance)
    }

    /// Forgets the current state of open messages, before they change or close. That may unblock their groups.
    func unindex(_ ids: [UInt64], of name: ExactText) {
        let queue = queues[name]
        let open = context.state.open[name]?.detailed
        let messages = ids.compactMap { open?[$0] }
        index.remove(messages, of: name)
        forwarded.remove(messages)
        if context.erasure.isRunning {
            // An erasure removes users' text from the disks, but misses what was in the state when it began. It must
            // learn which messages may leave text there, such as the long `detail` of a nack.
            let hasNackDetails = context.state.history.details.byConsumer[name] != nil
            context.erasure.recordChanges(of: messages, hasDetails: hasNackDetails)
        }
        for message in messages { queue?.lanes.unblock(message.lane.group) }
        for id in ids { queue?.cache.unload(id) }
        queues.wake(queue)
    }

    /// Remembers the member through which these leases reach their worker, so that its outage costs them no attempt.
    ///
    /// - Parameter areNew: false for an extension, which proves that the worker has the leases.
    func recordForwarded(_ leases: [Lease], of name: ExactText, through member: ForwardingMember, areNew: Bool) {
        let open = context.state.open[name]?.detailed
        // Skip a lease that a later request has ended, because nothing would remove it again.
        for lease in leases where open?[lease.id]?.stamp == lease.stamp {
            forwarded.insert(lease, through: member, needsConfirmation: areNew)
        }
    }

    // MARK: Dead letters

    func hasDeadLetters(_ name: ExactText) -> Bool {
        if index.dead[name] != nil { return true }
        guard let packed = context.state.open[name]?.packed else { return false }
        return !packed.dead.isEmpty
    }

    /// Wakes the consumer's queue if it has dead letters to pack, or to move to the recipient `deadTo`.
    func noticeDeadLetters(of consumer: Consumer) {
        let movesDeadLetters = consumer.settings.deadTo != nil
        let hasWork = movesDeadLetters ? hasDeadLetters(consumer.name) : hasTooManyUnpacked(consumer.name)
        if hasWork { _ = context.activate(consumer) }
    }

    /// Whether too many dead letters are unpacked. It allows 10% over the limit, to avoid a sort for each new one.
    private func hasTooManyUnpacked(_ name: ExactText) -> Bool {
        let unpacked = index.dead[name]?.count ?? 0
        return unpacked > context.environment.detailedDeadLetters * 11 / 10
    }

    /// Packs all but the latest dead letters, if there are too many.
    func packOldestDeadLetters(of consumer: Consumer) {
        let name = consumer.name
        guard hasTooManyUnpacked(name), let dead = index.dead[name] else { return }
        // Don't pack if the consumer has `deadTo`, because the moved copies need the failure reasons.
        guard consumer.settings.deadTo == nil else { return }
        let kept = context.environment.detailedDeadLetters
        // Pack at most `stepsPerTurn` in one turn. A dead letter's `until` is when it became dead.
        let ids = Array(dead.ids().prefix(kept + Self.stepsPerTurn))
        let candidates = ids.compactMap { context.state.open[name]?[$0] }
        let oldest = candidates.sorted { ($0.until, $0.id) < ($1.until, $1.id) }.dropLast(kept)
        pack(oldest.map(\.id).sorted(), of: name)
        indexPacked(of: name)
    }

    /// Drops the groups and reasons of these open messages from the state, and their own entries from the index.
    func pack(_ ids: [UInt64], of name: ExactText) {
        unindex(ids, of: name)
        context.write(.pack(name, ids))
    }

    /// Indexes the earliest expiry of the packed messages.
    func indexPacked(of name: ExactText) {
        if let consumer = context.state[name] { noticeDeadLetters(of: consumer) }
        guard let expiry = context.state.open[name]?.packed.firstExpiry else { return }
        index.expiries.set(Deadline(expiry, Self.packedID, name), ())
    }
}
