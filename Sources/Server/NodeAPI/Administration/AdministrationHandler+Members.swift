import HTTPTypes
import TandemAPI
import TandemHTTPServer
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemSharedAPI

/// `GET`, `POST` and `DELETE /members`, `DELETE /members/{id}`: the members of the cluster.
extension AdministrationHandler {
    func listMembers(_ call: RoutedRequest) throws(Problem) {
        let status = replica.status
        let members = status.members.map { $0.member.report(for: call.exchange.request) }
        call.exchange.respond(.json(MemberList(cluster: status.clusterID?.description, members: members)))
    }

    func setMember(_ call: RoutedRequest) throws(Problem) {
        let fields = try messages.fields(
            of: call,
            ["id", "kind", "url", "incarnation"],
            example: #"{"id":"d","kind":"voter"}"#
        )
        submit(try MemberUpdate(fields), call) { .init(field: $0) }
    }

    func removeMember(_ call: RoutedRequest) throws(Problem) {
        let fields = try messages.fields(of: call, ["id", "incarnation"], example: #"{"id":"d"}"#)
        let id = try MemberUpdate.id(fields)
        let incarnation = try MemberUpdate.incarnation(fields)
        submit(MemberUpdate(id, incarnation, isRemoval: true), call) { .init(field: $0) }
    }

    /// Like `removeMember`, but without a request body, because some proxies drop it.
    func removeNamedMember(_ call: RoutedRequest) throws(Problem) {
        let name = call.pathValues["id"] ?? ""
        guard let id = NodeID(named: name) else {
            throw Query.invalid("id", name, NodeID.rule)
        }
        let text = try call.query.one("incarnation")
        let incarnation = text.flatMap(Incarnation.init(hexadecimal:))
        if let text, incarnation == nil { throw Query.invalid("incarnation", text, MemberUpdate.incarnationRule) }
        submit(MemberUpdate(id, incarnation, isRemoval: true), call) { .init(parameter: $0) }
    }

    private func submit(
        _ update: MemberUpdate,
        _ call: RoutedRequest,
        _ named: @escaping @Sendable (String) -> Problem.Members
    ) {
        node.administer(call) { step in
            try await step.requirePrimary()
            let status = replica.status
            func report(_ member: Membership.Member, _ code: HTTPResponse.Status) -> Response {
                let report = MemberReport(
                    cluster: status.clusterID?.description,
                    member: member.report(for: step.request)
                )
                return .json(report, status: code)
            }
            switch update.step(from: status.members.map(\.member), isCommitted: status.areMembersSettled) {
            case .unsettled: return Problem(.unsettled).response(to: step.request)
            case .rejected(let rejection): return update.problem(rejection, named).response(to: step.request)
            case .done(let member): return report(member, .ok)
            case .change(.add(let member), _, _) where member.kind == .witness && !configuration.acceptsWitness:
                let detail = "The primary was started without --min-copies. \(WitnessCopies.choice)"
                return Problem(.membershipRefused, detail, named("kind")).response(to: step.request)
            case .change(let change, let member, let isLast):
                let outcome = try await awaiting { replica.changeMembership(change, completion: $0) }
                switch outcome {
                case .notAccepted(.noQuorum): throw Problem(noQuorumToChange: member.id, among: replica.status.members)
                case .notAccepted(let reason): throw reason
                case .refused(let refusal): return Problem(refusal).response(to: step.request)
                case .changed:
                    if case .add = change, isLast { return report(member, .created) }
                    return report(member, isLast ? .ok : .accepted)
                }
            }
        }
    }
}

extension Membership.Member {
    fileprivate func report(for request: Request) -> ClusterMember {
        let url = request.clientURL(self.url)
        return ClusterMember(id: id.rawValue, kind: kind.name, url: url, incarnation: incarnation.rawValue.hexadecimal)
    }
}
