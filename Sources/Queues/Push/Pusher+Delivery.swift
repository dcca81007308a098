import HTTPTypes
import Logging
import TandemBroker
import TandemConsumers
import TandemHTTPClient
import TandemHTTPTransport
import TandemNodeRuntime
import TandemQueueAPI
import TandemReplica
import TandemSharedAPI

// Posts leased messages, and stores the results.
extension Pusher {
    /// An operation that the replica has not confirmed yet.
    struct UnstoredResult {
        let name: ExactText
        let operation: ConsumerOperation
        /// When its outcome counts as unknown. Nil if the replica refused it, so that it must be submitted again.
        var deadline: ContinuousClock.Instant?
    }

    private static let holdLogInterval: Duration = .seconds(60)

    /// Posts the messages that may be sent now, and releases the others without counting an attempt.
    func post(_ deliveries: [LeasedMessage], for consumer: Consumer) {
        var isSending = true
        // Skip older leases, which belong to a removed consumer of the same name.
        for delivery in deliveries where consumer.created <= delivery.lease.stamp {
            if isSending { isSending = post(delivery, for: consumer) }
            // Release one at a time, because a single lost lease would fail a combined release.
            if !isSending { store(.release([delivery.lease]), on: consumer.name) }
        }
    }

    /// Returns whether the request has started.
    private func post(_ delivery: LeasedMessage, for consumer: Consumer) -> Bool {
        let name = consumer.name
        guard maySend, let origin = origin(of: consumer), let target = consumer.settings.push,
            subscription(of: consumer).capacity(for: consumer) > 0
        else { return false }
        let now = replica.time
        // A request that outlasted its lease would run beside its retry.
        let allowed = consumer.settings.lease * 0.9
        let timeout = min(allowed, delivery.until.duration(since: now))
        // The queue's `timeout` leaves the lease no margin, so its commit has used a part of the receiver's time.
        guard timeout >= min(allowed, consumer.settings.timeout.map { $0 / 2 } ?? allowed) else { return false }

        var body: [UInt8] = []
        if target.sendsContent {
            body += delivery.message.content.utf8
        } else {
            body.append(json: delivery.message, embeddingJSON: true)
        }
        let size = body.count + PushBudget.overheadBytes
        subscriptions[name]?.requestBytes = size
        guard budget.allowance(for: name, size: size) > 0 else { return false }
        budget.start(for: name, size: size)
        subscriptions[name]?.flow.start(delivery.lease)
        let start = ContinuousClock.now
        if target.rate != nil {
            subscriptions[name]?.recent.remove(through: start)
            subscriptions[name]?.recent.add(until: start + .seconds(1))
        }

        let id = "\(delivery.message.hlc)_\(consumer.created)"
        var headers = Webhook.headers(id: id, at: now, body: body, keys: target.secrets.compactMap(PushSecret.key))
        headers[.userAgent] = "tandem/\(configuration.version)"
        if target.sendsContent { headers[.contentType] = Webhook.mediaType(ofContent: delivery.message) }
        for (text, value) in target.headers {
            if let name = HTTPField.Name(text) { headers[name] = value }
        }
        var request = HTTPClientRequest(
            method: .post,
            url: target.url,
            headers: headers,
            body: body,
            timeout: timeout,
            responseBytesMax: 16 << 10,
            isRepeatable: true
        )
        request.discardsResponseBody = true
        request.proxy = configuration.pushProxy?.url
        clients.client(for: origin).send(request) { [self, lease = delivery.lease] response in
            let result = PushResult(response, now: replica.time, usesProxy: configuration.pushProxy != nil)
            let failure = result.kind == .accepted ? nil : result.reason
            let attempt = PushAttempt(
                messageID: lease.id,
                failure: failure,
                try? response.get(),
                of: target,
                at: now,
                after: .now - start
            )
            Task { await finish(lease, of: consumer, size: size, attempt, result) }
        }
        return true
    }

