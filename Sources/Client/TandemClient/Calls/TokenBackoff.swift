/// Spaces out the fetches of a token after failures, so that many clients don't overload a token server.
struct TokenBackoff {
    private static let firstPause = Duration.milliseconds(500)
    private static let lastPause = Duration.seconds(5)

    /// When the next retry is due. Nil if no fetch has failed.
    private(set) var end: ContinuousClock.Instant?
    private var pause = Self.firstPause

    mutating func recordFailure(at now: ContinuousClock.Instant) {
        // The application's own calls don't wait, and a burst of them must not turn a short outage into a long pause.
        if let end, now < end { return }
        end = now + pause * Double.random(in: 0.75...1)
        pause = min(pause * 2, Self.lastPause)
    }
}
