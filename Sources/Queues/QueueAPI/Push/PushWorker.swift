package import TandemSharedAPI

/// Sends the messages of push consumers to their webhooks, while its node is the primary.
package protocol PushWorker: Sendable {
    /// Runs until the node stops.
    func start()

    func stop()

    func add(to metrics: inout MetricsText)

    /// Stops leasing, and waits until the requests in flight have finished and their results are stored.
    ///
    /// - Parameters:
    ///   - duration: how long leasing stays stopped, unless the caller resumes it earlier.
    ///   - limit: the longest wait. The next primary repeats the requests that take longer.
    /// - Returns: a function that resumes leasing.
    func suspend(for duration: Duration, waitingAtMost limit: Duration) async -> @Sendable () async -> Void
}
