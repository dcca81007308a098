import DequeModule
import TandemBroker
import TandemCollections

/// Closes the messages that leave the log by retention, compaction or deletion. Once a carry is proposed, the
/// dispatcher leases none of the messages that the carry omits.
final class Removals: DispatcherPart {
    /// Retention has removed the messages up to this id, so none of them is open any more.
    private var forgotten: UInt64 = 0
    /// The carries that a read in progress may not have seen, oldest first, each with its log index.
    private var carries: Deque<(index: UInt64, removal: Removal)> = []

    private let tracker: OpenTracker

    init(_ tracker: OpenTracker) {
        self.tracker = tracker
        super.init(tracker.context)
    }

    override var hasWork: Bool { forgotten < context.log.emptyThrough }

    /// Closes messages that retention has removed, in case a record that was in flight at the time reopened them.
    override func advance() {
        guard hasWork else { return }
        let removed = context.log.emptyThrough
        for name in context.state.consumers(withOpenThrough: removed) {
            while let open = context.state.open[name], (open.firstID ?? .max) <= removed {
                guard !context.batch.isFull else { return }
                let ids = open.ids(limit: Self.stepsPerTurn).filter { $0 <= removed }
                // The applied state has recorded the same with the directive.
                context.state.recordRemoval(of: ids, from: name, at: .latest)
                tracker.close(ids, of: name)
            }
            if let consumer = context.state[name] { context.write(.advance(name, to: consumer.after, gap: true)) }
        }
        forgotten = removed
        context.state.forget(through: removed)
    }

    func remove(_ removal: Removal, at index: UInt64) {
        for (name, ids) in context.state.openIDs(in: removal) { tracker.unindex(ids, of: name) }
        if context.erasure.leavesText(of: removal) { context.requestErasure() }
        queues.evict(removal)
        // The carry counts its lost messages, so their queues must not.
        for (name, _) in removal.departures {
            _ = queues[name]?.lanes.takeLosses(through: removal.ids.upperBound, where: removal.contains)
        }
        context.state.remove(removal)
        carries.append((index, removal))
    }

    func readsHaveSeen(_ index: UInt64) {
        while let first = carries.first, first.index <= index { carries.removeFirst() }
    }

    private func isBeingRemoved(_ id: UInt64) -> Bool { carries.contains { $0.removal.contains(id) } }

    /// The messages from a read, without those that a carry has removed since.
    func survivors(of messages: [Message]) -> [Message] {
        carries.isEmpty ? messages : messages.filter { !isBeingRemoved($0.id) }
    }

    /// Whether a carry after `index` may have omitted the message. If so, the state no longer records its deletion.
    func wasCarried(_ id: UInt64, after index: UInt64) -> Bool {
        let contents = context.log.contents
        guard id <= contents.floor, let last = contents.compaction.lastCarry else { return false }
        return (contents.directory.block(containing: id)?.index ?? last.index) > index
    }

    func isStored(_ id: UInt64) -> Bool {
        context.log.contents.mayHold(id) && !context.state.deleted.contains(id) && !isBeingRemoved(id)
    }

    /// Decides a client's request to delete a message.
    func deleteMessage(_ id: UInt64, _ envelope: Envelope?, readAt: UInt64) throws(ConsumerError) {
        guard id <= context.lastIndex else { throw .noSuchMessage }
        guard isStored(id) else { return }
        // If the carry has omitted the message, its consumers have counted it already.
        guard !wasCarried(id, after: readAt) else { throw .outdatedRead }
        try context.environment.deletions.requireSpace(in: context.state)
        delete(id, envelope)
    }

    func deleteMessages(_ messages: [MessageDeletion], readAt: UInt64) throws(ConsumerError) -> ConsumerResult {
        guard messages.allSatisfy({ $0.id <= context.lastIndex }) else { throw .noSuchMessage }
        guard !messages.contains(where: { isStored($0.id) && wasCarried($0.id, after: readAt) }) else {
            throw .outdatedRead
        }
        try context.environment.deletions.requireSpace(in: context.state)
        var count = 0
        var leasedUntil: Timestamp?
        for message in messages {
            guard count == 0 || !context.batch.isFull else { break }
            guard message.expires == nil || context.hasExpired(message.expires) else { break }
            if isStored(message.id) {
                let end = delete(message.id, message.envelope, hasExpired: message.expires != nil)
                if let end { leasedUntil = max(leasedUntil ?? end, end) }
            }
            count += 1
        }
        if count == messages.count { context.requestErasure() }
        let index = context.lastIndex + (context.batch.byteCount > 0 ? 1 : 0)
        return .deleted(count, index: index, leasedUntil: leasedUntil)
    }

    /// Returns when the last of the message's leases would have ended; nil if no worker has leased it.
    @discardableResult
    func delete(_ id: UInt64, _ envelope: Envelope?, hasExpired: Bool = false) -> Timestamp? {
        let withOpen = context.state.consumers(withOpen: id)
        let leases = withOpen.compactMap { context.state.open[$0]?[id] }.filter { $0.state == .leased }
        let awaiting = envelope.map { MessageClaims(context.state).watchedAwaiting(id, $0) }
        for name in awaiting ?? withOpen {
            let isDead = context.state.open[name]?[id]?.state == .dead
            let expired = Departures(expired: 1, expiredDead: isDead ? 1 : 0)
            context.count(hasExpired ? expired : Departures(deleted: 1), for: name)
            _ = queues[name]?.lanes.takeLosses(through: id) { $0 == id }
        }
        for name in Set(withOpen + (awaiting ?? [])).sorted() {
            context.recordExit(of: [id], from: name, as: hasExpired ? .expired : .deleted)
        }
        if hasExpired, let source = context.state.history.copies.byID[id]?.source, context[source] != nil {
            context.countMoves(Departures(movedLost: 1), for: source)
        }
        context.write(.deleteMessage(id))
        for name in withOpen { tracker.close([id], of: name) }
        return leases.map(\.until).max()
    }
}
