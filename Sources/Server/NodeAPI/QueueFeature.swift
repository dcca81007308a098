package import TandemBroker
package import TandemNodeRuntime
package import TandemSharedAPI

/// What queues, schedules, hooks and retention add to a node's API. `QueueAPI` implements it. An ordinary send or list
/// needs none of it.
package protocol QueueFeature: Sendable {
    var routes: [Route] { get }
    func configure(_ router: inout Router)

    /// Takes the sends that have `deliver`.
    var scheduler: any MessageScheduler { get }
    /// The consumer that supplies a read's filter, as with `consumer=NAME`; nil for an ordinary read.
    func consumer(of read: inout MessageRead, for call: RoutedRequest) throws(Problem) -> String?
    /// Authorizes and serves a read with a consumer's filter.
    func receive(_ read: MessageRead, of consumer: String, for call: RoutedRequest) throws(Problem)

    var summary: ConsumerSummary { get }
    func addProblems(to status: inout ReplicaStatus)
    /// Adds what the verdict ignores, and what costs more to find.
    func addNotices(to status: inout ReplicaStatus)
    func refreshMetrics(completion: @escaping @Sendable () -> Void)
    func add(to metrics: inout MetricsText)
    /// The recipients of job queues. Metrics name no others, which may be people.
    var monitoredRecipients: Set<ExactText> { get }

    /// Starts the background work.
    func start()
    func stop()
    /// Starts no webhook requests for `duration`, and waits until the results of those in flight are stored.
    ///
    /// - Returns: a function that ends the suspension early.
    func suspendPushes(for duration: Duration, waitingAtMost limit: Duration) async -> @Sendable () async -> Void
}
