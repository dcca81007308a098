import TandemBroker
import TandemCollections

/// Acts on the *open* messages, which are leased, waiting for a retry or dead, when their time comes. It closes those
/// that have expired, ends leases that have run out, and makes retries ready after their delay.
///
/// The times come from the tracker's `OpenIndex`, which a new primary must fill first (`OpenTimers+Indexing.swift`).
///
/// Safety does not depend on this node's clock. A stamp identifies each lease, and messages expire only by the
/// trusted time.
struct OpenTimers {
    /// Nil once the indexes of `tracker` and `scheduler` cover the whole state.
    var indexing: IndexingCursor? = IndexingCursor()
    let context: DispatchContext
    let tracker: OpenTracker
    /// Decides what becomes of a message whose lease has run out.
    let attempts: Attempts
    /// Sends scheduled messages. It is not the scheduler of lanes.
    let scheduler: Scheduler
    /// Returns the leases whose worker still waits for a reply. They do not run out.
    var findUnsentReplies: () -> Set<Lease> = { [] }

    /// Keeps a short lease from writing many records while its reply waits.
    private static let prolongationMin = Duration.seconds(1)

    var now: Timestamp { context.now }
    var hasWork: Bool { indexing != nil || tracker.needsReindexing }

    var timeUntilDue: Duration? {
        let untilExpiry = tracker.index.expiries.timeUntilFirst(from: context.trustedNow)
        return lesser(untilExpiry, tracker.index.deadlines.timeUntilFirst(from: now))
    }

    /// Handles the expiries that are due in this turn, and then the ends of leases and retry delays.
    func advance() {
        lazy var unsentReplies = findUnsentReplies()
        for _ in 0..<DispatcherPart.stepsPerTurn {
            guard !context.batch.isFull else { return }
            if let expiry = tracker.index.expiries.popFirst(through: context.trustedNow) {
                tracker.close(expired: expiry)
                continue
            }
            guard let deadline = tracker.index.deadlines.popFirst(through: now) else { return }
            let name = deadline.consumer
            guard let message = context.state.open[name]?[deadline.id] else { continue }
            guard message.state == .leased, let consumer = context.state[name] else {
                // The retry's delay is over, so the index now lists it as ready.
                tracker.addToIndex([message], of: name)
                continue
            }
            if unsentReplies.contains(Lease(id: message.id, stamp: message.stamp)) {
                prolong(message, of: consumer)
            } else {
                handleEndOfLease(message, of: consumer)
            }
        }
    }

    /// Makes the message a retry or a dead letter, or closes it if it has expired meanwhile.
    private func handleEndOfLease(_ message: OpenMessage, of consumer: Consumer) {
        // The timeout costs no attempt if the member that forwards the worker's requests has failed.
        let wasCutOff = tracker.forwarded.wasCutOff(message)
        guard let next = attempts.timedOut(message, of: consumer, wasCutOff: wasCutOff) else {
            return tracker.expire([message.id], of: consumer.name)
        }
        tracker.update([next], of: consumer.name)
    }

    /// Keeps a lease running while its worker waits for the reply.
    private func prolong(_ message: OpenMessage, of consumer: Consumer) {
        // Run the lease for its previous length again.
        let time = max(message.until.duration(since: message.since), Self.prolongationMin)
        tracker.update([message.entering(.leased, at: now, until: now.adding(time))], of: consumer.name)
    }
}
