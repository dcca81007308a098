package import TandemRaft
import TandemStorage

/// The parameters with which a node joins a cluster.
package struct JoinRequest: Hashable, Sendable {
    /// The addresses of nodes of that cluster, which are tried in turn.
    package var urls: [String]
    /// The requested role. A future voter starts as a learner, and is promoted once it has caught up.
    package var kind: Membership.Member.Kind
    /// Whether this node has lost its data directory, so that the member with its name is removed first.
    package var replacesSameName: Bool

    package init(urls: [String], kind: Membership.Member.Kind, replacesSameName: Bool = false) {
        precondition(!urls.isEmpty, "a join request needs an address")
        self.urls = urls
        self.kind = kind
        self.replacesSameName = replacesSameName
    }
}

/// Adds this node to an existing cluster with the requested role. It runs once, so later role changes are kept.
final class ClusterJoin {
    private enum State {
        case replacing, applying, unconfirmed, learner, promoting, finishing, member
        /// The node was first started without `--join`, and is a cluster of its own.
        case standalone
        /// A witness has no payloads, so no node can change to or from that role.
        case incompatible
    }

    /// The cluster that sends RPCs to this incarnation. Its leader has added this node, but the change may be
    /// uncommitted.
    var addressedBy: ClusterID?
    private unowned let node: NodeLifecycle
    private let request: JoinRequest
    /// The committed roles that the primary has reported to this process.
    private var granted: Set<Membership.Member.Kind> = []
    private var hasLoggedRefusal = false
    /// The addresses that may still help, in the order in which they are tried. Never empty.
    private var targets: [String]
    /// The latest failure at each address.
    private var blockers: [String: BootstrapBlocker] = [:]

    private var target: String { targets[0] }

    init(_ node: NodeLifecycle, _ request: JoinRequest) {
        self.node = node
        self.request = request
        targets = request.urls
    }

    private func state() throws -> State {
        let (directory, identity) = (node.directory, node.directory.identity)
        if identity.cluster == nil { return request.replacesSameName && addressedBy == nil ? .replacing : .applying }
        if identity.bootstrap != nil { return try directory.everyKnownMember().count == 1 ? .standalone : .member }
        if identity.hasFinishedJoining { return .member }
        let roles = granted.union(try directory.committedKinds(of: node.own))
        if roles.contains(request.kind) || roles.contains(.voter) { return .finishing }
        if identity.isWitness != (request.kind == .witness) { return .incompatible }
        if roles.isEmpty { return .unconfirmed }
        return try directory.kinds(of: node.own).last == .voter ? .promoting : .learner
    }

    func step() throws {
        switch try state() {
        case .replacing: listMembers { [self] _, members in removePredecessor(among: members) }
        case .applying: requestAdmission()
        case .unconfirmed:
            listMembers { [self] cluster, _ in cluster == node.cluster ? requestAdmission() : stop(at: cluster) }
        // Omit the URL, so that this request can't add the node again after an operator has removed it.
        case .learner: send(MemberUpdate(node.own.id, node.own.incarnation, kind: request.kind))
        // Wait for the pending promotion to commit or be truncated. Repeating it could undo a later demotion.
        case .promoting: retry()
        case .finishing: if try !node.attempt(node.directory.recordJoined) { retry() }
        case .member: break
        case .standalone: listMembers { [self] cluster, _ in exitUnlessOwn(cluster) }
        case .incompatible: stop(because: "a change to or from witness requires an empty data directory")
        }
    }

    private func retry() { node.retry(after: node.settings.tuning.joinRetry) }

    /// Continues with the next address. Operators see the failures of all addresses.
    private func retry(_ blocker: BootstrapBlocker) {
        blockers[target] = blocker
        targets.append(targets.removeFirst())
        let failures = request.urls.compactMap { blockers[$0] }
        node.retry(after: node.settings.tuning.joinRetry, because: .joinFailures(failures))
    }

    /// Continues without the current address. Schedules nothing if that is the last one.
    private func dropTarget() {
        guard targets.count > 1 else { return }
        targets.removeFirst()
        retry()
    }

    private func retry(because reason: String) { retry(.joining(url: target, reason: reason)) }

