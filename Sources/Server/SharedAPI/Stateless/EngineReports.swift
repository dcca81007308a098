import TandemAPI
import TandemHTTPServer
import TandemSecurity

/// `/status`, `/metrics` and `/` of a stateless gateway.
struct EngineReports: Sendable {
    /// After this time, a scrape gets the other metrics without the backlogs.
    private static let backlogTimeout: Duration = .seconds(5)

    let engine: any ExternalEngine
    let version: String
    let credentials: Credentials
    let lifecycle: Lifecycle
    let http: HTTPMetrics

    func status(_ call: RoutedRequest) throws(Problem) {
        let status = engine.status
        var warnings = status.warnings + (http.authorizer?.refusals ?? [])
        if let notice = http.authorizer?.oldSecretNotice { warnings.append(notice) }
        let report = GatewayStatus(
            engine: "jetstream",
            version: version,
            uptimeSeconds: UInt64(lifecycle.uptime.components.seconds),
            connected: status.isConnected,
            partitions: status.partitions,
            account: status.account,
            problems: problems(of: status),
            warnings: warnings
        )
        try call.respond(verdict(of: status), details: report)
    }

    private func problems(of status: EngineStatus) -> [String] {
        status.problems + credentials.problems.map(\.detail) + [http.server.connectionProblem].compactMap { $0 }
    }

    func verdict(of status: EngineStatus) -> HealthVerdict {
        if let reason = status.unreadiness { return HealthVerdict(.unavailable, reason) }
        if status.isFull { return HealthVerdict(.unavailable, "the gateway refuses messages because NATS is full") }
        let available = status.partitions.count(where: \.hasQuorum)
        let summary = "\(available) of \(status.partitions.count) partitions are available"
        let verdict = HealthVerdict(available == 0 ? .unavailable : .ok, summary)
        let problemCount = problems(of: status).count
        guard problemCount > 0 else { return verdict }
        return verdict.addingWarning("the gateway reports \(problemCount) problem\(problemCount == 1 ? "" : "s")")
    }

    func metrics(_ call: RoutedRequest) throws(Problem) {
        // Collect these first, or the scrape would count itself as a parked request.
        let known = http.response(routes: call.table, after: knownMetrics())
        call.exchange.park(until: Self.backlogTimeout) { known }
        Task {
            let queues = await engine.queueCounts()
            var metrics = MetricsText()
            metrics.begin("consumer_backlog_messages", .gauge, "Unread messages.")
            for queue in queues {
                metrics.add("consumer_backlog_messages", ["consumer": queue.consumer], Double(queue.unread))
            }
            metrics.begin("consumer_messages", .gauge, "The consumer's open messages.")
            for case (let consumer, _, let dead?) in queues {
                metrics.add("consumer_messages", ["consumer": consumer, "state": "dead"], Double(dead))
            }
            var response = known
            response.body += metrics.text.utf8
            call.exchange.respond(response)
        }
    }

    private func knownMetrics() -> MetricsText {
        let status = engine.status
        var metrics = MetricsText()
        metrics.begin("gateway_info", .gauge, "Gateway metadata as labels; always 1.")
        metrics.add("gateway_info", ["engine": "jetstream", "version": version], 1)
        metrics.add("uptime_seconds", .gauge, "Time since the process started.", lifecycle.uptime / .seconds(1))
        metrics.add(
            "ready",
            .gauge,
            "Whether the gateway is ready to serve requests.",
            status.unreadiness == nil ? 1 : 0
        )
        func add(_ name: String, _ help: String, _ value: (GatewayStatus.Partition) -> Double?) {
            metrics.begin(name, .gauge, help)
            for partition in status.partitions {
                if let value = value(partition) { metrics.add(name, ["stream": partition.stream], value) }
            }
        }
        add("partition_available", "Whether the partition serves requests.") { $0.available ? 1 : 0 }
        add("partition_messages", "Messages retained in the partition.") { $0.messages.map { Double($0) } }
        add("partition_bytes", "The size of the partition on each of its servers.") { $0.bytes.map { Double($0) } }
        add("partition_max_bytes", "The partition's share of its servers.") { $0.maxBytes.map { Double($0) } }
        add("partition_filling", "Whether handled jobs are removed early.") { $0.filling.map { $0 ? 1 : 0 } }
        add("partition_full", "Whether the partition refuses senders.") { $0.full.map { $0 ? 1 : 0 } }
        add("partition_deletes_jobs", "Whether the stream's limits can delete unhandled jobs.") {
            $0.deletesJobs.map { $0 ? 1 : 0 }
        }
        add("partition_lagging_replicas", "Replicas that are offline or behind.") {
            $0.lagging.map { Double($0.count) }
        }
        return metrics
    }

    func home(_ call: RoutedRequest) throws(Problem) {
        let text = """
            Tandem \(version), a gateway to NATS JetStream

            /messages?recipient=NAME: the messages of a recipient
            /consumers: the work queues
            /status: the connection and the partitions
            /openapi.yaml: the API specification

            """
        call.exchange.respond(.text(text))
    }
}
