import TandemConsumers

/// Decides how many requests one consumer may send, and which results count as attempts. It reads no clock.
///
/// If a failure is due to the receiver rather than the message, the consumer is put on *hold*: it sends nothing until
/// the hold ends, and then one request at a time (a probe) until the receiver works again.
struct PushFlow {
    struct Hold {
        var cause: PushResult
        var until: ContinuousClock.Instant
    }

    /// What to store for a message.
    enum Verdict: Hashable {
        case ack
        /// Counts an attempt.
        case nack
        /// Counts no attempt.
        case release(delay: Duration)
    }

    static let windowMax: Int = 64
    /// The initial concurrency. Small because a new receiver may hang, but above one so that one message can't block
    /// the rest.
    private static let initialWindow: Int = 2
    /// The receiver counts as down once this many different messages have failed in a row.
    private static let failuresMax: Int = 5
    private static let backoffRange: ClosedRange<Duration> = .seconds(1) ... .seconds(30)
    private static let deferralMax: Duration = .seconds(3600)
    /// How long another group has to take the probe, before a refused message of an ordered consumer is due again.
    private static let headStart: Duration = .seconds(1)
    private static let roundLimits: ClosedRange<Duration> = .seconds(60) ... .seconds(300)
    /// After this many different messages got 502 or 503 in one hold, the receiver counts as down.
    private static let quickProbesMax = 50

    /// The current hold. It stays set after it expires, until a probe shows that the receiver works.
    private(set) var hold: Hold?
    private var heldSince: ContinuousClock.Instant?
    /// The requests started since the last hold. Only their results can affect the hold.
    private var inFlight: Set<Lease> = []
    private var window: Int = Self.initialWindow
    private var acceptedInWindow: Int = 0
    private var wasThrottled: Bool = false
    private var backoff: Duration = Self.backoffRange.lowerBound
    /// The messages that have failed since the receiver last worked.
    private var failures: Set<UInt64> = []
    private var refusals = PushRefusals()
    /// The messages whose refusals began or renewed the current hold.
    private var refusedProbes: Set<UInt64> = []

    /// How many more requests may start.
    func capacity(at now: ContinuousClock.Instant) -> Int {
        guard let hold else { return window - inFlight.count }
        return now < hold.until ? 0 : 1 - inFlight.count
    }

    mutating func start(_ lease: Lease) { inFlight.insert(lease) }

    /// - Parameter isOrdered: whether the message's group waits until it is acknowledged or dead.
    mutating func finish(_ lease: Lease, with result: PushResult, isOrdered: Bool, at now: ContinuousClock.Instant)
        -> Verdict
    {
        let isCurrent = inFlight.remove(lease) != nil
        let isThrottled = result.kind == .throttled
        switch result.kind {
        case .accepted:
            failures = []
            refusals.recordAccepted(lease.id, isCurrent: isCurrent)
            guard isCurrent else { return .ack }
            endHold()
            growWindow()
            return .ack
        case .rejected:
            failures = []
            refusals.forget(lease.id)
            if isCurrent { endHold() }
            return .nack
        case .failed: return fail(lease.id, with: result, isCurrent: isCurrent, at: now)
        case .unavailable, .throttled:
            if refusals.isToBlame(lease.id, isThrottled: isThrottled) {
                return fail(lease.id, with: result, isCurrent: isCurrent, at: now)
            }
            let earlier = refusals.recordRefusal(of: lease.id, isThrottled: isThrottled)
            // A run of messages may be at fault, so get past it quickly. Throttling asks for longer pauses instead.
            let isSearching = !isThrottled && isCurrent && earlier == 0 && refusedProbes.count < Self.quickProbesMax
            if isSearching { backoff = Self.backoffRange.lowerBound }
            let wait = holdOff(after: result, isCurrent: isCurrent, at: now)
            if isCurrent, refusedProbes.count < Self.windowMax { refusedProbes.insert(lease.id) }
            // The delay doubles each time, so that probes don't keep using a message that always fails.
            let delay = isOrdered ? roundOfProbes(after: wait, at: now) : wait * (1 << min(earlier, 12))
            return .release(delay: min(delay, wait + Self.deferralMax))
        case .unreachable, .gone:
            refusals.clearSuspects()
            return .release(delay: holdOff(after: result, isCurrent: isCurrent, at: now))
        }
    }

    /// Counts an attempt, and holds the consumer if too many different messages have failed in a row.
    private mutating func fail(_ id: UInt64, with result: PushResult, isCurrent: Bool, at now: ContinuousClock.Instant)
        -> Verdict
    {
        if failures.count < Self.failuresMax { failures.insert(id) }
        guard isCurrent else { return .nack }
        if failures.count < Self.failuresMax {
            endHold()
        } else {
            refusals.clearSuspects()
            // The messages rather than the receiver may be at fault, so keep the hold short and probe with others soon.
            backoff = Self.backoffRange.lowerBound
            beginHold(after: result, at: now)
        }
        return .nack
    }

    /// Begins or extends a hold, and returns the time until the next probe.
    private mutating func holdOff(after result: PushResult, isCurrent: Bool, at now: ContinuousClock.Instant)
        -> Duration
    {
        if isCurrent { beginHold(after: result, at: now) }
        if result.kind == .throttled, let delay = result.retryAfter { extendHold(to: now + delay, after: result) }
        return max(hold.map { $0.until - now } ?? .zero, Self.backoffRange.lowerBound)
    }

    /// How long to defer a message of an ordered consumer: until each refused message has had a probe, and the next one
    /// can go to another group. A longer delay would block the message's group after the receiver has recovered.
    private func roundOfProbes(after wait: Duration, at now: ContinuousClock.Instant) -> Duration {
        var others = Duration.zero
        var next = wait
        for _ in refusedProbes.dropFirst() {
            next = max(wait, min(next * 2, Self.backoffRange.upperBound))
            others += next
        }
        // A long round would delay these groups after an outage, so the outage's own length limits it.
        let outage = now - (heldSince ?? now)
        let limit = min(max(outage, Self.roundLimits.lowerBound), Self.roundLimits.upperBound)
        return wait + Self.headStart + min(others, limit)
    }

    private mutating func beginHold(after result: PushResult, at now: ContinuousClock.Instant) {
        let isThrottled = result.kind == .throttled
        let requested = isThrottled ? result.retryAfter : nil
        heldSince = heldSince ?? now
        hold = Hold(cause: result, until: now + (requested ?? backoff))
        backoff = min(backoff * 2, Self.backoffRange.upperBound)
        inFlight = []
        window = isThrottled ? max(1, window / 2) : Self.initialWindow
        acceptedInWindow = 0
        wasThrottled = isThrottled
    }

    private mutating func extendHold(to end: ContinuousClock.Instant, after result: PushResult) {
        hold = Hold(cause: result, until: max(end, hold?.until ?? end))
        inFlight = []
    }

    private mutating func endHold() {
        hold = nil
        heldSince = nil
        refusedProbes = []
        backoff = Self.backoffRange.lowerBound
    }

    /// Grows the window. It doubles with each round trip. After throttling it grows by only one every four round trips,
    /// because reaching the receiver's limit again would waste every request in flight.
    private mutating func growWindow() {
        acceptedInWindow += 1
        guard !wasThrottled || acceptedInWindow >= 4 * window else { return }
        acceptedInWindow = 0
        window = min(window + 1, Self.windowMax)
    }
}
