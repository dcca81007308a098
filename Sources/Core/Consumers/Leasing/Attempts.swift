import TandemBroker
import TandemCoding

/// Decides what becomes of a message whose lease ends without an ack. An attempt counts only if the handler reported a
/// failure, or if the lease timed out while the cluster was available.
///
/// `timedOut`, `rejected` (a nack) and `released` each return the message's next state, which the caller writes. A
/// grant has already added 1 to `attempt`, so a lease that must not count subtracts it again. A message has a `state`,
/// which lasts from `since` to `until`:
///
///     leased ─┬─ nack or timeout ────────────────▶ waiting until the backoff ends, or dead after the last attempt
///             ├─ release ────────────────────────▶ waiting; the attempt does not count
///             └─ timeout because of an outage ───▶ as after a release; the lease is called *interrupted*
final class Attempts: DispatcherPart {
    /// What a worker reports with a nack.
    struct Failure {
        var reason: String?
        /// How long the message waits for its retry; nil for the consumer's backoff.
        var delay: Duration?
        /// Whether the message becomes a dead letter, even if it has attempts left.
        var isDead = false
    }

    /// The periods in which workers could not reach a primary. Leases are extended by this time.
    var outages: Outages
    /// The latest timeouts that counted as attempts, for monitoring.
    private(set) var timeouts = LeaseTimeouts()

    override init(_ context: DispatchContext) {
        let gapMax = context.environment.sweepInterval + DispatchContext.clockTolerance
        outages = Outages(lastAvailable: context.environment.lastAvailable, gapMax: gapMax)
        super.init(context)
    }

    /// The message's state after its lease times out; nil if the message itself has expired.
    ///
    /// - Parameter wasCutOff: whether the member between the worker and this primary had an outage of its own.
    func timedOut(_ leased: OpenMessage, of consumer: Consumer, wasCutOff: Bool) -> OpenMessage? {
        var message = leased
        // 1. If the cluster had an outage during the lease, the lease may have time left.
        let timeLost = outages.timeLost(since: message.since)
        if let timeLost, let end = outages.end, message.until.adding(timeLost) > now {
            // Extend the lease by the time lost. Restart it at the outage's end, so that the time is added only once.
            return message.entering(.leased, at: end, until: message.until.adding(timeLost))
        }
        guard !context.hasExpired(message.expires) else { return nil }
        // 2. A handler that has run for the consumer's `timeout` loses its lease for good. No lease matches a revoked
        // stamp, so its worker can't resume it, even if step 3 stores an expiry.
        let timeout = reachedTimeout(of: message, consumer)
        if timeout != nil { message.revokeLease() }
        // 3. Count the attempt, unless an outage may have lost the lease's response, so that no handler ran.
        // A `LeaseExpiry` says how the lease ran out, and has nothing to do with the message's own expiry.
        let expiry: LeaseExpiry = timeLost != nil || wasCutOff ? .interrupted : .counted
        if expiry == .interrupted {
            message = uncounted(message, reason: expiry.reason, delay: .zero)
        } else {
            let reason = timeout.map { "timed out after \($0.shortForm)" } ?? expiry.reason
            timeouts.add(leased, of: consumer.name, reason: reason)
            message = failed(message, of: consumer, Failure(reason: reason))
            // The `timeout` has failed this attempt, so it is not reported as an expired lease.
            guard timeout == nil else { return message }
        }
        message.storedExpiry = expiry
        return message
    }

    /// The message's state after a nack; nil if the nack changes nothing.
    ///
    /// A nack can arrive after its lease has timed out. It then counts an attempt only if the timeout did not.
    func rejected(_ message: OpenMessage, of consumer: Consumer, _ failure: Failure) -> OpenMessage? {
        let isNewFailure = message.state == .leased || isInterrupted(message)
        let changesRetry = message.state == .waiting && (failure.isDead || failure.delay != nil)
        guard isNewFailure || changesRetry else { return nil }
        var failure = failure
        // Data from before format 7 marks an expiry only by its reason, so a worker's text must not read as one.
        if let reason = failure.reason, LeaseExpiry(legacyReason: reason) != nil {
            failure.reason = "\(reason) (reported by the worker)"
        }
        return failed(counted(message), of: consumer, failure)
    }

