import TandemAPI
import TandemBroker
import TandemRaft
import TandemReplica
import TandemStorage

// The problems reported in `/status`.
extension ReplicaCore {
    func problems(_ status: RaftStatus, refusals: [NodeID: AppendRefusal]) -> [ReplicaStatus.Problem] {
        if let teller = status.removedBy {
            let detail = "This node was removed from the cluster while it was unreachable, according to \(teller)."
            return [.init(name: .notAMember, detail: detail + Self.wayBack)]
        }
        if context.isRemoved {
            return [.init(name: .notAMember, detail: "This node was removed from the cluster." + Self.wayBack)]
        }
        if let claim = requests.claim {
            let hasMessages = applier.broker.messageCount > 0
            return [claim.problem(for: context.identity.id, at: context.settings.url, hasMessages: hasMessages)]
        }
        if let divergence = status.divergence {
            return [.init(name: .promotedApart, detail: promotedApart(divergence, status))]
        }
        if context.node.isPromoting { return [.init(name: .promoting, detail: Self.promoting)] }
        var found: [ReplicaStatus.Problem] = []
        if !strangers.isEmpty { found.append(.init(name: .differentMembers, detail: separateClusters)) }
        if let difference = status.historyDifference {
            found.append(.init(name: .historyDiffers, detail: historyDiffers(difference)))
            if difference.verdict != .open { return found }
        }
        for peer in status.peers where peer.historyDiffers && status.historyDifference == nil {
            found.append(.init(name: .historyDiffers, detail: hasStopped(peer.id), member: peer.id))
        }
        if status.leader == nil { found.append(.init(name: .noPrimary, detail: noPrimary)) }
        let blocked = blockedProblem(refusals: refusals)
        let own = [spaceProblem(as: status.role), slowDiskProblem, health.problem, clockProblem, blocked]
        found += own.compactMap { $0 }
        for peer in status.peers where peer.isOut {
            found.append(.init(name: .degraded, detail: degraded(without: peer), member: peer.id))
        }
        if let problem = formatReport.mixedVersions { found.append(problem) }
        if lacksBackup(status) { found.append(.init(name: .degraded, detail: withoutBackup(status))) }
        for peer in status.peers where !peer.isAvailable {
            found.append(.init(name: .memberUnreachable, detail: unreachable(peer.id), member: peer.id))
        }
        found += status.peers.compactMap { stallProblem(of: $0, lastRefusal: refusals[$0.id]) }
        return found + status.peers.compactMap(missingSpaceProblem)
    }

    private func stallProblem(of peer: RaftStatus.Peer, lastRefusal: AppendRefusal?) -> ReplicaStatus.Problem? {
        guard let stall = peer.stall else { return nil }
        let detail = "Node \(peer.id) responds, but has stored no entry for \(stall.components.seconds) s. "
        // A refusal from before the stall is not its cause.
        let refusal = lastRefusal.flatMap { context.now.since($0.time) <= stall ? $0 : nil }
        let usual = "Check its disk and its link."
        let advice = refusal?.advice(about: peer.id, otherwise: usual) ?? usual
        return .init(name: .memberStalled, detail: detail + advice, member: peer.id)
    }

    private var slowDiskProblem: ReplicaStatus.Problem? {
        guard let average = context.node.slowDiskAverage else { return nil }
        let milliseconds = Int(average / .milliseconds(1))
        let detail = "The disk of node \(context.identity.id) takes \(milliseconds) ms for a write on average."
        return .init(name: .diskSlow, detail: detail + " Reduce its other load, or use a faster disk.")
    }

    /// A backup sends no entries, so it can't tell when its links work again. It reports them long enough for an alert.
    private func blockedProblem(refusals: [NodeID: AppendRefusal]) -> ReplicaStatus.Problem? {
        guard let time = context.node.lastBlocked, context.now.since(time) < .seconds(900), !context.node.isLeaderReady
        else { return nil }
        let detail =
            "Node \(context.identity.id) stepped down as primary, because the other members received its heartbeats "
            + "but stored none of its entries. "
        let recent = refusals.filter { time.since($0.value.time) <= context.settings.raft.stallTimeout }
        let first = recent.min { $0.key < $1.key }
        let usual = "Check the MTU and the firewalls of its network."
        let advice = first.map { $0.value.advice(about: $0.key, otherwise: usual) } ?? usual
        return .init(name: .replicationBlocked, detail: detail + advice)
    }

