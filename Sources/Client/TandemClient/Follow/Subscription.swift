import Messaging

#if ServiceLifecycle
    import ServiceLifecycle
#endif

/// Turns the items of a feed into the events of a subscription, as the caller asks for them.
actor Subscription {
    typealias Event = TandemClient.SubscriptionEvent

    private enum State { case new, online, offline }

    /// A reconnection that takes less time, as for a new token or to another node, is not an outage.
    private static let reconnectGrace = Duration.seconds(2)

    private let client: TandemClient
    private let filter: ReadFilter
    private let start: TandemClient.SubscriptionStart
    private let interruptions: SubscriptionFeed.Interruptions
    private let feed: SubscriptionFeed
    private var fetched: ArraySlice<SubscriptionFeed.Item> = []
    /// What the caller was last told.
    private var state = State.new
    private var isConnected = false
    /// When the current attempts to connect become an outage.
    private var graceEnd: ContinuousClock.Instant?
    /// The error of the last of those attempts.
    private var lastError: TandemError?
    private var step: BackgroundStep?
    private var clusterTime = ClusterTimeEstimate()
    /// A node has confirmed that the undelivered messages up to this id have expired.
    private var expiredThrough: UInt64 = 0

    init(
        client: TandemClient,
        filter: ReadFilter,
        start: TandemClient.SubscriptionStart,
        interruptions: SubscriptionFeed.Interruptions
    ) {
        self.client = client
        self.filter = filter
        self.start = start
        self.interruptions = interruptions
        feed = SubscriptionFeed(client: client, filter: filter, start: start, interruptions: interruptions)
    }

    /// The next event; nil if the task is cancelled, or its `ServiceGroup` shuts down. Calls must not overlap.
    func next() async throws -> Event? {
        do {
            while !isShuttingDown {
                guard let item = fetched.first else {
                    if let change = try await fetchUntilShutdown() { return change }
                    continue
                }
                let event = try await event(for: item)
                fetched = fetched.dropFirst()
                if let event { return event }
            }
            return nil
        } catch let error as TandemError where error.code == .cancelled {
            return nil
        } catch is CancellationError {
            return nil
        }
    }

    private func event(for item: SubscriptionFeed.Item) async throws -> Event? {
        switch item {
        case .connected:
            isConnected = true
            graceEnd = nil
            // Reset this, because a forced promotion ends all streams and can reuse ids.
            expiredThrough = 0
            defer { state = .online }
            return state == .online ? nil : .online
        case .disconnected(let error):
            isConnected = false
            lastError = error
            return nil
        case .message(let message):
            if case .since(let time) = start, time.excludes(message) { return nil }
            return try await hasExpired(message) ? nil : .message(message)
        case .gap(let id):
            // Throw without consuming the gap, so that a further call can't skip it.
            if interruptions == .fatal { throw TandemError(rejecting: ProblemDetails(firstKept: id &+ 1)) }
            return .gap(through: id)
        case .ended(let error): throw error
        }
    }

    /// Whether a message expired while it was buffered. A node confirms the expiry, so that a wrong local clock can't
    /// drop a live message.
    private func hasExpired(_ message: Message) async throws -> Bool {
        guard let expires = message.expires else { return false }
        guard message.id > expiredThrough else { return true }
        guard clusterTime.hasReached(expires) else { return false }
        let live = try? await client.messages(
            matching: filter,
            after: message.id - 1,
            limit: 1,
            consistency: .stale
        )
        try Task.checkCancellation()
        // If the check fails (an outage, or a 410), deliver the message. Throwing would lose the buffer.
        if let live { expiredThrough = live.start }
        guard message.id > expiredThrough else { return true }
        clusterTime.rewind(before: expires)
        return false
    }

    #if ServiceLifecycle
        private var isShuttingDown: Bool { Task.isShuttingDownGracefully }

        private func fetchUntilShutdown() async throws -> Event? {
            try await cancelWhenGracefulShutdown { try await self.fetch() }
        }
    #else
        private var isShuttingDown: Bool { false }

        private func fetchUntilShutdown() async throws -> Event? { try await fetch() }
    #endif

    /// Fetches the next items, or returns `offline` if connecting takes too long.
    private func fetch() async throws -> Event? {
        let mayGoOffline = interruptions == .reported && !isConnected && state != .offline
        if mayGoOffline, step == nil {
            let due = graceEnd ?? .now + Self.reconnectGrace
            graceEnd = due
            step = BackgroundStep(of: feed, due: due)
        }
        switch try await step?.next() {
        case nil: store(await feed.advance())
        case .finished(let items):
            step = nil
            store(items)
        case .retrying(let error): lastError = error
        case .overdue:
            state = .offline
            let nodes = client.nodes.listed.joined(separator: " or ")
            return .offline(lastError ?? TandemError(.unavailable, "no stream from \(nodes); still trying"))
        }
        return nil
    }

    private func store(_ items: [SubscriptionFeed.Item]) {
        fetched = items[...]
        for case .message(let newest) in items.reversed() { return clusterTime.advance(to: newest.timestamp) }
    }
}