    /// The message's state after its lease is released.
    func released(_ message: OpenMessage, of name: ExactText, reason: String?, delay: Duration?) -> OpenMessage {
        let reason = storable(reason, of: name) ?? message.reason
        // Drop a reason that reads as a lease's expiry. Otherwise a late extension could resume the released lease.
        let isExpiry = LeaseExpiry(legacyReason: reason) != nil
        return uncounted(message, reason: isExpiry ? nil : reason, delay: delay ?? .zero)
    }

    /// Whether the message waits only because its lease timed out, so that its worker may still resume it.
    func isResumable(_ message: OpenMessage) -> Bool { message.state == .waiting && message.leaseExpiry != nil }

    /// Whether the attempt has exceeded the consumer's `timeout`, so that its lease only holds back the retry.
    ///
    /// Outages don't count, because the handler may have finished in time, and only its report was held up.
    func isOverdue(_ message: OpenMessage, of consumer: Consumer) -> Bool {
        let limit = message.timeLimit(under: consumer.settings.timeout)
        guard message.state == .leased, now >= limit, let started = message.started else { return false }
        return now >= limit.adding(outages.timeLost(since: started) ?? .zero)
    }

    /// Restores the attempt count of an interrupted lease, once its worker turns out to be running.
    func counted(_ message: OpenMessage) -> OpenMessage {
        guard isInterrupted(message) else { return message }
        var message = message
        message.attempt += 1
        message.reason = nil
        return message
    }

    /// The consumer's `timeout`, if the handler has run for that long when its lease ends.
    private func reachedTimeout(of message: OpenMessage, _ consumer: Consumer) -> Duration? {
        guard let timeout = consumer.settings.timeout else { return nil }
        return message.until >= message.timeLimit(under: timeout) ? timeout : nil
    }

    /// Whether the message waits for a retry because its lease timed out in an outage, which cost it no attempt.
    private func isInterrupted(_ message: OpenMessage) -> Bool {
        message.state == .waiting && message.leaseExpiry == .interrupted
    }

    /// Makes the message wait for a retry, and takes back the attempt that its lease has counted.
    private func uncounted(_ message: OpenMessage, reason: String?, delay: Duration) -> OpenMessage {
        var message = message
        message.attempt = max(message.attempt - 1, 0)
        message.reason = reason
        return message.entering(.waiting, at: now, until: now.adding(delay))
    }

    /// Makes the message wait for a retry, or makes it a dead letter.
    private func failed(_ message: OpenMessage, of consumer: Consumer, _ failure: Failure) -> OpenMessage {
        let settings = consumer.settings
        var message = message
        message.reason = storable(failure.reason, of: consumer.name)
        let isLastAttempt = settings.attempts > 0 && message.attempt >= settings.attempts
        if failure.isDead || isLastAttempt { return message.entering(.dead, at: now, until: now) }
        let delay = failure.delay ?? backoff(of: message, under: settings)
        return message.entering(.waiting, at: now, until: now.adding(delay))
    }

    /// How long the message waits for its next attempt.
    private func backoff(of message: OpenMessage, under settings: ConsumerSettings) -> Duration {
        // The list has a delay for each attempt, and its last one repeats.
        let step = settings.backoff.prefix(message.attempt).last ?? .zero
        // Up to 20 % of jitter, from a multiplicative hash, so that messages that failed together spread out.
        let hash = (message.stamp.rawValue &+ message.id) &* 0x9E37_79B9_7F4A_7C15
        let permille = (hash >> 32) % 201
        return step * (1000 + permille) / 1000
    }

    /// The reason within its size limit; nil if it is empty, or if the state has no space for it.
    private func storable(_ reason: String?, of name: ExactText) -> String? {
        guard let reason, !reason.isEmpty, context.state.hasSpaceForReasons(of: name) else { return nil }
        return reason.truncatedInTheMiddle(toBytes: ConsumerLimits.reasonBytesMax)
    }
}

extension OpenMessage {
    /// A copy of the message that is in this state from `now`, and next due at `until`.
    func entering(_ state: State, at now: Timestamp, until: Timestamp) -> OpenMessage {
        var message = self
        message.state = state
        message.since = now
        // The clock may have been set back.
        if let storedStart, storedStart > now { message.storedStart = now }
        message.until = until
        return message
    }
}
