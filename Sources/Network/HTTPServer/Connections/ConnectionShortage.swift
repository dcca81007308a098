import TandemThreads

/// The time from a connection that is refused for the server's limit until a minute has passed without another.
struct ConnectionShortage {
    static let explanation: String =
        "New connections were refused in the last minute, because all were in use. Raise --connections-max, the "
        + "open file limit (ulimit -n) and any memory limit, or find the client that leaks connections."

    private static let quietTime = Duration.seconds(60)

    private var lastRefusal: MonotonicInstant?

    func isActive(at now: MonotonicInstant) -> Bool { lastRefusal.map { now < $0 + Self.quietTime } ?? false }

    /// Returns whether this refusal begins a shortage.
    mutating func recordRefusal(at now: MonotonicInstant) -> Bool {
        let begins = !isActive(at: now)
        lastRefusal = now
        return begins
    }
}
