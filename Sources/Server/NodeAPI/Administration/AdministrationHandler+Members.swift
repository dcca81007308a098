import HTTPAPI
import HTTPServer
import HTTPTypes
import Node
import Raft
import Replica
import TandemAPI

/// `GET`, `POST` and `DELETE /members`, `DELETE /members/{id}`: the members of the cluster.
extension AdministrationHandler {
    func listMembers(_ call: RoutedRequest) throws(Problem) {
        try MediaType.requireAcceptsJSON(call.exchange.request)
        let status = replica.status
        let members = status.members.map { $0.member.report(for: call.exchange.request) }
        call.exchange.respond(.json(MemberList(cluster: status.clusterID?.description, members: members)))
    }

    func setMember(_ call: RoutedRequest) throws(Problem) {
        let fields = try fields(of: call, ["id", "kind", "url", "incarnation"], example: #"{"id":"d","kind":"voter"}"#)
        submit(try MemberUpdate(fields), call) { .init(field: $0) }
    }

    func removeMember(_ call: RoutedRequest) throws(Problem) {
        let fields = try fields(of: call, ["id", "incarnation"], example: #"{"id":"d"}"#)
        let id = try MemberUpdate.id(fields)
        let incarnation = try MemberUpdate.incarnation(fields)
        submit(MemberUpdate(id, incarnation, isRemoval: true), call) { .init(field: $0) }
    }

    /// Like `removeMember`, but without a request body, because some proxies drop it.
    func removeNamedMember(_ call: RoutedRequest) throws(Problem) {
        try MediaType.requireAcceptsJSON(call.exchange.request)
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
        change(call) { pending in relay.onPrimary(pending) { apply(update, for: pending, named) } }
    }

    private func apply(_ update: MemberUpdate, for pending: PendingRequest, _ named: (String) -> Problem.Members) {
        let status = replica.status
        switch update.step(from: status.members.map(\.member), isCommitted: status.areMembersSettled) {
        case .unsettled: pending.exchange.refuse(Problem(.unsettled))
        case .rejected(let rejection): pending.exchange.refuse(update.problem(rejection, named))
        case .done(let member): answer(.ok, member, status, pending)
        case .change(let change, let member, let isLast):
            make(change, for: pending) {
                if !isLast { return answer(.accepted, member, status, pending) }
                if case .add = change { return answer(.created, member, status, pending) }
                answer(.ok, member, status, pending)
            }
        }
    }

    private func make(
        _ change: MembershipChange,
        for pending: PendingRequest,
        then body: @escaping @Sendable () -> Void
    ) {
        replica.changeMembership(change) { outcome in
            switch outcome {
            case .changed: body()
            case .refused(let refusal): pending.exchange.refuse(Problem(refusal))
            case .notAccepted(let reason): relay.settle(pending, after: reason)
            }
        }
    }

    private func answer(
        _ code: HTTPResponse.Status,
        _ member: Membership.Member,
        _ status: ReplicaStatus,
        _ pending: PendingRequest
    ) {
        let report = member.report(for: pending.exchange.request)
        pending.exchange.respond {
            .json(MemberReport(cluster: status.clusterID?.description, member: report), status: code)
        }
    }
}

extension Membership.Member {
    fileprivate func report(for request: Request) -> ClusterMember {
        let url = request.clientURL(self.url)
        return ClusterMember(id: id.rawValue, kind: kind.name, url: url, incarnation: incarnation.rawValue.hexadecimal)
    }
}

extension ReplicaStatus.Member {
    var member: Membership.Member { Membership.Member(id: id, kind: kind, incarnation: incarnation, url: url) }
}
