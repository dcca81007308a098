import HTTPAPI
import HTTPServer
import HTTPTypes
import Security
import TandemAPI

// The routes that only a node serves.
extension Routes {
    static func table(
        clients: ClientHandler,
        administration: AdministrationHandler,
        status: StatusHandler,
        health: HealthHandler,
        version: String,
        home: HomeHandler,
        metrics: MetricsHandler,
        peers: PeerHandler
    ) -> [Route] {
        messages(send: clients.send, receive: clients.receive, receiveOne: clients.messages.receiveOne) + [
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
            Route(.get, "/usage", needs: .scope(.admin), query: ["by", "limit"], clients.listUsage),
            Route(.get, "/backup", needs: .scope(.admin), clients.backup),

            Route(.get, "/status", needs: .peerOr(.status), status.report),
            Route(.get, "/metrics", needs: .scope(.status), metrics.report),
            Route(.get, "/", needs: .nothing, home.page),
            Route(.get, "/console/{file}", needs: .nothing, Console.file),

            Route(.post, PeerPath.replicate, needs: .peer, peers.handle),
            Route(.post, PeerPath.vote, needs: .peer, peers.handle),
            Route(.post, PeerPath.readIndex, needs: .peer, peers.handle),
            Route(.post, PeerPath.takeOver, needs: .peer, peers.handle),
            Route(.post, PeerPath.snapshot, needs: .peer, peers.handle),
            Route(.post, PeerPath.repair, needs: .peer, peers.handle),
            Route(.post, PeerPath.form, needs: .peer, peers.handle),
        ] + common(health: health, version: version) + consumers(clients) + schedules(clients)
            + overview(OverviewHandler(clients: clients, survey: metrics.backlogs))
            + retention(RetentionHandler(clients: clients, administration: administration)) + hooks(clients)
    }

    private static func hooks(_ clients: ClientHandler) -> [Route] {
        [
            Route(
                .get,
                "/hooks",
                needs: .send,
                query: ["prefix", "only", "after", "limit"],
                clients.listHooks
            ),
            Route(.post, "/hooks/{name}", needs: .signature, clients.receiveHookEvent),
            Route(.put, "/hooks/{name}", needs: .send, query: ["copies"], clients.setHook),
            Route(.get, "/hooks/{name}", needs: .send, clients.showHook),
            Route(.delete, "/hooks/{name}", needs: .send, query: ["copies"], clients.removeHook),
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
                query: ["prefix", "after", "limit"],
                handler.listRules
            ),
            Route(.get, "/retention/rules/{name}", needs: .scope(.admin), handler.showRule),
            Route(.put, "/retention/rules/{name}", needs: .scope(.admin), handler.setRule),
            Route(.patch, "/retention/rules/{name}", needs: .scope(.admin), handler.setRule),
            Route(.delete, "/retention/rules/{name}", needs: .scope(.admin), handler.removeRule),
            Route(.get, "/retention/usage", needs: .scope(.admin), query: ["limit"], handler.showUsage),
        ]
    }

    private static func schedules(_ clients: ClientHandler) -> [Route] {
        let filter: [String] = ["recipient", "sender", "after"]
        return [
            Route(.get, "/scheduled", needs: .receive, query: filter + ["limit", "preview"], clients.listScheduled),
            Route(.delete, "/scheduled", needs: .send, query: filter + ["copies"], clients.cancelMatchingScheduled),
            Route(.get, "/scheduled/{id}", needs: .receive, clients.showScheduled),
            Route(.delete, "/scheduled/{id}", needs: .send, query: ["copies"], clients.cancelScheduled),

            Route(
                .get,
                "/recurring",
                needs: .receive,
                query: ["prefix", "after", "limit", "preview"],
                clients.listRecurring
            ),
            Route(.put, "/recurring/{name}", needs: .send, query: ["copies"], clients.setRecurring),
            Route(.patch, "/recurring/{name}", needs: .send, query: ["copies"], clients.setRecurring),
            Route(.get, "/recurring/{name}", needs: .receive, query: ["from"], clients.showRecurring),
            Route(.delete, "/recurring/{name}", needs: .send, query: ["copies"], clients.removeRecurring),
        ]
    }

    private static func consumers(_ clients: ClientHandler) -> [Route] {
        [
            Route(.delete, "/messages/{id}", needs: .send, query: ["copies"], clients.deleteMessage),

            Route(.get, "/consumers", needs: .receive, query: ["prefix", "after", "limit"], clients.listConsumers),
            Route(.put, "/consumers/{name}", needs: .receive, query: ["copies"], clients.setConsumer),
            Route(.patch, "/consumers/{name}", needs: .receive, query: ["copies"], clients.changeConsumer),
            Route(.get, "/consumers/{name}", needs: .receive, clients.showConsumer),
            Route(.delete, "/consumers/{name}", needs: .receive, query: ["copies"], clients.removeConsumer),
            Route(
                .get,
                "/consumers/{name}/open",
                needs: .receive,
                query: ["state", "after", "limit", "preview"],
                clients.listOpen
            ),
            Route(.get, "/consumers/{name}/groups", needs: .receive, query: ["limit"], clients.listGroups),
            Route(
                .post,
                "/consumers/{name}/lease",
                needs: .receive,
                query: ["wait", "copies"],
                mayLast: ["wait"],
                clients.lease
            ),
            Route(.post, "/consumers/{name}/ack", needs: .receive, query: ["copies"], clients.acknowledge),
            Route(.post, "/consumers/{name}/nack", needs: .receive, query: ["copies"], clients.changeLeases(.nack)),
            Route(
                .post,
                "/consumers/{name}/release",
                needs: .receive,
                query: ["copies"],
                clients.changeLeases(.release)
            ),
            Route(.post, "/consumers/{name}/extend", needs: .receive, query: ["copies"], clients.changeLeases(.extend)),
            Route(.post, "/consumers/{name}/seek", needs: .receive, query: ["copies"], clients.seek),
            Route(.post, "/consumers/{name}/redrive", needs: .receive, query: ["copies"], clients.redrive),
        ]
    }
}
