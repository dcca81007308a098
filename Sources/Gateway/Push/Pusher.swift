import Consumers
import Dispatch
import HTTPClient
import HTTPServer
import HTTPTypes
import Logging
import Messaging
import Node
import Replica
import Synchronization

/// The worker of all push consumers, while this node is the primary. It leases, posts, and then acks or nacks.
///
/// It needs no recovery: if any step is lost, the lease runs out and the message is delivered again.
final class Pusher: Sendable {
    private struct State {
        /// The lease request of each consumer. The replica never completes one whose outcome is unknown.
        var polls: [ExactText: (call: UInt64, deadline: ContinuousClock.Instant)] = [:]
        var inFlight: [ExactText: (requests: Int, bytes: Int)] = [:]
        var bytes = 0
    }

    private static let requestsPerConsumerMax = 64
    /// Keeps one slow receiver from using the memory of all.
    private static let bytesPerConsumerMax = 1 << 20
    private static let pollWait = Duration.seconds(10)

    private let configuration: GatewayConfiguration
    private let replica: any ReplicaService
    private let activity: ConsumerActivity
    private let lifecycle: Lifecycle
    private let logger: Logger
    /// Separate from the other clients, so that a receiver never sees the node's certificate.
    private let client = HTTPClient(
        name: "push",
        connectionsPerHostMax: 256,
        keptConnectionsMax: 256,
        pendingMax: 1 << 16
    )
    private let queue = DispatchQueue(label: "tandem.push")
    private let state = Mutex(State())

    init(
        _ configuration: GatewayConfiguration,
        replica: any ReplicaService,
        activity: ConsumerActivity,
        lifecycle: Lifecycle,
        logger: Logger
    ) {
        (self.configuration, self.replica, self.activity) = (configuration, replica, activity)
        (self.lifecycle, self.logger) = (lifecycle, logger)
    }

    /// Checks for changed consumers and leadership periodically, until the node stops.
    func start() {
        queue.asyncAfter(deadline: .now() + .milliseconds(100)) { [self] in
            let active = Set(
                canLease ? replica.recentConsumers.monitored.filter { target(of: $0) != nil }.map(\.name) : []
            )
            let obsolete = state.withLock { $0.polls.filter { !active.contains($0.key) || $0.value.deadline < .now } }
            for (name, poll) in obsolete {
                state.withLock { $0.polls[name] = nil }
                replica.cancelLease(poll.call)
            }
            for name in active { poll(name) }
            if !lifecycle.isStopping { start() }
        }
    }

    func stop() { client.close() }

    private var canLease: Bool {
        !lifecycle.isStopping && replica.status.role == .leader
            && state.withLock(\.bytes) < configuration.server.memory.limit / 4
    }

    private func target(of consumer: Consumer?) -> ConsumerSettings.Push? {
        guard let settings = consumer?.settings, !settings.paused, let push = settings.push,
            let origin = PushOrigin(ofURL: push.url)
        else { return nil }
        return configuration.pushOrigins.contains(origin) ? push : nil
    }

    private func poll(_ name: ExactText) {
        let count = state.withLock { state in
            let (requests, bytes) = state.inFlight[name] ?? (0, 0)
            return state.polls[name] == nil && bytes < Self.bytesPerConsumerMax
                ? Self.requestsPerConsumerMax - requests : 0
        }
        guard count > 0, canLease, target(of: replica.recentConsumers[name]) != nil else { return }
        let deadline = ContinuousClock.now + Self.pollWait + configuration.requestTimeout
        let call = perform(.lease(max: count, wait: Self.pollWait), on: name) { [self] result in
            // The settings may have changed during the wait.
            replica.consumers { [self] snapshot in
                let consumer = snapshot?[name]
                queue.async { [self] in
                    state.withLock { if $0.polls[name]?.deadline == deadline { $0.polls[name] = nil } }
                    guard case .leased(let deliveries) = result, !deliveries.isEmpty, let consumer else { return }
                    for delivery in deliveries { post(delivery, for: consumer) }
                    poll(name)
                }
            }
        }
        state.withLock { $0.polls[name] = (call, deadline) }
    }

