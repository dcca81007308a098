import DequeModule
import TandemBroker
import TandemCollections

/// What the parts of a `ConsumerDispatcher` share: the pending state, the batch being built, and the time and the log
/// as of this turn.
final class DispatchContext {
    /// If the time goes back by more than this, the clock is considered to have been set.
    static let clockTolerance = Duration.seconds(1)

    let environment: ConsumerDispatcher.Environment
    /// The applied state, with the changes of all proposed batches and of `batch`.
    var state: ConsumerState
    var batch = PendingBatch()
    /// The reads that the owner has yet to start.
    var reads: Deque<CandidateRead> = []
    let queues = DeliveryQueues()

    /// The time for leases and retries. An error in it is harmless: a message is only delivered earlier or later.
    var now = Timestamp(millisecondsSinceEpoch: 0)
    /// The time for expiry and schedules, whose effects can't be undone. Nil while the clocks are being compared.
    var trustedNow: Timestamp?
    /// The later time if two clocks disagree; otherwise `now`.
    var latestNow = Timestamp(millisecondsSinceEpoch: 0)
    var log = LogExtent()
    /// The last entry of the log, including uncommitted ones.
    var lastIndex: UInt64 = 0
    var erasure = ErasureWatch()
    var limits: (any LeaseLimits)?
    /// The dropped jobs that the owner has yet to report.
    var dropped: [ExactText: Int] = [:]

    init(_ state: ConsumerState, environment: ConsumerDispatcher.Environment) {
        self.state = state
        self.environment = environment
    }

    /// Adds a change to the batch, and applies it to the state.
    ///
    /// Open messages must change through `OpenTracker`, and schedules through `Scheduler`, because both keep an index.
    func write(_ change: ConsumerChange) {
        state.apply(change, at: 0)
        batch.add(change)
    }

    /// Adds to the totals of a watched consumer.
    func count(_ departures: Departures, for name: ExactText, becomesWatched: Bool = false) {
        guard !departures.isEmpty, becomesWatched || self[name]?.isWatched == true else { return }
        write(.count(name, departures.occurring(at: now)))
        if departures.dropped > 0 { dropped[name, default: 0] += Int(departures.dropped) }
    }

    /// Counts jobs that the batch closes because they are beyond a limit, and gives their consumer a gap.
    func recordDrop(of ids: [UInt64], from name: ExactText) {
        guard !ids.isEmpty, let consumer = self[name] else { return }
        let replays = state.hiddenReplays
        let lost = ids.filter { !replays.contains($0, of: name) }
        recordExit(of: ids.filter { replays.contains($0, of: name) }, from: name, as: .unknown)
        recordExit(of: lost, from: name, as: .beyondLimit)
        count(Departures(dropped: UInt64(lost.count)), for: name)
        write(.advance(name, to: consumer.after, gap: true))
    }

    /// The id that the batch's next message will get.
    var nextMessageID: UInt64 { lastIndex + 1 + UInt64(batch.messageCount) }

    /// Writes a change of the history.
    func remember(_ change: HistoryChange) { write(.history(change)) }

    /// Starts to record the outcomes of a consumer's messages, if there is space.
    func beginHistory(of name: ExactText) {
        guard state.history.exits.lists[name] == nil else { return }
        guard state.monitored[name] != nil || state.history.exits.acceptsAnyConsumer else { return }
        guard state.hasSpaceForHistory, let consumer = self[name] else { return }
        remember(.begin(name, unknownThrough: state.lastPassed(by: consumer), lastIndex: lastIndex))
    }

    /// Every message that leaves without an ack and stays readable must be reported here. Otherwise it appears as
    /// acknowledged. Seeks and moves to `deadTo` are recorded by their own changes.
    func recordExit(of ids: [UInt64], from name: ExactText, as outcome: JobOutcome) {
        guard !ids.isEmpty else { return }
        beginHistory(of: name)
        if state.history.exits.lists[name] != nil { remember(.exit(name, ids, outcome)) }
    }

    /// Adds to the totals of moves, which don't require `keep`.
    func countMoves(_ departures: Departures, for name: ExactText) {
        if !departures.isEmpty { write(.count(name, departures.occurring(at: now))) }
    }

    /// Makes the cleaner begin an erasure that covers this batch.
    func requestErasure() {
        guard erasure.isEnabled, !batch.requestsErasure else { return }
        batch.requestsErasure = true
        write(.requestErasure)
    }

    func activate(_ consumer: Consumer) -> DeliveryQueue {
        queues.activate(consumer, cursors: state.lanes[consumer.name], lastMessage: log.lastMessage)
    }

    /// Whether the consumer certainly has no unread or open message up to this id.
    func hasHandled(_ consumer: Consumer, through end: UInt64) -> Bool {
        // No position advances beyond the last message.
        let lastMessage = end <= log.applied ? min(end, log.lastMessage) : end
        return lastMessage <= state.retentionHold(of: consumer.name)
    }

    func hasExpired(_ expires: Timestamp?) -> Bool {
        guard let expires, let trustedNow else { return false }
        return expires <= trustedNow
    }

    func isBeyondLimit(_ message: Message) -> Bool { limits?.excludes(message, at: trustedNow) { state } ?? false }

    /// Whether the message may have expired, but no trusted time is known. It is then neither leased nor dropped.
    func isExpiryInDoubt(_ message: Message) -> Bool { trustedNow == nil && message.hasExpired(at: now) }

    /// Whether the disks have space for the batch and this many more bytes.
    func hasSpace(for bytes: Int, usingReserve: Bool = false) -> Bool {
        environment.hasSpace(batch.byteCount + bytes, usingReserve)
    }

    func requireStateSpace(_ bytes: Int = 0) throws(ConsumerError) {
        guard state.encodedSize + batch.byteCount + bytes < ConsumerLimits.stateBytesMax else { throw .stateFull }
    }

    // MARK: Lookups for each job

    subscript(name: ExactText) -> Consumer? { Self.inPlace(&state) { $0[name] } }

    func withCounts(_ consumer: Consumer) -> Consumer { Self.inPlace(&state) { $0.withCounts(consumer) } }

    func frontier(of consumer: Consumer) -> UInt64 { Self.inPlace(&state) { $0.frontier(of: consumer) } }

    func unreadAfter(_ consumer: Consumer) -> UInt64 { Self.inPlace(&state) { $0.unreadAfter(consumer) } }

    /// Calling a method on `state` directly makes the compiler copy all of its tables, which costs 3% of a job.
    @inline(never)
    private static func inPlace<Value>(_ state: inout ConsumerState, _ read: (borrowing ConsumerState) -> Value)
        -> Value
    {
        read(state)
    }
}
