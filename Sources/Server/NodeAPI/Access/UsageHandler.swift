import Dispatch
import TandemAPI
import TandemSharedAPI

/// `GET /usage`: the largest users of a resource on this node.
struct UsageHandler: RouteHandler {
    let node: NodeContext

    func list(_ call: RoutedRequest) throws(Problem) {
        let resource: SubjectUsage.Resource = try call.query.word("by") ?? .requests
        let limit = try messages.pageLimit(call)
        guard let authorizer else { return call.exchange.respond(.json(UsageReport([]))) }
        // Ranking many subjects would delay the other connections of this thread.
        DispatchQueue.global().async {
            call.exchange.respond(.json(UsageReport(authorizer.largestUsers(of: resource, limit: limit))))
        }
    }
}
