import TandemFormat
package import TandemRaft
import TandemStorage

/// A member as an operator lists it on the command line, before it has an incarnation.
package struct ListedMember: Hashable, Sendable {
    package var id: NodeID
    package var kind: Membership.Member.Kind
    /// For example `http://127.0.0.1:12345`, without a slash at the end.
    package var url: String

    package init(id: NodeID, kind: Membership.Member.Kind, url: String) {
        self.id = id
        self.kind = kind
        self.url = url
    }
}

/// Creates a cluster from nodes that have never belonged to one.
///
/// The first listed voter is the founder. Once every member confirms that it has no cluster and the same list, the
/// founder persists the bootstrap record, and only then announces it. Every member repeats the announcement, also after
/// a restart, until all have persisted it. A node that lost its disk has a new incarnation, which is not in the record.
final class ClusterBootstrap {
    private typealias Replies = [NodeID: Result<BootstrapReply, NoReply>]

    /// An existing cluster's claim that this node is its member, although the data directory is new.
    var claim: Claim?
    private unowned let node: NodeLifecycle
    private let listed: [ListedMember]
    private let peers: [ListedMember]
    /// The result of the last poll, on a node other than the founder.
    private var polled: Replies = [:]
    /// The peers that have not confirmed the announcement.
    private var unconfirmed: [ListedMember]
    private var retryDelay: Duration
    private var mustAwaitClaim: Bool
    /// The peers that were last reported to belong to other clusters.
    private var strangers: [ListedMember] = []

    init(_ node: NodeLifecycle, listed: [ListedMember]) {
        self.node = node
        self.listed = listed
        peers = listed.filter { $0.id != node.own.id }
        unconfirmed = peers
        retryDelay = node.settings.tuning.bootstrapRetry
        mustAwaitClaim = node.settings.claimWait > .zero
    }

    private var founder: NodeID? { listed.first { $0.kind == .voter }?.id }
    var isFounder: Bool { founder == node.own.id }

    func step() throws {
        if let record = try BootstrapRecord.read(from: node.directory) {
            if record.hasMembers { try announce(record) }
        } else if mustAwaitClaim {
            // This node may be a member that lost its directory. Its cluster can survive on a node that is not listed.
            mustAwaitClaim = false
            node.retry(after: node.settings.claimWait)
        } else {
            try send(nil, to: peers, then: isFounder ? found : awaitFounder)
        }
    }

    private func retry(_ blocker: BootstrapBlocker?) { node.retry(after: retryDelay, because: blocker) }

    /// Polls the peers in parallel, or announces a record to them.
    private func send(_ record: BootstrapRecord?, to peers: [ListedMember], then: @escaping (Replies) throws -> Void)
        throws
    {
        var request = BootstrapRequest(from: node.own.id.rawValue, list: listed.map(BootstrapRequest.Listed.init))
        request.founded = record.map { .init(cluster: $0.cluster, membership: $0.membership) }
        var replies: Replies = [:]
        if peers.isEmpty { try then(replies) }
        for peer in peers {
            node.shell.send(request, to: peer.url, timeout: .seconds(1)) { reply in
                replies[peer.id] = reply
                if replies.count == peers.count { try then(replies) }
            }
        }
    }

    private func existingCluster(in replies: Replies) -> BootstrapBlocker? {
        for peer in peers {
            guard case .success(let reply) = replies[peer.id], let cluster = reply.cluster else { continue }
            return .clusterExists(peer: peer, cluster: cluster)
        }
        return nil
    }

    private var claimed: BootstrapBlocker? {
        guard let claim, claim.counts(now: node.shell.now) else { return nil }
        return .claimed(claim, id: node.own.id, url: node.settings.url)
    }

    private func awaitFounder(_ replies: Replies) {
        // Report an existing cluster only after two polls, because its announcement may still be in flight.
        let existing = existingCluster(in: polled).flatMap { _ in existingCluster(in: replies) }
        retry(existing ?? claimed ?? .waitingToBeTold)
        polled = replies
    }

    private func found(_ replies: Replies) throws {
        if let blocker = existingCluster(in: replies) ?? claimed { return retry(blocker) }
        var members: [Membership.Member] = []
        var missing = [String]()
        var cutOff = [String]()
        var format = node.settings.raft.offeredFormat
        for peer in listed {
            var incarnation = node.own.incarnation
            switch replies[peer.id] {
            case nil: break
            case .failure(let failure): missing.append("\(peer.id) (\(failure.message))")
            case .success(let reply):
                guard reply.sameList else { return retry(.differentLists(peer: peer.id)) }
                guard let sender = reply.sender, sender.id == peer.id,
                    !members.contains(where: { $0.incarnation == sender.incarnation })
                else { return retry(.anotherNode(url: peer.url, listed: peer.id, found: reply.id)) }
                if let reason = reply.senderUnreachable { cutOff.append("\(peer.id) (\(reason))") }
                format = min(format, reply.reads.map { Format(rawValue: $0) ?? .latest } ?? .first)
                incarnation = sender.incarnation
            }
            members.append(Membership.Member(id: peer.id, kind: peer.kind, incarnation: incarnation, url: peer.url))
        }
        guard missing.isEmpty else { return retry(.waitingFor(missing)) }
        // Don't bootstrap while a peer can't reach this node, the first primary, at its listed URL.
        guard cutOff.isEmpty else { return retry(.unreachable(at: node.settings.url, from: cutOff)) }
        let record = BootstrapRecord(cluster: node.shell.newClusterID, membership: Membership(members, format: format))
        guard try node.attempt({ try record.persist(in: node.directory) }) else { return retry(nil) }
        node.shell.log(.notice, "bootstrapped a new cluster", ["cluster": "\(record.cluster)"])
        // Announce to the peers before starting this node, so that they can vote in the first election.
        try send(record, to: peers) { [self] _ in try node.step() }
    }

