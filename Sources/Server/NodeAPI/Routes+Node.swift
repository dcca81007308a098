import HTTPTypes
import TandemAPI
import TandemHTTPAPI
import TandemSecurity

// The routes that only a node serves.
extension Routes {
    static func table(
        _ node: NodeContext,
        hookEvents: HookEventHandler,
        metrics: MetricsHandler,
        peers: PeerHandler,
        pusher: (any PushWorker)?
    ) -> [Route] {
        let administration = AdministrationHandler(node: node, pusher: pusher)
        let clients = ClientHandler(node: node)
        let status = StatusHandler(node: node, reportedHealth: peers.reportedHealth)
        let health = HealthHandler(
            lifecycle: node.lifecycle,
            verdict: { status.verdict },
            checks: { node.replica.status.readinessChecks(node.relay.probe) }
        )
        let handler = node.messages
        return messages(of: handler, send: clients.send, receive: clients.receive, receiveOne: handler.receiveOne) + [
            Route(.get, "/conversations", needs: .receive, query: conversationParameters, clients.listConversations),
            Route(.get, "/members", needs: .peerOr(.status), administration.listMembers),
            Route(.post, "/members", needs: .peerOr(.admin), administration.setMember),
            Route(.delete, "/members", needs: .peerOr(.admin), administration.removeMember),
            Route(
                .delete,
                "/members/{id}",
                needs: .peerOr(.admin),
                query: ["incarnation"],
                administration.removeNamedMember
            ),
            Route(.post, "/leader", needs: .scope(.admin), administration.transfer),
            Route(.post, "/promote", needs: .scope(.admin), administration.promote),
            Route(.get, "/revocations", needs: .scope(.admin), administration.listRevocations),
            Route(.post, "/revocations", needs: .scope(.revoke), administration.revoke),
            Route(.get, "/usage", needs: .scope(.admin), query: ["by", "limit"], UsageHandler(node: node).list),
            Route(.get, "/backup", needs: .scope(.admin), query: ["consistency"], BackupHandler(node: node).backup),

            Route(.get, "/status", needs: .peerOr(.status), query: ["pretty"], status.report),
            Route(.get, "/metrics", needs: .scope(.status), metrics.report),
            Route(.get, "/", needs: .nothing, HomeHandler(node: node, health: health).page),
            Route(.get, "/console/{file}", needs: .nothing, Console.file),

        ] + PeerPath.all.map { Route(.post, $0, needs: .peer, peers.handle) }
            + common(health: health, version: node.configuration.version) + consumers(node) + schedules(node)
            + overview(OverviewHandler(node: node, survey: metrics.backlogs))
            + retention(RetentionHandler(node: node, administration: administration))
            + hooks(HookHandler(node: node), events: hookEvents)
    }

    private static let conversationParameters = [
        "participant", "recipient", "attribute", "partnerPrefix", "markerPrefix", "before", "limit", "consistency",
        "content", "preview",
    ]

    /// The parameters of every list of named resources.
    private static let listing = ["prefix", "after", "limit", "consistency"]

    private static func hooks(_ hooks: HookHandler, events: HookEventHandler) -> [Route] {
        [
            Route(.get, "/hooks", needs: .send, query: listing + ["only"], hooks.list),
            Route(.post, "/hooks/{name}", needs: .signature, events.receive),
            Route(.put, "/hooks/{name}", needs: .send, query: ["copies"], hooks.set),
            Route(.get, "/hooks/{name}", needs: .send, hooks.show),
            Route(.delete, "/hooks/{name}", needs: .send, query: ["copies"], hooks.remove),
        ]
    }

    private static func overview(_ handler: OverviewHandler) -> [Route] {
        [
            Route(
                .get,
                "/backlogs",
                needs: .receive,
                query: ["search", "only", "sort", "offset", "limit"],
                handler.rankConsumers
            ),
            Route(.get, "/consumers/{name}/activity", needs: .receive, handler.showActivity),
        ]
    }

