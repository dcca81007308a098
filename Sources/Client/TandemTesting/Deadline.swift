/// Polls for a change in another process, which sends no notification.
enum Deadline {
    /// The first non-nil result of `attempt`, or nil after the timeout.
    static func poll<Value: Sendable>(
        within time: Duration,
        _ attempt: () async throws -> Value?
    ) async throws -> Value? {
        let clock = ContinuousClock()
        let start = clock.now
        let deadline = start + time
        while true {
            if let value = try await attempt() { return value }
            guard clock.now < deadline else { return nil }
            // A long wait means a busy machine, on which frequent polls would slow the nodes even more.
            let pause = (clock.now - start) / 20
            try await clock.sleep(for: min(max(pause, .milliseconds(5)), .milliseconds(100)))
        }
    }
}
