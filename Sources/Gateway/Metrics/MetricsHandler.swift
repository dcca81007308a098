import HTTPServer
import HTTPTypes
import Node
import Raft
import Replica
import Storage
import Synchronization

/// `GET /metrics` for Prometheus and similar tools.
struct MetricsHandler: Sendable {
    let consumers: ConsumerReport
    let lifecycle: Lifecycle
    let version: String
    let server: HTTPServerReference
    let authorizer: Authorizer?

    func report(_ call: RoutedRequest) throws(Problem) {
        var metrics = MetricsText()
        let status = consumers.measuredStatus()
        addNode(status, to: &metrics)
        addLog(status, to: &metrics)
        addMembers(status, to: &metrics)
        addTimes(status, to: &metrics)
        consumers.add(to: &metrics)
        addRequests(call.table, to: &metrics)
        if let authorizer { addAccess(authorizer, to: &metrics) }
        if let server = server.metrics {
            addServer(server, to: &metrics)
            addMemory(server, to: &metrics)
        }
        call.exchange.respond(
            Response(
                status: .ok,
                headers: [
                    .contentType: "text/plain; version=0.0.4; charset=utf-8", .cacheControl: "no-store",
                ],
                body: Array((metrics.text + ProcessMetrics.text).utf8)
            )
        )
    }

    private func addNode(_ status: ReplicaStatus, to metrics: inout MetricsText) {
        metrics.begin("node_info", .gauge, "Node metadata as labels; always 1.")
        metrics.add(
            "node_info",
            ["node": status.nodeID.rawValue, "kind": status.kind.name, "version": version],
            1
        )
        let uptime = (ContinuousClock.now - lifecycle.startedAt) / .seconds(1)
        metrics.add("uptime_seconds", .gauge, "Time since the process started.", uptime)
        metrics.add("ready", .gauge, "Whether the node is ready to serve requests.", status.isReady ? 1 : 0)
        metrics.add("primary", .gauge, "Whether the node is the primary.", status.role == .leader ? 1 : 0)
        metrics.add("term", .gauge, "The current Raft term.", Double(status.term))
        metrics.begin("problem", .gauge, "Active problems from /status; see /problems/NAME.")
        for name in ReplicaStatus.Problem.Name.allCases {
            let isThere = status.problems.contains { $0.name == name }
            metrics.add("problem", ["name": name.rawValue], isThere ? 1 : 0)
        }
    }

    private func addAccess(_ authorizer: Authorizer, to metrics: inout MetricsText) {
        let insecure = Double(authorizer.insecureRequests.load(ordering: .relaxed))
        metrics.add("insecure_requests_total", .counter, "Requests accepted only because of --insecure.", insecure)
        let name = "rate_limited_total"
        metrics.begin(name, .counter, "Requests rejected by a limit of their token's subject.")
        metrics.add(name, ["limit": "rate"], Double(authorizer.rateRejections.load(ordering: .relaxed)))
        metrics.add(name, ["limit": "streams"], Double(authorizer.streamRejections.load(ordering: .relaxed)))
    }

    private func addLog(_ status: ReplicaStatus, to metrics: inout MetricsText) {
        metrics.add("messages", .gauge, "Messages retained on this node.", Double(status.messageCount))
        metrics.begin("log_index", .gauge, "The last persisted, committed and applied log index.")
        metrics.add("log_index", ["state": "last"], Double(status.lastIndex))
        metrics.add("log_index", ["state": "committed"], Double(status.commitIndex))
        metrics.add("log_index", ["state": "applied"], Double(status.appliedIndex))
        metrics.add("storage_bytes", .gauge, "The size of the log on disk.", Double(status.storageBytes))
        if let free = status.freeBytes {
            metrics.add("storage_free_bytes", .gauge, "Free disk space.", Double(free))
        }
    }

    private func addMembers(_ status: ReplicaStatus, to metrics: inout MetricsText) {
        func add(_ name: String, _ help: String, _ value: (ReplicaStatus.Member) -> Double?) {
            let known = status.members.compactMap { member in value(member).map { (member.id.rawValue, $0) } }
            guard !known.isEmpty else { return }
            metrics.begin(name, .gauge, help)
            for (id, value) in known { metrics.add(name, ["member": id], value) }
        }
        add("member_reachable", "Whether the member is reachable from this node.") { $0.reachable.map { $0 ? 1 : 0 } }
        add("member_lag_entries", "Replication lag in log entries, measured by the primary.") {
            $0.lagEntries.map { Double($0) }
        }
        add("member_clock_offset_seconds", "How far the member's clock is ahead of this node's.") { member in
            member.clockOffsetMilliseconds.map { $0 / 1000 }
        }
    }