    private func post(_ delivery: LeasedMessage, for consumer: Consumer) {
        let (name, lease, now) = (consumer.name, delivery.lease, replica.time)
        guard delivery.until > now, consumer.created <= lease.stamp else { return }
        guard let target = target(of: consumer) else {
            perform(.nack([lease], delay: .zero, reason: "the push was turned off"), on: name)
            return
        }
        var body: [UInt8] = []
        body.append(json: delivery.message, embeddingJSON: true)
        let keys = target.secrets.compactMap(Webhook.key)
        var headers = Webhook.headers(
            id: "\(delivery.message.hlc)_\(consumer.created)",
            at: now,
            body: body,
            keys: keys
        )
        headers[.userAgent] = "tandem/\(configuration.version)"
        // The rest of the lease is for storing the result.
        let timeout = Duration.milliseconds(delivery.until.millisecondsSinceEpoch - now.millisecondsSinceEpoch) * 0.9
        let request = HTTPClientRequest(
            method: .post,
            url: target.url,
            headers: headers,
            body: body,
            timeout: timeout,
            responseBytesMax: 1 << 20,
            isRepeatable: true
        )
        let size = body.count + 4096
        count(1, ofSize: size, for: name)
        client.send(request) { [self] result in
            count(-1, ofSize: size, for: name)
            settle(lease, of: name, url: target.url, after: result)
            queue.async { self.poll(name) }
        }
    }

    private func count(_ change: Int, ofSize size: Int, for name: ExactText) {
        state.withLock { state in
            let (requests, bytes) = state.inFlight[name] ?? (0, 0)
            state.inFlight[name] = requests + change > 0 ? (requests + change, bytes + change * size) : nil
            state.bytes += change * size
        }
    }

    private func settle(
        _ lease: Lease,
        of name: ExactText,
        url: String,
        after result: Result<HTTPClientResponse, HTTPClientError>
    ) {
        switch result {
        case .success(let response) where response.status.kind == .successful:
            perform(.ack([lease]), on: name)
            return activity.counts.withLock { $0.pushesSucceeded += 1 }
        case .success(let response):
            if response.status == .gone { pause(name, url: url) }
            let delay = response.headers[.retryAfter].flatMap { Webhook.delay(retryAfter: $0, now: replica.time) }
            perform(.nack([lease], delay: delay, reason: "HTTP \(response.status.code)"), on: name)
        case .failure(let error):
            perform(.nack([lease], reason: String(decoding: error.message.utf8.prefix(200), as: UTF8.self)), on: name)
        }
        activity.counts.withLock { $0.pushesFailed += 1 }
    }

    private func pause(_ name: ExactText, url: String) {
        let operation = ConsumerOperation.set(start: .latest) { current in
            guard var settings = current, settings.push?.url == url, !settings.paused else {
                return .failure(.noSuchConsumer)
            }
            settings.paused = true
            return .success(settings)
        }
        perform(operation, on: name) { [logger] result in
            guard result != nil else { return }
            logger.warning("paused a consumer because its webhook returned 410", metadata: ["consumer": "\(name.text)"])
        }
    }

    /// `completion` gets nil if the operation failed.
    @discardableResult
    private func perform(
        _ operation: ConsumerOperation,
        on name: ExactText,
        completion: @escaping @Sendable (ConsumerResult?) -> Void = { _ in }
    ) -> UInt64 {
        let request = ConsumerRequest.consumer(name, operation)
        return replica.perform(request, key: nil, copies: configuration.copiesMin, hold: .zero) { [self] outcome in
            activity.record(request, outcome)
            if case .success(let result, _) = outcome { return completion(result) }
            logger.debug("push operation failed", metadata: ["consumer": "\(name.text)", "reason": "\(outcome)"])
            completion(nil)
        }
    }
}
