import HTTPServer
import HTTPTypes
import Node
import Raft
import Replica

/// `GET`, `POST` and `DELETE /members`, `DELETE /members/{id}`: the members of the cluster.
extension AdministrationHandler {
    func listMembers(_ call: RoutedRequest) throws(Problem) {
        try MediaType.requireAcceptsJSON(call.exchange.request)
        let status = replica.status
        let list = MemberList(cluster: status.clusterID?.description, members: status.members.map(\.member.report))
        call.exchange.respond(.json(list))
    }

    func setMember(_ call: RoutedRequest) throws(Problem) {
        let request = call.exchange.request
        try MediaType.requireJSON(request)
        try MediaType.requireAcceptsJSON(request)
        let update = try MemberUpdate(json: request.body)
        change(call) { pending in
            relay.onPrimary(pending) { take(update, for: pending) }
        }
    }

    func removeMember(_ call: RoutedRequest) throws(Problem) {
        let request = call.exchange.request
        try MediaType.requireJSON(request)
        try MediaType.requireAcceptsJSON(request)
        let fields = try StringFields(json: request.body, names: ["id", "incarnation"], example: #"{"id":"d"}"#)
        let id = try MemberUpdate.id(fields)
        let incarnation = try MemberUpdate.incarnation(fields)
        change(call) { pending in
            relay.onPrimary(pending) {
                remove(id, incarnation, for: pending) { Problem.Members(field: $0) }
            }
        }
    }

    /// The same without a body, because some proxies drop it.
    func removeNamedMember(_ call: RoutedRequest) throws(Problem) {
        try MediaType.requireAcceptsJSON(call.exchange.request)
        let name = call.pathValues["id"] ?? ""
        guard let id = NodeID(named: name) else {
            throw Query.invalid("id", name, NodeID.rule)
        }
        let text = try call.query.one("incarnation")
        let incarnation = text.flatMap(Incarnation.init(hexadecimal:))
        if let text, incarnation == nil { throw Query.invalid("incarnation", text, MemberUpdate.incarnationRule) }
        change(call) { pending in
            relay.onPrimary(pending) {
                remove(id, incarnation, for: pending) { Problem.Members(parameter: $0) }
            }
        }
    }

    private func take(_ update: MemberUpdate, for pending: PendingRequest) {
        let status = replica.status
        let step: MembershipStep
        do throws(Problem) {
            step = try MembershipStep(towards: update, from: status.members.map(\.member))
        } catch {
            return refuse(error, status, pending)
        }
        switch step {
        case .done(let member):
            guard status.areMembersSettled else { return pending.exchange.refuse(Problem(.unsettled)) }
            answer(.ok, member, status, pending)
        case .change(let change, let member, let isLast):
            make(change, for: pending) {
                if !isLast { return answer(.accepted, member, status, pending) }
                if case .add = change { return answer(.created, member, status, pending) }
                answer(.ok, member, status, pending)
            }
        }
    }

    /// - Parameter named: the part of the request to blame.
    private func remove(
        _ id: NodeID,
        _ incarnation: Incarnation?,
        for pending: PendingRequest,
        _ named: (String) -> Problem.Members
    ) {
        let status = replica.status
        guard let member = status.members.first(where: { $0.id == id })?.member else {
            return refuse(Problem(.noSuchMember, "Member \(id) not found. See /members.", named("id")), status, pending)
        }
        guard incarnation == nil || incarnation == member.incarnation else {
            let detail = "Member \(id) has a different incarnation. See /members."
            return refuse(Problem(.memberExists, detail, named("incarnation")), status, pending)
        }
        make(.remove(id), for: pending) { answer(.ok, member, status, pending) }
    }

    /// Refuses a change. While another one is under way, this one may still become possible, so the client is told to
    /// try again.
    private func refuse(_ problem: Problem, _ status: ReplicaStatus, _ pending: PendingRequest) {
        pending.exchange.refuse(status.areMembersSettled ? problem : Problem(.unsettled))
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
        pending.exchange.respond {
            .json(MemberReport(cluster: status.clusterID?.description, member: member.report), status: code)
        }
    }
}

extension Membership.Member {
    fileprivate var report: ClusterMember {
        ClusterMember(id: id.rawValue, kind: kind.name, url: url, incarnation: incarnation.rawValue.hexadecimal)
    }
}

extension ReplicaStatus.Member {
    var member: Membership.Member { Membership.Member(id: id, kind: kind, incarnation: incarnation, url: url) }
}
