package import TandemBroker
package import TandemNodeRuntime
package import TandemSharedAPI

/// Connects the queues, schedules, hooks and retention to a node's API.
package final class NodeQueues: QueueFeature {
    package let routes: [Route]
    package let scheduler: any MessageScheduler
    private let queues: QueueContext
    private let hookEvents: HookEventHandler
    private let mailboxes: MailboxReader
    private let report: ConsumerReport
    private let backlogs: BacklogSurvey
    private let adapter: (any ConsumerAdapter)?
    private let pusher: (any PushWorker)?

    /// - Parameter makePusher: without a worker, the node stores push consumers but sends nothing.
    package init(
        node: NodeContext,
        replica: any QueueReplica,
        adapter: (any ConsumerAdapter)? = nil,
        makePusher: (ConsumerActivity, Lifecycle) -> (any PushWorker)? = { _, _ in nil }
    ) {
        queues = QueueContext(node: node, replica: replica)
        scheduler = ScheduleHandler(queues: queues)
        hookEvents = HookEventHandler(queues: queues)
        mailboxes = MailboxReader(queues: queues)
        report = ConsumerReport(queues: queues)
        backlogs = BacklogSurvey(replica: replica, activity: queues.activity, logger: node.logger)
        self.adapter = adapter
        pusher = makePusher(queues.activity, node.lifecycle)
        routes = Routes.table(queues, hookEvents: hookEvents, backlogs: backlogs)
    }

    package func configure(_ router: inout Router) {
        router.signedRequestRefused = { [hookEvents] in hookEvents.countRefusal(at: $0, $1) }
        let replica = queues.replica
        if let adapter { router.adapted = (adapter, adapter.route(using: queues), { replica.time }) }
    }

    package func consumer(of read: inout MessageRead, for call: RoutedRequest) throws(Problem) -> String? {
        try mailboxes.consumer(of: &read, for: call)
    }

    package func receive(_ read: MessageRead, of consumer: String, for call: RoutedRequest) throws(Problem) {
        try mailboxes.receive(read, of: consumer, for: call)
    }

    package var summary: ConsumerSummary { report.summary }
    package var monitoredRecipients: Set<ExactText> { backlogs.recipients }

    package func addProblems(to status: inout ReplicaStatus) { report.addProblems(to: &status) }
    package func addNotices(to status: inout ReplicaStatus) { report.addNotices(to: &status) }
    package func refreshMetrics(completion: @escaping @Sendable () -> Void) { backlogs.refresh(completion: completion) }

    package func add(to metrics: inout MetricsText) {
        report.add(to: &metrics)
        pusher?.add(to: &metrics)
        metrics.append(backlogs.latest)
    }

    package func start() {
        pusher?.start()
        adapter?.start(on: BackgroundAccess(replica: queues.replica, lifecycle: queues.node.lifecycle))
    }

    package func stop() { pusher?.stop() }

    package func suspendPushes(for duration: Duration, waitingAtMost limit: Duration) async
        -> @Sendable () async -> Void
    {
        guard let pusher else { return {} }
        let suspension = await pusher.suspend(for: duration, waitingAtMost: limit)
        return { await pusher.resume(suspension) }
    }
}
