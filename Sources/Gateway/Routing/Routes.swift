import Node

/// Every call that this server answers, as in openapi.yaml. A contract test keeps the two equal.
package enum Routes {
    static func table(
        clients: ClientHandler,
        administration: AdministrationHandler,
        status: StatusHandler,
        health: HealthHandler,
        documents: DocumentHandler,
        home: HomeHandler,
        metrics: MetricsHandler,
        peers: PeerHandler
    ) -> [Route] {
        [
            .post("/messages", query: ["copies", "sender", "recipient", "expires"], clients.send),
            .get(
                "/messages",
                query: MessageFilter.parameterNames
                    + [
                        "after", "since", "before", "order", "limit", "consistency", "min_id", "wait", "follow",
                        "positions", "lastEventId",
                    ],
                later: ["cursor"],
                mayLast: ["min_id", "wait", "follow"],
                clients.receive
            ),
            .get("/messages/{id}", query: ["consistency"], clients.receiveOne),

            .get("/members", administration.listMembers),
            .post("/members", administration.setMember),
            .delete("/members", administration.removeMember),
            .delete("/members/{id}", query: ["incarnation"], administration.removeNamedMember),
            .post("/leader", administration.transfer),
            .post("/promote", administration.promote),
            .get("/retention", administration.showRetention),
            .put("/retention", administration.setRetention),

            .get("/status", status.report),
            .get("/metrics", metrics.report),
            .get("/livez", query: ["verbose", "exclude"], health.live),
            .get("/readyz", query: ["verbose", "exclude"], health.ready),
            .options("/readyz", query: ["verbose", "exclude"], health.ready),
            .get("/", home.page),
            .get("/version", documents.version),
            .get("/openapi.yaml", documents.openAPI),
            .get("/problems/{name}", documents.problem),

            .post(PeerPath.replicate, for: .peers, peers.handle),
            .post(PeerPath.vote, for: .peers, peers.handle),
            .post(PeerPath.readIndex, for: .peers, peers.handle),
            .post(PeerPath.takeOver, for: .peers, peers.handle),
            .post(PeerPath.snapshot, for: .peers, peers.handle),
            .post(PeerPath.repair, for: .peers, peers.handle),
            .post(PeerPath.form, for: .peers, peers.handle),
        ]
    }
}