    private static func retention(_ handler: RetentionHandler) -> [Route] {
        [
            Route(.get, "/retention", needs: .scope(.status), query: ["consistency"], handler.showPolicy),
            Route(.put, "/retention", needs: .scope(.admin), handler.setPolicy),
            Route(
                .get,
                "/retention/rules",
                needs: .scope(.admin),
                query: listing,
                handler.listRules
            ),
            Route(.get, "/retention/rules/{name}", needs: .scope(.admin), handler.showRule),
            Route(.put, "/retention/rules/{name}", needs: .scope(.admin), handler.setRule),
            Route(.patch, "/retention/rules/{name}", needs: .scope(.admin), handler.setRule),
            Route(.delete, "/retention/rules/{name}", needs: .scope(.admin), handler.removeRule),
            Route(.get, "/retention/usage", needs: .scope(.admin), query: ["limit"], handler.showUsage),
        ]
    }

    private static func schedules(_ node: NodeContext) -> [Route] {
        let (schedules, recurring) = (ScheduleHandler(node: node), RecurringHandler(node: node))
        let filter = ["recipient", "sender", "after"]
        return [
            Route(.get, "/scheduled", needs: .receive, query: filter + ["limit", "preview"], schedules.list),
            Route(.delete, "/scheduled", needs: .send, query: filter + ["copies"], schedules.cancelMatching),
            Route(.get, "/scheduled/{id}", needs: .receive, schedules.show),
            Route(.delete, "/scheduled/{id}", needs: .send, query: ["copies"], schedules.cancel),

            Route(.get, "/recurring", needs: .receive, query: listing + ["preview"], recurring.list),
            Route(.put, "/recurring/{name}", needs: .send, query: ["copies"], recurring.set),
            Route(.patch, "/recurring/{name}", needs: .send, query: ["copies"], recurring.set),
            Route(.get, "/recurring/{name}", needs: .receive, query: ["from"], recurring.show),
            Route(.delete, "/recurring/{name}", needs: .send, query: ["copies"], recurring.remove),
            Route(.post, "/recurring/{name}/run", needs: .send, query: ["copies"], recurring.run),
        ]
    }

    private static func consumers(_ node: NodeContext) -> [Route] {
        let (consumers, work) = (ConsumerHandler(node: node), WorkHandler(node: node))
        let jobs = JobHandler(node: node)
        return [
            Route(.delete, "/messages/{id}", needs: .send, query: ["copies"], ClientHandler(node: node).delete),

            Route(.get, "/consumers", needs: .receive, query: listing, consumers.list),
            Route(.put, "/consumers/{name}", needs: .receive, query: ["copies"], consumers.set),
            Route(.patch, "/consumers/{name}", needs: .receive, query: ["copies"], consumers.set),
            Route(.get, "/consumers/{name}", needs: .receive, consumers.show),
            Route(.delete, "/consumers/{name}", needs: .receive, query: ["copies"], consumers.remove),
            Route(
                .get,
                "/consumers/{name}/open",
                needs: .receive,
                query: ["state", "group", "reason", "after", "limit", "preview"],
                consumers.listOpen
            ),
            Route(
                .get,
                "/consumers/{name}/messages/{id}",
                needs: .receive,
                query: ["wait", "preview"],
                mayLast: ["wait"],
                jobs.show
            ),
            Route(.get, "/consumers/{name}/groups", needs: .receive, query: ["limit"], consumers.listGroups),
            Route(
                .post,
                "/consumers/{name}/lease",
                needs: .receive,
                query: ["wait", "copies"],
                mayLast: ["wait"],
                work.lease
            ),
            Route(.post, "/consumers/{name}/ack", needs: .receive, query: ["copies"], work.acknowledge),
            Route(.post, "/consumers/{name}/nack", needs: .receive, query: ["copies"], work.changeLeases(.nack)),
            Route(.post, "/consumers/{name}/release", needs: .receive, query: ["copies"], work.changeLeases(.release)),
            Route(.post, "/consumers/{name}/extend", needs: .receive, query: ["copies"], work.changeLeases(.extend)),
            Route(.post, "/consumers/{name}/cancel", needs: .receive, query: ["copies"], jobs.cancel),
            Route(.post, "/consumers/{name}/seek", needs: .receive, query: ["copies"], work.seek),
            Route(
                .post,
                "/consumers/{name}/redrive",
                needs: .receive,
                query: ["copies"],
                RedriveHandler(node: node).redrive
            ),
        ]
    }
}
