import TandemAPI
import TandemHTTPServer
import TandemNodeRuntime
import TandemReplica
import TandemSharedAPI

/// `/status`. Every node responds immediately, in any state.
struct StatusHandler: RouteHandler {
    let node: NodeContext
    let queues: (any QueueFeature)?
    let reportedHealth: ReportedHealth

    func report(_ call: RoutedRequest) throws(Problem) {
        let measured = measuredStatus()
        let credentials = configuration.server.credentials
        var status = ClusterStatus(measured, credentials, version: configuration.version, uptime: node.lifecycle.uptime)
        status.setSchemes(for: call.exchange.request)
        let consumers = queues?.summary ?? ConsumerSummary()
        let report = StatusReport(status: status, keyCount: measured.keyCount, consumers: consumers)
        try call.respond(verdict(of: measured), details: report)
    }

    /// The verdict alone, for `/health`.
    var verdict: HealthVerdict { verdict(of: statusWithoutNotices()) }

    func measuredStatus() -> ReplicaStatus {
        var status = statusWithoutNotices()
        queues?.addNotices(to: &status)
        for detail in authorizer?.refusals ?? [] {
            status.consumerNotices.append(.init(name: .subjectRefused, detail: detail))
        }
        if let detail = authorizer?.oldSecretNotice {
            status.consumerNotices.append(.init(name: .oldSecretInUse, detail: detail))
        }
        return status
    }

    /// Enough for the verdict, which ignores notices.
    private func statusWithoutNotices() -> ReplicaStatus {
        var status = replica.measuredStatus()
        if let detail = node.server.connectionProblem {
            status.problems.append(.init(name: .connectionsFull, detail: detail))
        }
        queues?.addProblems(to: &status)
        return status
    }

    private func verdict(of measured: ReplicaStatus) -> HealthVerdict {
        measured.verdict(
            reported: measured.leader.flatMap { reportedHealth[$0.id] },
            reachesPrimary: node.relay.probe.checkLink(knowing: measured)
        )
    }
}

extension ClusterStatus {
    fileprivate mutating func setSchemes(for request: Request) {
        node.url = request.clientURL(node.url)
        leader = leader.map { Leader(id: $0.id, url: request.clientURL($0.url)) }
        for index in members.indices { members[index].url = request.clientURL(members[index].url) }
    }
}