    /// Reports a round trip of half the election timeout or more, at which one late reply can cause an election.
    func distanceNotice(about member: ReplicaStatus.Member) -> ReplicaStatus.Problem? {
        let timeout = context.settings.raft.electionTimeout / Duration.milliseconds(1)
        guard let roundTrip = member.roundTripMilliseconds, roundTrip >= timeout / 2 else { return nil }
        // Five round trips, rounded up to a multiple of 250 ms, so that jitter rarely changes the advice.
        let advised = (Int(roundTrip * 5) / 250 + 1) * 250
        let detail =
            "The round trip to node \(member.id) takes \(Int(roundTrip)) ms, and the election timeout is only "
            + "\(Int(timeout)) ms. Restart each node with --election-timeout \(advised)ms."
        return .init(name: .memberDistant, detail: detail, member: member.id)
    }

    /// Says why a learner that asks to become a voter is not one yet.
    func learnerNotice(about peer: RaftStatus.Peer) -> ReplicaStatus.Problem? {
        let reason: String
        switch peer.voterRefusal {
        case .lagging(peer.id, _) where !peer.isAvailable:
            reason = "it responds. Check its /status, or run tandem member remove \(peer.id) if it is lost."
        case .lagging(peer.id, _): reason = "it has caught up."
        case .lagging(let voter, _):
            reason = "voter \(voter) has caught up. Start \(voter), or run tandem member remove \(voter) if it is lost."
        case .witnessRules: reason = "you remove a voter or the witness, because a witness allows only two voters."
        default: return nil
        }
        return .init(name: .learnerWaiting, detail: "\(peer.id) remains a learner until \(reason)", member: peer.id)
    }

    /// Set if the operator listed other members, but this node is the only one, as after a first start without a list.
    var soleMemberNotice: ReplicaStatus.Problem? {
        let own = context.identity
        guard context.node.membership.members.map(\.identity) == [own] else { return nil }
        let others = context.settings.flagged.keys.filter { $0 != own.id }.sorted()
        guard !others.isEmpty else { return nil }
        let names = others.map(\.rawValue).joined(separator: " and ")
        let detail =
            "Node \(own.id) is the only member of its cluster, so messages have one copy. The member list can't add "
            + "\(names) to an existing cluster. To add a node and keep the messages, start it with --join "
            + "\(context.settings.url) instead of the list. Only a witness keeps --witness. Then, or to stay a single "
            + "node, restart \(own.id) without the list."
        return .init(name: .noFaultTolerance, detail: detail)
    }

    var formatReport: FormatReport {
        let membership = context.node.membership
        let isPrimary = context.node.role == .leader
        let offers = peers.formats.filter { member, _ in membership[member] != nil }
        return FormatReport(
            node: context.identity.id,
            current: membership.format,
            settings: context.settings.raft,
            offers: isPrimary ? offers.map { (member: $0.0, format: $0.1) } : []
        )
    }

    /// With its old directory, the node would restart as the removed member.
    private static let wayBack =
        " Stop it. To add it again, move its data directory aside and start it with --join and the URL of a member."

    private static let promoting =
        "This node is being promoted. It copies its log, so that the ids of lost messages are not assigned again, and "
        + "then becomes the primary."

    private var separateClusters: String {
        let nodes = strangers.map { "\($0.id) at \($0.url)" }.joined(separator: ", ")
        return "These listed members belong to other clusters, which have their own primaries and messages: \(nodes). "
            + "A backup must be restored on only one machine. Run tandem doctor with the --url of each node."
    }

    private var noPrimary: String {
        let voters = context.node.membership.voters
        let silent = voters.compactMap { voter in whyUnreachable(voter.id).map { "\(voter.id) at \($0)" } }
        let reasons = silent.isEmpty ? "" : " No response from " + silent.joined(separator: "; ") + "."
        let isWitness = context.node.membership[context.identity.id]?.kind == .witness
        let exception = isWitness ? "" : ", except reads of messages with consistency=stale"
        return "No primary is known. Without one, writes and reads fail with 503\(exception).\(reasons) "
            + (pairAdvice ?? quorumAdvice)
    }