    private func addRequests(_ routes: [Route], to metrics: inout MetricsText) {
        let measured = routes.map { (method: $0.method.rawValue, path: $0.path.description, $0.metrics.values) }
            .filter { !$0.2.answers.isEmpty }
        metrics.begin("http_requests_total", .counter, "HTTP responses to requests that matched a route.")
        for (method, path, values) in measured {
            for (status, count) in values.answers.sorted(by: { $0.status < $1.status }) {
                let labels: KeyValuePairs = ["method": method, "path": path, "status": "\(status)"]
                metrics.add("http_requests_total", labels, Double(count))
            }
        }
        let name = "http_request_duration_seconds"
        metrics.begin(name, .histogram, "Response latency, excluding long polls. For a stream, the time to its start.")
        for (method, path, values) in measured {
            metrics.add(name, [("method", method), ("path", path)], values.times)
        }
        let longPolls = "http_long_poll_duration_seconds"
        metrics.begin(longPolls, .histogram, "The duration of requests with the wait parameter, including idle time.")
        for (method, path, values) in measured where values.longPollTimes.counts.contains(where: { $0 > 0 }) {
            metrics.add(longPolls, [("method", method), ("path", path)], values.longPollTimes)
        }
    }

    private func addTimes(_ status: ReplicaStatus, to metrics: inout MetricsText) {
        let replicaMetrics = status.metrics
        let histograms: [(String, String, LatencyHistogram)] = [
            (
                "commit_duration_seconds", "Write latency on the primary, from proposal to response.",
                replicaMetrics.commits
            ),
            (
                "replication_duration_seconds",
                "Replication latency, from sending entries until a member has persisted them.",
                replicaMetrics.replications
            ), ("sync_duration_seconds", "Log fsync latency.", status.syncs),
            (
                "turn_duration_seconds", "Duration of one replica event loop iteration.",
                status.turns
            ),
        ]
        for (name, help, times) in histograms {
            metrics.begin(name, .histogram, help)
            metrics.add(name, [], times)
        }
        metrics.add(
            "leader_changes_total",
            .counter,
            "Leader changes seen, including losses of the leader.",
            Double(replicaMetrics.leaderChanges)
        )
        metrics.begin("waiting_requests", .gauge, "Requests waiting for a primary or for enough copies.")
        metrics.add("waiting_requests", ["for": "primary"], Double(replicaMetrics.heldRequests))
        metrics.add("waiting_requests", ["for": "commit"], Double(replicaMetrics.pendingWrites))
    }

    private func addMemory(_ server: HTTPServerMetrics, to metrics: inout MetricsText) {
        metrics.add("memory_budget_bytes", .gauge, "The memory budget (--max-memory).", Double(server.memoryLimit))
        metrics.begin("memory_used_bytes", .gauge, "The reserved part of the memory budget.")
        for use in MemoryBudget.Use.allCases {
            metrics.add("memory_used_bytes", ["use": "\(use)"], Double(server.memoryUsed[use] ?? 0))
        }
        metrics.add(
            "memory_waiting_requests",
            .gauge,
            "Requests and streams waiting for memory.",
            Double(server.memoryWaiters)
        )
        metrics.add(
            "stalled_clients_disconnected_total",
            .counter,
            "Clients disconnected because they stalled while memory was short.",
            Double(server.stalledClientsTotal)
        )
    }

    private func addServer(_ server: HTTPServerMetrics, to metrics: inout MetricsText) {
        func add(
            _ name: String,
            _ kind: MetricsText.Kind,
            _ help: String,
            _ value: KeyPath<HTTPServerMetrics.Loop, Int>
        ) {
            metrics.begin(name, kind, help)
            for loop in HTTPServerMetrics.LoopKind.allCases {
                metrics.add(name, ["loop": loop.rawValue], Double(server.sum(value, of: loop)))
            }
        }
        add("http_connections", .gauge, "Open connections.", \.connections)
        add("http_parked_requests", .gauge, "Suspended requests and idle streams.", \.parked)
        add("http_hang_ups_total", .counter, "Clients that disconnected before the response.", \.hangUpsTotal)
        add(
            "http_request_body_bytes_total",
            .counter,
            "Body bytes received from clients and peers.",
            \.bodyBytesInTotal
        )
        add(
            "http_response_body_bytes_total",
            .counter,
            "Body bytes sent to clients and peers.",
            \.bodyBytesOutTotal
        )
        metrics.add(
            "http_descriptor_shortages_total",
            .counter,
            "Connections dropped because the process ran out of file descriptors.",
            Double(server.descriptorShortagesTotal)
        )
        for (name, help, count) in [
            ("tls_handshakes_total", "Completed TLS handshakes.", server.handshakesTotal),
            ("tls_handshake_failures_total", "TLS handshakes that failed or timed out.", server.failedHandshakesTotal),
            (
                "http_address_limited_total", "Connections closed because their address had too many.",
                server.addressLimitedTotal
            ),
        ] {
            metrics.add(name, .counter, help, Double(count))
        }
        metrics.begin("http_refusals_total", .counter, "Requests and connections rejected before routing.")
        for (reason, count) in server.refusalsTotal.sorted(by: { $0.key < $1.key }) {
            metrics.add("http_refusals_total", ["reason": reason], Double(count))
        }
    }
}
