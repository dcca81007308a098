package import TandemBroker
package import TandemSharedAPI

/// Connects the queues, schedules, hooks and retention to a node's API.
package final class NodeQueues: QueueFeature, QueueRouteHandler {
    package let routes: [Route]
    package let scheduler: any MessageScheduler
    let queues: QueueContext
    let backlogs: BacklogSurvey
    let pusher: (any PushWorker)?
    private let hookEvents: HookEventHandler
    private let mailboxes: MailboxReader
    private let adapter: (any ConsumerAdapter)?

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
        backlogs = BacklogSurvey(replica: replica, activity: queues.activity, logger: node.logger)
        self.adapter = adapter
        pusher = makePusher(queues.activity, node.lifecycle)
        routes = Routes.table(queues, hookEvents: hookEvents, backlogs: backlogs)
    }

    package func configure(_ router: inout Router) {
        router.signedRequestRefused = { [hookEvents] in hookEvents.countRefusal(at: $0, $1) }
        if let adapter { router.adapted = (adapter, adapter.route(using: queues), { [replica] in replica.time }) }
    }

    package func consumer(of read: inout MessageRead, for call: RoutedRequest) throws(Problem) -> String? {
        try mailboxes.consumer(of: &read, for: call)
    }

    package func receive(_ read: MessageRead, of consumer: String, for call: RoutedRequest) throws(Problem) {
        try mailboxes.receive(read, of: consumer, for: call)
    }

    package var monitoredRecipients: Set<ExactText> { backlogs.recipients }

    package func refreshMetrics(completion: @escaping @Sendable () -> Void) { backlogs.refresh(completion: completion) }

    package func start() {
        pusher?.start()
        adapter?.start(on: BackgroundAccess(replica: replica, lifecycle: node.lifecycle))
    }

    package func stop() { pusher?.stop() }

    package func suspendPushes(for duration: Duration, waitingAtMost limit: Duration) async
        -> @Sendable () async -> Void
    {
        guard let pusher else { return {} }
        return await pusher.suspend(for: duration, waitingAtMost: limit)
    }
}