    /// The advice for a voter of a pair without a witness, which has every acknowledged message.
    private var pairAdvice: String? {
        let (own, voters) = (context.identity.id, context.node.membership.voters)
        let isPair = voters.count == 2 && voters.allSatisfy { $0.kind == .voter }
        let isLossless = mayLackAfter == nil
        guard isPair, isLossless, let other = voters.first(where: { $0.id != own })?.id else { return nil }
        return "Start \(other), or make it reachable. An election requires both voters. If their addresses changed, "
            + "restart this node with --voter ID=URL for each. If \(other) is permanently lost, run tandem promote "
            + "--url \(context.settings.url). That loses no acknowledged message, unless \(other) was promoted earlier."
    }

    private var quorumAdvice: String {
        let membership = context.node.membership
        return "Start the stopped nodes, or make them reachable. An election requires \(membership.quorum) of "
            + "\(membership.voters.count) voters, including one with the latest messages. If their addresses changed, "
            + "restart this node with --voter ID=URL for each. If no primary is elected, run tandem doctor."
    }

    private func promotedApart(_ divergence: Divergence, _ status: RaftStatus) -> String {
        let (other, here) = (divergence.peer, context.identity.id)
        let choice = " Keep both data directories. To compare the sides, run tandem doctor."
        if let last = divergence.holding {
            guard last > divergence.epoch.fork else {
                return "\(other) was promoted and may lack acknowledged messages that this node has, with any id up "
                    + "to \(last)." + choice
            }
            return "\(other) was promoted and may lack acknowledged messages: its log diverges after id "
                + "\(divergence.epoch.fork), and this node has messages up to \(last)." + choice
        }
        guard divergence.epoch.number == status.epoch.number else {
            return "\(other) is in epoch \(divergence.epoch.number), which does not follow this node's epoch "
                + "\(status.epoch.number): it was promoted more than once without this node." + choice
        }
        return "Split brain: \(here) and \(other) were both promoted. Both have stopped serving." + choice
    }

    private func degraded(without backup: RaftStatus.Peer) -> String {
        let held = backup.match == .zero ? "" : " It has replicated the log up to entry \(backup.match)."
        return
            "Backup \(backup.id) is out of sync, so only this node has the newest messages. It acknowledges writes "
            + "with copies=1, unless they require two (--min-copies). If this node fails, the cluster waits for it. "
            + "Start \(backup.id), or free space if its disk is full; it catches up automatically." + held
            + carriedWithout(backup)
    }

    /// A backup that continues from a snapshot discards its log, and gets the older messages back with their carries.
    private func carriedWithout(_ backup: RaftStatus.Peer) -> String {
        let lacksCarries = backup.match.rawValue < applier.broker.directory.newestIndex ?? 0
        guard lacksCarries, context.directory.log.summary.base.index > .zero else { return "" }
        return " Compaction has moved older messages, so until then they may have only one copy too."
    }

    /// Whether this node leads a pair with a witness that has lost a data voter, and has no committed replacement.
    func lacksBackup(_ status: RaftStatus) -> Bool {
        guard status.role == .leader else { return false }
        return context.node.membership.lacksBackup || formerMembership(status)?.lacksBackup == true
    }

    private func withoutBackup(_ status: RaftStatus) -> String {
        guard context.node.membership.lacksBackup else {
            return "No node can replace this primary yet. Wait until the current membership change is committed."
        }
        let only = "The cluster has only one voter and a witness, so messages are acknowledged with copies=1. "
        // Only a learner that asks for the vote gets it. An off-site copy never asks.
        if let applicant = status.peers.first(where: { $0.voterRefusal != nil }) {
            return only + "\(applicant.id) becomes a voter once it has caught up."
        }
        let learner = context.node.membership.members.first { $0.kind == .learner }
        guard let learner else { return only + "Start another node with --join." }
        return only + "Start another node with --join, or run tandem member promote \(learner.id)."
    }

    private func unreachable(_ peer: NodeID) -> String {
        let reason = whyUnreachable(peer).map { " at \($0)" } ?? ""
        return switch context.node.membership[peer]?.kind {
        case .witness: "Witness \(peer) is unreachable\(reason). Until it returns, losing a voter stops the cluster."
        case .voter, .learner, nil:
            "\(peer) is unreachable\(reason). Until it returns, new messages have one copy fewer."
        }
    }

    /// Describes why a member is unreachable: the address that was tried, and the error.
    private func whyUnreachable(_ member: NodeID) -> String? {
        peers.channels[member]?.route.failure.map { "\($0.url): \($0.reason)" }
    }
}

extension Membership {
    fileprivate var lacksBackup: Bool { members.contains { $0.kind == .witness } && voters.count == 2 }
}