    /// - Parameter consumer: as it was when the request started.
    private func finish(_ lease: Lease, of consumer: Consumer, size: Int, _ attempt: PushAttempt, _ result: PushResult)
    {
        activity.pushes.record(attempt, of: consumer)
        let name = consumer.name
        budget.finish(for: name, size: size)
        // A result from a former URL must not put the current URL on hold.
        let url = consumer.settings.push?.url ?? ""
        let isSubscribed = subscriptions[name]?.url == url
        var flow = (isSubscribed ? subscriptions[name]?.flow : nil) ?? PushFlow()
        let verdict = flow.finish(lease, with: result, isOrdered: consumer.settings.ordered, at: .now)
        if isSubscribed { subscriptions[name]?.flow = flow }
        if isSubscribed, let hold = flow.hold {
            if flow.capacity(at: .now) <= 0 { cancelPoll(of: name) }
            if result.kind != .gone { log(hold, of: name, url: url) }
        }
        if result.kind == .gone { pause(name, url: url) }
        let reason = flow.hold == nil || result.kind == .gone ? result.reason : "consumer held: \(result.reason)"
        switch verdict {
        case .ack: acknowledge(lease, of: name)
        case .nack: store(.nack([lease], delay: result.retryAfter, reason: reason), on: name)
        case .release(let delay): store(.release([lease], delay: delay, reason: reason), on: name)
        }
        pollAgain(name)
    }

    /// Logs a hold, but only occasionally, because a rate-limited consumer may be put on hold every second.
    private func log(_ hold: PushFlow.Hold, of name: ExactText, url: String) {
        let now = ContinuousClock.now
        if let last = subscriptions[name]?.holdLoggedAt, now < last + Self.holdLogInterval { return }
        subscriptions[name]?.holdLoggedAt = now
        let origin = PushOrigin(ofURL: url)?.description ?? ""
        logger.warning(
            "holding a push consumer",
            metadata: ["consumer": "\(name.text)", "origin": "\(origin)", "reason": "\(hold.cause.reason)"]
        )
    }

    /// Pauses a consumer after a 410. If that fails, the next probe gets 410 too, and retries.
    private func pause(_ name: ExactText, url: String) {
        let operation = ConsumerOperation.set(start: .latest) { current in
            guard var settings = current, settings.push?.url == url, !settings.paused else {
                return .failure(.noSuchConsumer)
            }
            settings.paused = true
            return .success(settings)
        }
        perform(operation, on: name) { [logger] outcome in
            guard case .success = outcome else { return }
            logger.warning("paused a consumer because its webhook returned 410", metadata: ["consumer": "\(name.text)"])
        }
    }

    // MARK: Storing results

    /// Stores an ack, and leases more messages in the same commit unless a lease request is already waiting.
    private func acknowledge(_ lease: Lease, of name: ExactText) {
        let ack = ConsumerOperation.ack([lease])
        if let consumer = replica.recentConsumers[name], origin(of: consumer) != nil {
            let isSubmitted = poll(consumer) { store(ack, on: name, next: $0) }
            if isSubmitted { return }
        }
        store(ack, on: name)
    }

    /// Stores a result, retrying while this node is the primary. Unstored results can't pile up, because leasing stalls
    /// whenever storing does.
    @discardableResult
    private func store(_ operation: ConsumerOperation, on name: ExactText, next: NextLease? = nil) -> UInt64 {
        lastResultNumber += 1
        return submit(UnstoredResult(name: name, operation: operation), as: lastResultNumber, next: next)
    }

    func retryUnstored(at now: ContinuousClock.Instant) {
        unstored = isPrimary ? unstored.filter { $0.value.deadline.map { $0 > now } ?? true } : [:]
        for (number, result) in unstored where result.deadline == nil { submit(result, as: number) }
    }

    @discardableResult
    private func submit(_ result: UnstoredResult, as number: UInt64, next: NextLease? = nil) -> UInt64 {
        unstored[number] = result
        unstored[number]?.deadline = .now + Self.leaseMargin
        return perform(result.operation, on: result.name, next: next) { [self] outcome in
            Task { await finishStoring(number, outcome) }
        }
    }

    private func finishStoring(_ number: UInt64, _ outcome: ConsumerOutcome) {
        switch outcome {
        case .notAccepted: unstored[number]?.deadline = nil
        case .success: unstored[number] = nil
        case .failure(let error):
            // Drop the result, because a seek, a deletion or retention ended the lease.
            guard let result = unstored.removeValue(forKey: number) else { return }
            logger.debug("dropped a push result", metadata: ["consumer": "\(result.name.text)", "reason": "\(error)"])
        }
    }
}
