package import Logging
import Synchronization
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemNodeRuntime
package import TandemQueueAPI
import TandemReplica
package import TandemSharedAPI

/// The worker of all push consumers, while this node is the primary. This file leases messages, and
/// `Pusher+Delivery.swift` posts them and stores the results.
///
/// The pusher needs no recovery: the next primary releases any remaining leases without counting an attempt.
package actor Pusher: PushWorker {
    /// The state of a consumer that this node pushes for.
    struct Subscription {
        let url: String
        var flow: PushFlow = PushFlow()
        /// The requests of the last second, if the consumer has `push.rate`.
        var recent = RateWindow<ContinuousClock.Instant>()
        /// The size of the last request, which predicts how many messages fit into the budget.
        var requestBytes: Int = PushBudget.overheadBytes
        var holdLoggedAt: ContinuousClock.Instant?

        /// How many more requests may start.
        func capacity(for consumer: Consumer) -> Int {
            let now = ContinuousClock.now
            let allowance = consumer.settings.push?.rate.map { $0 - recent.count(at: now) }
            return min(flow.capacity(at: now), allowance ?? .max)
        }
    }

    /// A waiting lease request. It needs a deadline, because the replica never completes a request whose outcome is
    /// unknown.
    private struct Poll {
        let call: UInt64
        let deadline: ContinuousClock.Instant
    }

    /// Added to each lease, so that a slow commit does not shorten the receiver's time and a late result still counts.
    static let leaseMargin: Duration = .seconds(30)
    private static let pollWait: Duration = .seconds(10)
    private static let checkInterval: Duration = .milliseconds(100)

    let configuration: APIConfiguration
    let replica: any QueueReplica
    let activity: ConsumerActivity
    let logger: Logger
    let clients: PushClients
    private let lifecycle: Lifecycle
    /// A copy for `/metrics`, which can't wait for the actor.
    private nonisolated let holds: Mutex<[ExactText: PushResult.Kind]> = Mutex([:])

    var subscriptions: [ExactText: Subscription] = [:]
    var budget: PushBudget
    var unstored: [UInt64: UnstoredResult] = [:]
    var lastResultNumber: UInt64 = 0
    private var polls: [ExactText: Poll] = [:]
    private var suspensionEnds: [ContinuousClock.Instant] = []

    /// Nil if the node may push to no origin.
    package init?(
        _ configuration: APIConfiguration,
        replica: any QueueReplica,
        activity: ConsumerActivity,
        lifecycle: Lifecycle,
        logger: Logger
    ) {
        guard !configuration.pushOrigins.isEmpty else { return nil }
        self.configuration = configuration
        self.replica = replica
        self.activity = activity
        self.lifecycle = lifecycle
        self.logger = logger
        clients = PushClients(authoritiesFile: configuration.pushAuthoritiesFile)
        budget = PushBudget(bytesMax: configuration.server.memory.limit / 4)
    }

    package nonisolated func start() {
        Task {
            while !lifecycle.isStopping {
                await check()
                try? await Task.sleep(for: Self.checkInterval)
            }
        }
    }

    package nonisolated func stop() { clients.close() }

    package nonisolated func add(to metrics: inout MetricsText) {
        metrics.begin("push_held", .gauge, "Push consumers that this node holds, and why; always 1.")
        for (name, cause) in holds.withLock({ $0 }).sorted(by: { $0.key < $1.key }) {
            metrics.add("push_held", ["consumer": name.text, "cause": cause.rawValue], 1)
        }
    }

    // MARK: Planned changes of the primary

    package func suspend(for duration: Duration, waitingAtMost limit: Duration) async -> @Sendable () async -> Void {
        let deadline = ContinuousClock.now + limit
        let end = ContinuousClock.now + duration
        suspensionEnds.append(end)
        for poll in polls.values { replica.cancelLease(poll.call) }
        while !isIdle, isPrimary, ContinuousClock.now < deadline, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(5))
        }
        return { await self.cancelSuspension(endingAt: end) }
    }

    private func cancelSuspension(endingAt end: ContinuousClock.Instant) {
        if let index = suspensionEnds.firstIndex(of: end) { suspensionEnds.remove(at: index) }
    }

    private var isIdle: Bool { polls.isEmpty && budget.isUnused && unstored.isEmpty }

    var isPrimary: Bool { !lifecycle.isStopping && replica.status.role == .leader }

    var maySend: Bool { suspensionEnds.isEmpty && isPrimary }

    // MARK: Leasing

    /// Follows changes of the consumers and of the primary, and handles deadlines.
    private func check() {
        let now = ContinuousClock.now
        suspensionEnds.removeAll { $0 <= now }
        let pushing = isPrimary ? replica.recentConsumers.pushing : []
        activity.pushes.forget(allExcept: Set(pushing.map(\.name)).contains)
        let consumers = pushing.filter { origin(of: $0) != nil }
        let names = Set(consumers.map(\.name))
        subscriptions = subscriptions.filter { names.contains($0.key) }
        for name in budget.waiting where !names.contains(name) { budget.dequeue(name) }
        for (name, poll) in polls where !names.contains(name) || poll.deadline <= now {
            replica.cancelLease(poll.call)
            polls[name] = nil
        }
        retryUnstored(at: now)
        for consumer in consumers { poll(consumer) }
        let causes = subscriptions.compactMapValues { $0.flow.hold?.cause.kind }
        holds.withLock { $0 = causes }
    }

    /// Nil if this node must not push for the consumer.
    func origin(of consumer: Consumer) -> PushOrigin? {
        guard !consumer.settings.paused, let url = consumer.settings.push?.url, let origin = PushOrigin(ofURL: url)
        else { return nil }
        return configuration.pushOrigins.contains(origin) ? origin : nil
    }

    /// The consumer's state, which starts over when its URL changes.
    func subscription(of consumer: Consumer) -> Subscription {
        let url = consumer.settings.push?.url ?? ""
        if let existing = subscriptions[consumer.name], existing.url == url { return existing }
        let subscription = Subscription(url: url)
        subscriptions[consumer.name] = subscription
        return subscription
    }

    /// Leases more messages for this consumer, and for the next one that waits for the budget.
    func pollAgain(_ name: ExactText) {
        let snapshot = replica.recentConsumers
        for name in Array(budget.waiting.prefix(1)) + [name] {
            if let consumer = snapshot[name], origin(of: consumer) != nil { poll(consumer) }
        }
    }

    func cancelPoll(of name: ExactText) {
        if let poll = polls[name] { replica.cancelLease(poll.call) }
    }

    private func poll(_ consumer: Consumer) {
        poll(consumer) { perform($0.operation, on: consumer.name, completion: $0.completion) }
    }

    /// Starts a lease request, if the consumer has none and may send more.
    ///
    /// - Parameter submit: passes the request to the replica, and returns its identifier.
    /// - Returns: whether `submit` was called.
    @discardableResult
    func poll(_ consumer: Consumer, submit: (NextLease) -> UInt64) -> Bool {
        let name = consumer.name
        let subscription = subscription(of: consumer)
        guard polls[name] == nil, maySend else { return false }
        let capacity = subscription.capacity(for: consumer)
        guard capacity > 0 else {
            budget.dequeue(name)
            return false
        }
        let allowance = budget.allowance(for: name, size: subscription.requestBytes)
        guard allowance > 0 else {
            budget.enqueue(name)
            return false
        }
        // Don't long-poll while queued for the budget, which would block the consumers behind this one.
        let wait = budget.waiting.contains(name) ? .zero : Self.pollWait
        let deadline = ContinuousClock.now + wait + configuration.requestTimeout
        let duration = min(consumer.settings.lease + Self.leaseMargin, ConsumerLimits.leaseMax)
        let operation = ConsumerOperation.lease(max: min(capacity, allowance), duration: duration, wait: wait)
        let request = NextLease(operation) { [self] outcome in
            // Get the settings again, because they may have changed during the wait.
            replica.consumers { [self] snapshot in
                let consumer = snapshot?[name]
                Task { await finishPoll(of: name, due: deadline, outcome, consumer) }
            }
        }
        polls[name] = Poll(call: submit(request), deadline: deadline)
        return true
    }

    private func finishPoll(
        of name: ExactText,
        due deadline: ContinuousClock.Instant,
        _ outcome: ConsumerOutcome,
        _ consumer: Consumer?
    ) {
        if polls[name]?.deadline == deadline { polls[name] = nil }
        guard case .success(.leased(let deliveries), _) = outcome, !deliveries.isEmpty, let consumer else {
            subscriptions[name]?.requestBytes = PushBudget.overheadBytes
            return budget.dequeue(name)
        }
        post(deliveries, for: consumer)
        budget.dequeue(name)
        pollAgain(name)
    }

    @discardableResult
    func perform(
        _ operation: ConsumerOperation,
        on name: ExactText,
        next: NextLease? = nil,
        completion: @escaping @Sendable (ConsumerOutcome) -> Void
    ) -> UInt64 {
        func counting(
            _ operation: ConsumerOperation,
            _ completion: @escaping @Sendable (ConsumerOutcome) -> Void
        ) -> @Sendable (ConsumerOutcome) -> Void {
            { [activity, replica] outcome in
                activity.record(.consumer(name, operation), outcome, holder: nil, at: replica.time)
                completion(outcome)
            }
        }
        return replica.perform(
            .consumer(name, operation),
            key: nil,
            copies: configuration.copiesMin,
            hold: .zero,
            next: next.map { NextLease($0.operation, completion: counting($0.operation, $0.completion)) },
            completion: counting(operation, completion)
        )
    }
}
