import HTTPTypes
package import TandemAPI
import TandemCoding
import TandemHTTPServer

/// The probes: `/livez` and `/readyz`, in the text form that Kubernetes uses, and `/health` for monitors.
package struct HealthHandler: Sendable {
    static let parameters = ["verbose", "exclude"]

    let lifecycle: Lifecycle
    /// The conditions for readiness, other than that the process is not shutting down.
    let checks: @Sendable () -> [Check]
    /// The verdict that `/status` reports.
    let verdict: @Sendable () -> HealthVerdict

    package init(
        lifecycle: Lifecycle,
        verdict: @escaping @Sendable () -> HealthVerdict,
        checks: @escaping @Sendable () -> [Check]
    ) {
        self.lifecycle = lifecycle
        self.verdict = verdict
        self.checks = checks
    }

    package struct Check {
        var name: String
        /// Why the check fails; nil if it passes.
        var failure: String?

        package init(name: String, failure: String?) {
            self.name = name
            self.failure = failure
        }
    }

    /// Reports that the process is alive, even without a primary or during shutdown.
    func live(_ call: RoutedRequest) throws(Problem) {
        try respond(to: call, with: [Check(name: "process", failure: nil)])
    }

    /// Reports whether the node should receive traffic. Some load balancers probe with OPTIONS.
    func ready(_ call: RoutedRequest) throws(Problem) {
        try respond(to: call, with: readiness)
    }

    /// Reports whether writes succeed. It needs no token, so it omits the summary, which names members.
    func health(_ call: RoutedRequest) throws(Problem) {
        let isStrict = try call.query.flag("strict")
        let level = verdict().health
        let passes = isStrict ? level == .ok : level != .unavailable
        if passes, call.exchange.request.method == .options { return call.exchange.respond(call.siblings.options) }
        call.exchange.respond(.json(["health": level], status: passes ? .ok : .serviceUnavailable))
    }

    /// Why the node should not get requests now; nil if it should.
    package var unreadiness: String? { readiness.lazy.compactMap(\.failure).first }

    private var readiness: [Check] {
        [Check(name: "running", failure: lifecycle.isStopping ? "the node is shutting down" : nil)] + checks()
    }

    private func respond(to call: RoutedRequest, with checks: [Check]) throws(Problem) {
        let excluded = call.query.all("exclude")
        if let unknown = excluded.first(where: { name in !checks.contains { $0.name == name } }) {
            throw Query.invalid("exclude", unknown, "one of", checks.map(\.name))
        }
        let isVerbose = try call.query.flag("verbose")
        let counted = checks.filter { !excluded.contains($0.name) }
        let passes = counted.allSatisfy { $0.failure == nil }
        if passes, call.exchange.request.method == .options { return call.exchange.respond(call.siblings.options) }
        var lines = passes ? ["ok"] : ["not ok"]
        if isVerbose || !passes {
            lines = checks.map { check in
                if excluded.contains(check.name) { return "[+]\(check.name) excluded: ok" }
                return check.failure.map { "[-]\(check.name) failed: \($0)" } ?? "[+]\(check.name) ok"
            }
            let ignored = call.query.names.filter { !Self.parameters.contains($0) }
            lines += ignored.map { "ignored the unknown parameter \($0.excerpt)" }
        }
        call.exchange.respond(.text(lines.joined(separator: "\n") + "\n", status: passes ? .ok : .serviceUnavailable))
    }
}