    private func announce(_ record: BootstrapRecord) throws {
        try send(record, to: unconfirmed) { [self] replies in
            unconfirmed.removeAll { peer in
                guard case .success(let reply) = replies[peer.id] else { return false }
                if reply.cluster == record.cluster.description { return true }
                // Keep asking a peer that was meant to be a member, but that a restore has left out.
                if reply.sameList, record.membership[peer.id] == nil { return false }
                // Retry if the expected incarnation has not persisted the record yet. Another incarnation is a
                // mismatch.
                if reply.cluster == nil, reply.sender == record.membership[peer.id]?.identity { return false }
                let details = ["peer": "\(peer.id)", "url": peer.url, "itsCluster": reply.cluster ?? "none"]
                node.shell.log(.warning, "the node at this address is not the initial member of the cluster", details)
                return true
            }
            reportStrangers(in: replies)
            if !unconfirmed.isEmpty { retry(nil) }
            retryDelay = min(retryDelay * 2, .seconds(2))
        }
    }

    /// Reports the peers that have the same member list but another cluster, as after a restore on each machine. The
    /// report is repeated, because the replica may not have started yet.
    private func reportStrangers(in replies: Replies) {
        let found = unconfirmed.filter { peer in
            if case .success(let reply) = replies[peer.id] { reply.cluster != nil } else { false }
        }
        if !found.isEmpty || !strangers.isEmpty { node.shell.report(.strangers(found)) }
        strangers = found
    }

    func reply(to request: BootstrapRequest) throws -> Result<BootstrapReply, NoReply> {
        let isSameList = request.list == listed.map(BootstrapRequest.Listed.init)
        var unreachable: String?
        if node.cluster == nil, !isFounder {
            if let (cluster, membership) = request.founded?.membership {
                let record = BootstrapRecord(cluster: cluster, membership: membership)
                let isReadable = membership.format <= node.settings.raft.reads
                if isSameList, isReadable, membership.matches(listed), membership.recognizes(node.own) {
                    _ = try node.start(with: record)
                }
            } else if let founder, request.from == founder.rawValue {
                guard claimed == nil else {
                    return .failure(NoReply(message: "another cluster expects this node as a member; see its /status"))
                }
                // The founder must not proceed until every member has reached it at its listed URL.
                switch polled[founder] {
                case nil: return .failure(NoReply(message: "this node is starting and has not polled its peers yet"))
                case .failure(let failure): unreachable = failure.message
                case .success(let reply) where reply.id == request.from && reply.cluster == nil: break
                case .success: unreachable = "a different node has this address"
                }
            }
        }
        let reply = BootstrapReply(
            id: node.own.id.rawValue,
            incarnation: node.own.incarnation.rawValue.hexadecimal,
            cluster: node.cluster?.description,
            sameList: isSameList,
            senderUnreachable: unreachable,
            start: node.directory.recovered.boots.latest.id.hexadecimal,
            reads: node.settings.raft.offeredFormat.rawValue
        )
        return .success(reply)
    }

    /// Warns if the listed members are neither the first nor the current ones, unless only this node is listed.
    func warnIfListDiffers(from record: BootstrapRecord) throws {
        guard record.hasMembers, listed.count > 1, !record.membership.matches(listed) else { return }
        let latest = try node.directory.readableMembership()
        let current = latest ?? record.membership
        guard !current.matches(listed) else { return }
        let members = current.members.map { "\($0.kind.name) \($0.id)=\($0.url)" }.joined(separator: " ")
        let text = "the configured members differ from the cluster's membership, which takes precedence"
        let listsNonMember = listed.contains { current[$0.id] == nil }
        let remedy = "; to add a node, start it with --join instead of the list; only a witness keeps --witness"
        node.shell.log(.warning, listsNonMember ? text + remedy : text, ["cluster": members])
    }
}

extension Membership {
    fileprivate func matches(_ listed: [ListedMember]) -> Bool {
        Set(members.map { ListedMember(id: $0.id, kind: $0.kind, url: $0.url) }) == Set(listed)
    }
}
