import TandemRaft
import TandemReplica

/// Times the replica's turns, and finds the cause of a slow one. A replica sends no heartbeat during a turn, so a turn
/// that nears the election timeout can depose a healthy primary.
struct TurnMonitor {
    struct SlowTurn: Equatable {
        var duration: Duration
        /// The activity that took the most time, and that time.
        var cause: TurnActivity
        var causeDuration: Duration
    }

    /// The longest turn is reported for one to two windows, so that a scrape every minute can't miss it.
    private static let window = Duration.seconds(60)
    private static let logInterval = Duration.seconds(10)
    /// Shorter steps are not recorded, so an ordinary turn only reads the clock.
    private static let stepMin = Duration.microseconds(100)

    private let threshold: Duration
    private var start = Instant.zero
    private var step = (activity: TurnActivity.replication, start: Instant.zero)
    private var spent: [TurnActivity: Duration] = [:]
    private var peaks = (current: Duration.zero, previous: Duration.zero)
    private var windowEnd = Instant.zero
    private var logged: (at: Instant, duration: Duration)?
    private(set) var slowCount: UInt64 = 0

    init(electionTimeout: Duration) { threshold = electionTimeout / 2 }

    var longest: Duration { max(peaks.current, peaks.previous) }

    mutating func beginTurn(at now: Instant) {
        start = now
        step = (.replication, now)
    }

    /// Reads the clock only if the activity changes.
    mutating func begin(_ activity: TurnActivity, at clock: @autoclosure () -> Instant = Clocks.monotonic()) {
        guard activity != step.activity else { return }
        let now = clock()
        endStep(at: now)
        step = (activity, now)
    }

    /// Returns the turn if it is to be logged: a slow one, unless a slower one was logged recently.
    mutating func endTurn(at now: Instant) -> SlowTurn? {
        endStep(at: now)
        defer { if !spent.isEmpty { spent.removeAll(keepingCapacity: true) } }
        let duration = now.since(start)
        if now >= windowEnd {
            peaks = (.zero, peaks.current)
            windowEnd = now + Self.window
        }
        peaks.current = max(peaks.current, duration)
        guard duration >= threshold else { return nil }
        slowCount += 1
        if let logged, now < logged.at + Self.logInterval, duration <= logged.duration { return nil }
        logged = (now, duration)
        let cause = spent.max { $0.value < $1.value }
        return SlowTurn(duration: duration, cause: cause?.key ?? step.activity, causeDuration: cause?.value ?? .zero)
    }

    private mutating func endStep(at now: Instant) {
        let duration = now.since(step.start)
        if duration >= Self.stepMin { spent[step.activity, default: .zero] += duration }
    }
}
