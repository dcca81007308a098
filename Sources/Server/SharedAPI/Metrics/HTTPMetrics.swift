import HTTPTypes
import Synchronization
import TandemCoding
package import TandemHTTPServer

/// The metrics of requests, connections, tokens and the process, which every kind of server has.
package struct HTTPMetrics: Sendable {
    package let server: HTTPServerReference
    package let authorizer: Authorizer?

    package init(server: HTTPServerReference, authorizer: Authorizer?) {
        self.server = server
        self.authorizer = authorizer
    }

    /// A response with `metrics`, followed by the HTTP and process metrics.
    package func response(routes: [Route], after metrics: MetricsText) -> Response {
        var metrics = metrics
        addRequests(routes, to: &metrics)
        if let authorizer { addAccess(authorizer, to: &metrics) }
        if let server = server.metrics {
            addServer(server, to: &metrics)
            addMemory(server, to: &metrics)
        }
        return .text(metrics.text + ProcessMetrics.text, type: "text/plain; version=0.0.4")
    }

    private func addAccess(_ authorizer: Authorizer, to metrics: inout MetricsText) {
        let insecure = Double(authorizer.insecureRequests.load(ordering: .relaxed))
        metrics.add("insecure_requests_total", .counter, "Requests accepted only because of --insecure.", insecure)
        let name = "rate_limited_total"
        metrics.begin(name, .counter, "Requests rejected by a limit of their token's subject.")
        metrics.add(name, ["limit": "rate"], Double(authorizer.rateRejections.load(ordering: .relaxed)))
        metrics.add(name, ["limit": "streams"], Double(authorizer.streamRejections.load(ordering: .relaxed)))
        metrics.add(name, ["limit": "quota"], Double(authorizer.quotaRejections.load(ordering: .relaxed)))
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

    private func addMemory(_ server: HTTPServerMetrics, to metrics: inout MetricsText) {
        metrics.add("memory_budget_bytes", .gauge, "The memory budget (--max-memory).", Double(server.memoryLimit))
        metrics.begin("memory_used_bytes", .gauge, "The reserved part of the memory budget.")
        for use in MemoryBudget.Use.allCases where use != .smallBodies {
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
        // An alert would miss the first refusals if their series did not begin at zero.
        let refusals = server.refusalsTotal.merging([Refusal.tooManyConnections.name: 0], uniquingKeysWith: +)
        for (reason, count) in refusals.sorted(by: { $0.key < $1.key }) {
            metrics.add("http_refusals_total", ["reason": reason], Double(count))
        }
    }
}
