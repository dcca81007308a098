/// What a worker derives from its queue's settings, which an operator can change while it runs.
struct WorkerSettings {
    /// How often a worker reads the settings again.
    static let refreshInterval = Duration.seconds(20)
    /// The minimum lease duration. A shorter lease could not be renewed in time.
    private static let leaseMin = Duration.seconds(1)

    /// An explicit duration for all leases, so that renewals do not depend on the local clock.
    private(set) var lease = Self.leaseMin
    /// Set if one request could lease several messages of a group that must stay in order. The cluster locks a group
    /// while any of its messages is leased, so requests for one message each keep the order.
    private(set) var leasesSingly = false
    /// Whether a job must not start twice, even after an interruption.
    private(set) var hasOneAttempt = false

    /// The shortest duration that a running lease may have. It differs from `lease` after a change.
    private var shortestLease: Duration?
    private var lastRenewal = ContinuousClock.now

    mutating func adopt(_ settings: TandemConsumer.Settings) {
        // The cluster grants no lease that is longer than the timeout.
        lease = max([settings.lease, settings.timeout].compactMap { $0 }.min() ?? .zero, Self.leaseMin)
        leasesSingly = settings.maxBatchPerGroup != nil
        hasOneAttempt = settings.attempts == 1
        noteLease(for: lease)
    }

    /// Records the duration that a request has asked for, which may have been sent before a change.
    mutating func noteLease(for duration: Duration) { shortestLease = min(shortestLease ?? duration, duration) }

    /// How long to sleep before the next check. It is brief, because a shorter lease may arrive meanwhile.
    var pauseBeforeRenewal: Duration { min(max(nextRenewal - .now, .zero), Self.leaseMin / 3) }

    private var nextRenewal: ContinuousClock.Instant { lastRenewal + (shortestLease ?? lease) / 3 }

    /// Returns the duration to ask for.
    mutating func beginRenewalIfDue() -> Duration? {
        guard .now >= nextRenewal else { return nil }
        (shortestLease, lastRenewal) = (lease, .now)
        return lease
    }

    /// Makes the next renewal come soon.
    mutating func renewalFailed() {
        lastRenewal = .now
        noteLease(for: CallPlan.lastPause * 3)
    }
}
