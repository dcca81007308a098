import Logging
import Raft
import Replica
import Storage
import Synchronization

// Joining a cluster that exists.
extension ClusterBootstrap {
    private static let askingInterval = Duration.milliseconds(500)
    /// The pause before asking again whether there is room for another voter. An operator has to make it.
    private static let spaceCheckInterval = Duration.seconds(1)

    /// How often a node looks for a later membership before it asks.
    private static let looksMax = 10

    /// Asks once to be admitted. Once it is, this node records its cluster, and the replica begins.
    func requestAdmission() throws {
        guard let joining else { preconditionFailure("\(configuration.id) has no cluster to join") }
        // A cluster that addresses this node has given it the name already.
        if joining.joinRequest.replacesSameName, speaking.withLock({ $0 == nil }) {
            switch joining.removeSameNameMember() {
            case .gone: break
            case .stays(let reason):
                report(.joining(url: joining.joinRequest.url, reason: reason))
                return pause(Self.askingInterval)
            case .lives(let url):
                let reason =
                    "member \(own.id) is still running at \(url), and --rejoin would remove it. Stop that member "
                    + "first, or give this node a different --id"
                isStopping.store(true, ordering: .sequentiallyConsistent)
                return inbox.send(.replica(.failed(reason)))
            }
        }
        let answer = joining.ask(isNew: true)
        // A primary would have said what this node is. There may be none before this node votes for one.
        if answer.isFromNoPrimary, let cluster = speaking.withLock({ $0 }) {
            logger.notice("added to a cluster", metadata: ["cluster": "\(cluster)"])
            let isWitness = joining.joinRequest.kind == .witness
            return try accept(BootstrapRecord(cluster: cluster, membership: .empty, isWitness: isWitness))
        }
        switch answer {
        case .member(let cluster, let kind):
            logger.notice("joined a cluster", metadata: ["cluster": "\(cluster)", "as": "\(kind.name)"])
            try accept(BootstrapRecord(cluster: cluster, membership: .empty, isWitness: kind == .witness))
        case .later(let reason), .refused(let reason), .notYet(let reason):
            report(.joining(url: joining.joinRequest.url, reason: reason))
            pause(Self.askingInterval)
        case .unreachable(let reason):
            report(.nobodyToJoin(url: joining.joinRequest.url, reason: reason))
            pause(Self.askingInterval)
        }
    }

    /// Ends a node that has a cluster of its own, because it was first started without --join: it would take messages
    /// that the other cluster never gets.
    func requireTheClusterOf(_ url: String) throws {
        guard directory.identity.bootstrap != nil, let own = identity?.cluster else { return }
        while !mustStop, try directory.everyKnownMember().count == 1 {
            let answer = peers.ask(ListedMember(id: configuration.id, kind: .voter, url: url), founded: nil)
            if case .success(let reply) = answer {
                guard let other = reply.cluster, other != own.description else { return }
                let reason =
                    "--join points to cluster \(other), but this node bootstrapped its own cluster, \(own), when it "
                    + "first started without --join. To join, empty its data directory, which deletes its messages. "
                    + "To keep its own cluster, omit --join"
                return inbox.send(.replica(.failed(reason)))
            }
            pause(Self.askingInterval)
        }
    }

    /// Asks until this node has the kind it was started for: the primary makes a learner that has caught up a voter.
    /// This happens once. What an operator changes later stays, whatever the flags of the next start are.
    func reachRequestedRole() throws {
        guard let joining, let cluster = identity?.cluster, isNewcomer else { return }
        var isNew = false
        var hasSaidWhy = false
        var looks = 0
        while !mustStop {
            // The answer may have been lost, or this node killed before it noted it, and an operator may have changed
            // its kind since: a node that seems to be a voter already gives the cluster time to say so.
            let kinds = try directory.kinds(of: own)
            if kinds.dropLast().contains(joining.joinRequest.kind) { return try settleIn() }
            if joining.joinRequest.kind == .voter, kinds.last == .voter, looks < Self.looksMax {
                looks += 1
                pause(Self.askingInterval)
                continue
            }
            switch joining.ask(isNew: isNew) {
            case .member(cluster, joining.joinRequest.kind): return try settleIn()
            case .member(cluster, _): isNew = false
            case .later, .unreachable: break
            case .notYet(let reason):
                if !hasSaidWhy {
                    logger.notice(
                        "this node remains a learner until the cluster promotes it",
                        metadata: ["wished": "\(joining.joinRequest.kind.name)", "reason": "\(reason)"]
                    )
                }
                hasSaidWhy = true
                pause(Self.spaceCheckInterval)
            case .member(let other, _): return reportOther(other, than: cluster, at: joining.joinRequest.url)
            case .refused(let reason):
                guard !isNew, try mayBeUnknown() else {
                    return logger.warning(
                        "the cluster rejected the role change; this node keeps its current role",
                        metadata: ["wished": "\(joining.joinRequest.kind.name)", "reason": "\(reason)"]
                    )
                }
                // Another cluster would get a member that never takes part in it.
                guard let asked = joining.cluster() else { break }
                guard asked == cluster else { return reportOther(asked, than: cluster, at: joining.joinRequest.url) }
                isNew = true
            }
            pause(Self.askingInterval)
        }
    }

    /// Whether the entry that added this node may never have been committed, so that it has to ask again as a new one.
    /// A member that was removed never does. Nor does a former witness that is to be something else now: its log has
    /// gaps where the messages were.
    private func mayBeUnknown() throws -> Bool {
        let isWhatItWas = !directory.identity.isWitness || joining?.joinRequest.kind == .witness
        return try isWhatItWas && directory.committedKinds(of: own).isEmpty
    }

    private func reportOther(_ other: ClusterID, than own: ClusterID, at url: String) {
        logger.error(
            "the --join node belongs to a different cluster",
            metadata: ["url": "\(url)", "its": "\(other)", "own": "\(own)"]
        )
    }

    /// A node that formed its cluster had its kind from the start.
    private var isNewcomer: Bool {
        directory.identity.bootstrap == nil && !directory.identity.hasSettledIn
    }

    private func settleIn() throws {
        while !mustStop {
            do throws(StorageError) {
                return try directory.settleIn()
            } catch {
                guard error.isShortage else { throw error }
                pause(Self.askingInterval)
            }
        }
    }

    /// Answers peers while this node belongs to no cluster.
    ///
    /// An operator can add a node that can't reach the one it asks. Its cluster then addresses it by the incarnation
    /// that the node itself drew, which nobody else could know. If the node does reach the primary, it waits for the
    /// answer, because the cluster may address it before the change is committed.
    func replyAsNewcomer(_ body: [UInt8]) -> PeerHTTPResponse {
        do {
            let (address, _) = try WireJSON.decodeHead(EnvelopeHeader.self, of: body)
            guard joining != nil else {
                if let found = Claim(address, at: own, in: nil, now: Clocks.monotonic()) {
                    claim.withLock { $0 = found }
                }
                return .unavailable("this node has no cluster yet")
            }
            guard address.to == own else {
                return .unavailable("this node has no cluster yet, and the request is for a different node")
            }
            speaking.withLock { $0 = address.cluster }
            return .unavailable("this node is joining the cluster; retry")
        } catch {
            return .malformed("invalid peer request: \(error)")
        }
    }
}
