import TandemAPI
import TandemHTTPServer
import TandemNodeRuntime
import TandemReplica
import TandemSharedAPI

/// `/status`. Every node responds immediately, in any state.
struct StatusHandler: RouteHandler {
    let node: NodeContext
    let reportedHealth: ReportedHealth

    func report(_ call: RoutedRequest) throws(Problem) {
        let consumers = ConsumerReport(node: node)
        let measured = consumers.measuredStatus()
        let credentials = configuration.server.credentials
        var status = ClusterStatus(measured, credentials, version: configuration.version, uptime: node.lifecycle.uptime)
        status.setSchemes(for: call.exchange.request)
        let report = StatusReport(status: status, keyCount: measured.keyCount, consumers: consumers.summary)
        try call.respond(verdict(of: measured), details: report)
    }

    /// The verdict alone, for `/health`.
    var verdict: HealthVerdict { verdict(of: ConsumerReport(node: node).statusWithoutNotices()) }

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
