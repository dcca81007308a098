import Messaging
import Raft
import Replica
import Storage

// What a replica knows about itself and its cluster, for people and monitoring.
extension ReplicaCore {
    /// - Parameter leaderContact: when this node last heard a leader, by `Clocks.sinceBoot`.
    func report(leaderContact: Instant?) -> ReplicaStatus {
        let status = context.node.status
        var published = ReplicaStatus(
            nodeID: context.identity.id,
            url: context.settings.url,
            // A node that joins, or was removed, counts as a learner.
            kind: context.node.membership[context.identity.id]?.kind ?? .learner,
            role: ReplicaStatus.Role(status.role)
        )
        published.incarnation = context.identity.incarnation
        published.clusterID = context.cluster
        published.epoch = status.epoch.number
        published.fork = status.epoch.fork.rawValue
        published.format = context.node.membership.format
        published.term = status.term.rawValue
        published.leader = status.leader.flatMap { leader in
            context.node.membership[leader].map { Primary(id: leader, url: peers.address(of: $0)) }
        }
        published.lastIndex = status.last.index.rawValue
        published.lastTerm = status.last.term.rawValue
        published.commitIndex = status.commit.rawValue
        published.appliedIndex = applier.broker.appliedIndex
        published.firstID = applier.broker.firstID
        published.lastID = applier.broker.lastID
        published.forgottenThrough = applier.broker.forgottenThrough
        published.retention = applier.broker.retention ?? RetentionPolicy()
        // A witness counts messages, but has none.
        published.messageCount = context.isWitness ? 0 : applier.broker.messageCount
        published.keyCount = keys.writes.count
        published.isReady = isReady(status)
        published.members = context.node.membership.members.map { member(status, $0, leaderContact) }
        published.areMembersSettled = status.membershipIndex <= status.commit
        published.hlc = clock.state.latest
        published.storageBytes = UInt64(context.directory.log.storedBytes)
        published.freeBytes = disk.diskSpace.freeBytes.map(UInt64.init)
        published.diskFull = !disk.hasSpaceForClients
        published.degraded = status.isDegraded || (status.role == .leader && lacksBackup)
        published.health = health
        published.metrics = metrics
        published.historyDiffers = status.historyDifference != nil
        published.problems = problems(status)
        return published
    }

    private func isReady(_ status: RaftStatus) -> Bool {
        guard health.isIntact, status.historyDifference == nil, requests.claim == nil else { return false }
        return switch status.role {
        case .leader: status.isLeaderReady
        case .follower:
            status.leader.map { leader in
                // Under load, the latest commits are always still on their way to this node's disk.
                let goal = receiver.primaryProgress.goal(under: leader)
                return applier.broker.appliedIndex >= (goal > .zero ? goal : status.commit).rawValue
            } ?? false
        case .preCandidate, .candidate: false
        }
    }

    private func member(
        _ status: RaftStatus,
        _ member: Membership.Member,
        _ leaderContact: Instant?
    ) -> ReplicaStatus.Member {
        var shown = ReplicaStatus.Member(id: member.id, url: member.url, kind: member.kind)
        shown.incarnation = member.incarnation
        shown.clockOffsetMilliseconds = clock.state.offsets.offset(of: member.id, now: context.now).map {
            Double($0) / 1000
        }
        if member.id == context.identity.id {
            shown.clockOffsetMilliseconds = 0
            shown.matchIndex = status.durable.rawValue
            shown.lagEntries = status.last.index.rawValue - status.durable.rawValue
            shown.lastContactMilliseconds = 0
            shown.reachable = true
        } else if let progress = status.peers.first(where: { $0.id == member.id }) {
            shown.matchIndex = progress.match.rawValue
            shown.lagEntries = status.last.index.rawValue - min(progress.match, status.last.index).rawValue
            shown.lastContactMilliseconds = progress.lastContact.map { Self.milliseconds(context.now.since($0)) }
            shown.reachable = progress.isAvailable
        } else if status.leader == member.id {
            shown.lastContactMilliseconds = leaderContact.map { Self.milliseconds(Clocks.sinceBoot().since($0)) }
            shown.reachable = !peers.reachability.isGone(member.id, now: context.now)
        } else if peers.reachability.isGone(member.id, now: context.now) {
            shown.reachable = false
        }
        return shown
    }

    private static func milliseconds(_ duration: Duration) -> Int {
        Int(duration.wholeNanoseconds / 1_000_000)
    }
}

extension ReplicaStatus.Role {
    init(_ role: RaftElection.Role) {
        switch role {
        case .follower: self = .follower
        case .preCandidate: self = .preCandidate
        case .candidate: self = .candidate
        case .leader: self = .leader
        }
    }
}
