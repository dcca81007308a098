import Dispatch
import Synchronization
import TandemBroker
package import TandemHTTPServer
package import TandemMessageQueries

/// Delivers the messages that match a filter, each once and in order: first pages of the log, then new messages as they
/// are applied. A receiver that falls behind gets pages again, so nothing is queued for it.
package final class SubscriptionCursor: Sendable {
    package enum Event: Sendable {
        /// `isLive` is false for a page of the log.
        case messages(NewMessages, isLive: Bool)
        /// No further message up to this id matches.
        case passed(through: UInt64)
        /// Messages up to this id were deleted.
        case forgotten(through: UInt64)
        /// This node has lost its primary or can't read its log, or the filter has changed. The client should resume.
        case ended
    }

    /// The receiver's reply to an event.
    package enum Reply: Sendable {
        case proceed
        /// Stops the delivery until the receiver calls `resume()`.
        case pause
        case stop
    }

    /// Encoded messages and the memory that is reserved for them.
    package struct Encoded: Sendable {
        package let bytes: [UInt8]
        /// The memory reserved for the body. Nil only if the body is small and memory is short.
        package let reservation: MemoryReservation?
    }

    /// The four positions are ids. While the receiver holds a page of the log, they lie like this:
    ///
    /// ```text
    ///          delivered               announced     position          applied
    /// ── accepted ─┤─ the page's messages ─┤─ no match ─┤─ still to read ─┤
    /// ```
    private struct State {
        /// Every match up to here was offered to the receiver, so the next page starts after it. It moves back only in
        /// `retry`, to just before the messages that must be offered again.
        var position: UInt64
        /// Every match up to here was accepted by the receiver, so a client can resume after it.
        ///
        /// Invariant: `delivered <= position`. They differ only while the receiver has yet to accept an event.
        var delivered: UInt64
        /// The id of the last message or `passed` event that was offered. A `passed` event is due only beyond it.
        ///
        /// Invariant: `announced <= position`, except between a `retry` and the repeated offer.
        var announced: UInt64
        /// The highest id that the feed has reported as stored; 0 before its first report. It never moves back.
        ///
        /// The cursor reads pages while `position < applied`, and then becomes `live`. `position` can be greater,
        /// because a client may start beyond this node's log, and a live cursor skips what does not match.
        var applied: UInt64 = 0
        /// Set until a new stream has passed the ids that precede its request.
        var origin: StreamOrigin?
        var phase = Phase.reading
        var hasCaughtUp = false
        var subscription: MessageSubscription?
        /// The memory that was reserved for the next page after a wait.
        var granted: MemoryReservation?

        /// Advances past non-matching messages while live, so that their deletion is not reported as a gap.
        mutating func skipUnmatched() {
            guard case .live = phase, let subscription else { return }
            position = max(position, subscription.position())
            delivered = position
        }
    }

    private enum Phase {
        /// A page is being read or delivered. Can transition to: `live`, `over`.
        case reading
        /// Everything applied was delivered. Can transition to: `reading`, `over`.
        case live
        /// The final phase.
        case over
    }

    private let source: any MessageSource
    private let memory: MemoryBudget
    private let filter: MessageFilter
    private let caller: Caller
    private let watch: FilterWatch?
    private let firstPosition: UInt64
    private let pageLimit: Int
    private let state: Mutex<State>
    private let receive: @Sendable (SubscriptionCursor, Event) -> Reply

    /// The content limit of one page, which is roughly the memory that a slow client holds.
    private static let pageBytesMax = 256 << 10
    private static let retryPause = DispatchTimeInterval.milliseconds(100)
    private static let memoryWait = Duration.seconds(60)

    /// - Parameters:
    ///   - position: only messages with greater ids are delivered.
    ///   - receive: called on any thread, so it must not block. Only `.ended` can overlap with another event.
    package init(
        for read: MessageRead,
        in handler: MessageHandler,
        after position: UInt64,
        origin: StreamOrigin? = nil,
        pageLimit: Int? = nil,
        receive: @escaping @Sendable (SubscriptionCursor, Event) -> Reply
    ) {
        source = handler.source
        memory = handler.configuration.server.memory
        filter = read.selection.filter
        caller = read.caller
        watch = read.filterWatch
        firstPosition = position
        self.pageLimit = pageLimit ?? handler.configuration.listLimitMax
        self.receive = receive
        state = Mutex(State(position: position, delivered: position, announced: position, origin: origin))
    }

    package func start() {
        let subscription = source.subscribe(to: filter) { [weak self] in self?.handle($0) }
        let isOver = state.withLock { state in
            if case .over = state.phase { return true }
            state.subscription = subscription
            return false
        }
        guard !isOver else { return subscription.cancel() }
        // The feed announces only later changes.
        handle(.filterChanged)
    }

    private var isFilterOutdated: Bool { watch?.hasChanged() ?? false }

    /// Ends the delivery, from any thread. Returns the id after which a client without messages can resume.
    @discardableResult
    package func stop() -> UInt64 {
        let (subscription, delivered) = state.withLock { state in
            state.skipUnmatched()
            assert(state.delivered <= state.position, "a receiver accepts only what it was offered")
            state.phase = .over
            return (state.subscription.take(), state.delivered)
        }
        subscription?.cancel()
        // The position may have passed messages that only the new filter matches.
        return isFilterOutdated ? firstPosition : delivered
    }

    /// Encodes the first `count` messages within the memory budget, once for all receivers with the same `key`.
    ///
    /// - Returns: nil if memory is short. The receiver must then pause; the messages are offered again later.
    package func encode(_ batch: NewMessages, count: Int = .max, key: String, _ encode: () -> [UInt8]) -> Encoded? {
        batch.rendering(for: key) {
            let size = batch.messages.prefix(count).approximateBytes
            let reservation = state.withLock { $0.granted.take() } ?? memory.reserve(size, for: .streams)
            guard reservation != nil || size <= MemoryBudget.exemptBytesMax else {
                retry(from: batch.messages[0], size: size)
                return nil
            }
            let bytes = encode()
            reservation?.correct(to: bytes.count)
            return Encoded(bytes: bytes, reservation: reservation)
        }
    }

    /// Waits for memory without holding the messages, and then reads the page again.
    private func retry(from first: Message, size: Int) {
        state.withLock { $0.position = first.id - 1 }
        let pageSize = min(size, Self.pageBytesMax + first.contentBytes)
        // Give priority to subscribers that have caught up, because all of the new subscribers may be stalled.
        let isUrgent = state.withLock(\.hasCaughtUp)
        memory.reserve(pageSize, for: .streams, within: Self.memoryWait, isUrgent: isUrgent) { [weak self] in
            self?.resume(granted: $0)
        }
    }

    private func handle(_ event: FeedEvent) {
        switch event {
        case .stored(let through): readLog(through: through)
        case .messages(let messages): deliverLive(messages)
        case .passed(let through): pass(through: through)
        case .filterChanged: if isFilterOutdated { offer(.ended) }
        case .cutOff:
            pass(through: state.withLock { $0.subscription?.position() ?? 0 })
            offer(.ended)
        }
    }

    private func readLog(through index: UInt64) {
        let begins = state.withLock { state in
            let isFirst = state.applied == 0
            state.applied = max(state.applied, index)
            state.skipUnmatched()
            switch state.phase {
            case .live:
                state.phase = .reading
                return true
            // Start reading only at the first event, which shows that the subscription is in place.
            case .reading: return isFirst
            case .over: return false
            }
        }
        if begins { resume() }
    }

    private func deliverLive(_ messages: NewMessages) {
        let fresh = state.withLock { state -> NewMessages? in
            state.applied = max(state.applied, messages.through)
            guard case .live = state.phase, let fresh = messages.after(state.position) else { return nil }
            state.phase = .reading
            state.delivered = fresh.messages[0].id - 1
            state.position = max(state.position, messages.through)
            return fresh
        }
        if let fresh { offer(fresh, isLive: true) }
    }

    private func pass(through index: UInt64) {
        // Announce the position if a page of the log advanced it without telling the client.
        let isLive = state.withLock { state in
            guard case .live = state.phase, state.position <= index, state.announced < index else { return false }
            state.phase = .reading
            state.position = index
            state.announced = index
            return true
        }
        if isLive { offer(.passed(through: index)) }
    }

    private func offer(_ batch: NewMessages, isLive: Bool) {
        if let last = batch.messages.last { state.withLock { $0.announced = last.id } }
        offer(.messages(caller.view(of: batch), isLive: isLive))
    }

    private func offer(_ event: Event) {
        switch receive(self, isFilterOutdated ? .ended : event) {
        case .proceed: resume()
        case .pause: break
        case .stop: stop()
        }
    }

    /// Reads the next page, or waits for new messages if there is none.
    func resume(granted: MemoryReservation? = nil) {
        let next = state.withLock { state -> ClosedRange<UInt64>? in
            guard case .reading = state.phase else { return nil }
            state.delivered = state.position
            state.granted = granted
            if let origin = state.origin, state.position >= origin.through { state.origin = nil }
            if state.position < state.applied { return state.position + 1...state.applied }
            state.phase = .live
            state.hasCaughtUp = true
            return nil
        }
        guard let next else { return }
        var query = MessageQuery(
            filter,
            after: next.lowerBound - 1,
            through: next.upperBound,
            limit: pageLimit,
            bytesMax: Self.pageBytesMax
        )
        query.isForFollower = true
        query.endsBeforeGap = true
        query.excess = .reportedAsGap
        query.readerPrefix = caller.prefix
        query.readsEverything = caller.mayRead(to: nil, from: nil)
        query.origin = state.withLock { $0.origin }
        source.page(query) { [self] in deliver($0) }
    }

    private func deliver(_ result: Result<QueryResult, ReadFailure>) {
        guard !isFilterOutdated else { return offer(.ended) }
        switch result {
        case .success(let page):
            state.withLock { $0.position = max($0.position, page.scannedThrough) }
            if let index = page.forgottenThrough, case .stop = receive(self, .forgotten(through: index)) {
                stop()
            } else if page.messages.isEmpty {
                resume()
            } else {
                offer(NewMessages(page.messages, through: page.scannedThrough), isLive: false)
            }
        case .failure(.overloaded), .failure(.indexing):
            DispatchQueue.global().asyncAfter(deadline: .now() + Self.retryPause) { [self] in resume() }
        case .failure(.repairing), .failure(.catchingUp), .failure(.expired), .failure(.unavailable),
            .failure(.storage), .failure(.beyondLimit):
            offer(.ended)
        }
    }
}