    private func listMembers(then handle: @escaping (ClusterID, [Membership.Member]) -> Void) {
        node.shell.listMembers(at: target) { [self] result in
            switch result {
            case .success((let cluster?, let members)): handle(cluster, members)
            case .success: retry(because: "That node has no cluster yet.")
            case .failure(let failure): retry(because: failure.message)
            }
        }
    }

    /// B18: a node that lost its directory returns as a new member, so its old incarnation must be removed first.
    private func removePredecessor(among members: [Membership.Member]) {
        guard let old = members.first(where: { $0.id == node.own.id && $0.identity != node.own }) else {
            return requestAdmission()
        }
        node.shell.send(.probe(from: old.id), to: old.url, timeout: .seconds(3)) { [self] result in
            if case .success(let reply) = result, reply.sender == old.identity {
                let reason =
                    "member \(old.id) is still running at \(old.url), and --rejoin would remove it. Stop that member "
                    + "first, or give this node a different --id"
                return node.shell.report(.failed(reason))
            }
            node.shell.send(MemberUpdate(old.id, old.incarnation, isRemoval: true), to: target) { [self] reply in
                switch reply {
                case .member: requestAdmission()
                case .unreachable(let reason): retry(.joinTargetUnreachable(url: target, reason: reason))
                case .unavailable(let reason), .refused(let reason):
                    let remedy = "If the cluster has lost quorum, run tandem doctor."
                    retry(because: "Can't remove the existing member with this node's name: \(reason) \(remedy)")
                }
            }
        }
    }

    private func requestAdmission() {
        // Omit the role, so that the request is safe to repeat. Asking for "voter" would block until this node has
        // caught up, and asking for "learner" could demote it.
        let kind = request.kind == .witness ? request.kind : nil
        send(MemberUpdate(node.own.id, node.own.incarnation, kind: kind, url: node.settings.url))
    }

    private func send(_ update: MemberUpdate) {
        node.shell.send(update, to: target) { [self] reply in
            switch (reply, node.cluster, addressedBy) {
            case (.member(let cluster, _), let own?, _) where cluster != own: stop(at: cluster)
            case (.member(let cluster, let kind), let own, _):
                let isProgress = granted.insert(kind).inserted
                if own == nil { try enter(cluster, as: kind) } else if isProgress { try step() } else { retry() }
            // Start without confirmation, because the cluster may need this node's vote to elect a primary.
            case (.unreachable, nil, let cluster?), (.unavailable, nil, let cluster?):
                try enter(cluster, as: update.kind ?? .learner)
            case (.unreachable(let reason), _, _): retry(.joinTargetUnreachable(url: target, reason: reason))
            case (.unavailable(let reason), _, _), (.refused(let reason), nil, _): retry(because: reason)
            // No refusal is final, because it can come from a former primary that has never heard of this node.
            case (.refused(let reason), _, _):
                let text = "this node remains a learner until the cluster promotes it"
                if !hasLoggedRefusal { node.shell.log(.notice, text, ["wished": request.kind.name, "reason": reason]) }
                hasLoggedRefusal = true
                retry(because: reason)
            }
        }
    }

    private func enter(_ cluster: ClusterID, as kind: Membership.Member.Kind) throws {
        let record = BootstrapRecord(cluster: cluster, isWitness: kind == .witness)
        guard try node.start(with: record) else { return retry() }
        node.shell.log(.notice, "joined a cluster", ["cluster": "\(cluster)", "as": kind.name])
        try step()
    }

    private func stop(because reason: String) {
        let text = "the requested role is not available; this node keeps its current role"
        node.shell.log(.warning, text, ["wished": request.kind.name, "reason": reason])
    }

    private func stop(at other: ClusterID) {
        let details = ["url": target, "its": "\(other)", "own": node.cluster?.description ?? "none"]
        node.shell.log(.error, "the --join node belongs to a different cluster", details)
        dropTarget()
    }

    /// Exits if this node belongs to a cluster other than `other`. Messages accepted here would never reach `other`.
    private func exitUnlessOwn(_ other: ClusterID) {
        guard let own = node.cluster, own != other else {
            // This address may be another name of this node.
            dropTarget()
            return
        }
        let reason =
            "--join points to cluster \(other), but this node bootstrapped its own cluster, \(own), when it first "
            + "started without --join. To join without its messages, move its data directory aside. To keep its own "
            + "cluster, omit --join"
        node.shell.report(.failed(reason))
    }
}
