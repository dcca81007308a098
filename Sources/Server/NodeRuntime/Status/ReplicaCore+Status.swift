import TandemBroker
import TandemConsumers
import TandemRaft
import TandemReplica
import TandemStateMachine
import TandemStorage

/// The parts of the status that rarely change. A change to any of them requires rebuilding the full status.
struct StatusOutline: Equatable {
    var leader: NodeID?
    var term: Term
    var membershipIndex: LogIndex
    var areMembersSettled: Bool
    var availablePeers: Int
    /// Counted only without a primary, when a refused read names them.
    var goneMembers: Int
    var isDegraded: Bool
    var hasSpace: Bool
}

// Builds the status that operators and monitoring see.
extension ReplicaCore {
    /// - Parameter leaderContact: when this node last heard from a leader, by `Clocks.sinceBoot`.
    func report(leaderContact: Instant?, refusals: [NodeID: AppendRefusal] = [:]) -> ReplicaStatus {
        let status = context.node.status
        var published = ReplicaStatus(
            nodeID: context.identity.id,
            url: context.settings.url,
            // A joining or removed node is reported as a learner.
            kind: context.node.membership[context.identity.id]?.kind ?? .learner,
            role: ReplicaStatus.Role(status.role)
        )
        published.incarnation = context.identity.incarnation
        published.clusterID = context.cluster
        published.epoch = status.epoch.number
        published.fork = status.epoch.fork.rawValue
        published.lastRecoverable = context.node.lastRecoverable.rawValue
        published.lacksCarries = applier.lacksCarries
        published.mayLackAfter = mayLackAfter?.rawValue
        published.format = context.node.membership.format
        published.awaitsFormat = context.node.awaitsFormat
        published.term = status.term.rawValue
        published.leader = status.leader.flatMap { leader in
            context.node.membership[leader].map { Primary(id: leader, url: peers.address(of: $0)) }
        }
        published.unlistedPrimary = published.leader == nil ? status.leader : nil
        published.members = context.node.membership.members.map { member(status, $0, leaderContact) }
        published.areMembersSettled = status.membershipIndex <= status.commit
        published.formerMembership = formerMembership(status)
        published.storageBytes = UInt64(context.directory.log.storedBytes)
        let broker = applier.broker
        published.uncutBytes = UInt64(clamping: context.directory.log.uncutBytes(of: broker))
        published.freeBytes = disk.diskSpace.freeBytes.map(UInt64.init)
        published.diskFull = !disk.hasSpaceForClients
        published.degraded = status.isDegraded || lacksBackup(status)
        if case .tooFewCopies(let available) = context.node.rejection(copies: .max, bytes: 0) {
            published.availableCopies = available
        }
        published.health = health
        let compaction = broker.compaction
        published.keepHoldsLog = broker.keepHoldsLog && applier.consumers.hasKeepingConsumer
        published.cleaning = cleaning
        published.oldestIndex = context.directory.log.summary.base.index.next.rawValue
        published.isErasureOverdue =
            published.oldestIndex < compaction.erasureIndex && clock.time > compaction.erasureDeadline
            && !context.isWitness
        published.historyDiffers = status.historyDifference != nil
        updateProgress(in: &published, status)
        published.problems = problems(status, refusals: refusals) + published.retentionProblems
        published.memberNotices = published.members.compactMap(distanceNotice) + status.peers.compactMap(learnerNotice)
        if let soleMemberNotice { published.memberNotices.append(soleMemberNotice) }
        published.formatNotice = formatReport.holdNotice
        return published
    }

    /// What `tandem promote` would report now. See `RaftNode.mayLackAfter`.
    var mayLackAfter: LogIndex? {
        var promotion = Promotion(epoch: context.node.epoch.number, id: 0, acceptsLoss: false)
        promotion.lacksCarries = applier.lacksCarries
        return context.node.mayLackAfter(promotion)
    }

    /// The committed membership, if this primary has a newer one. The other members may know only the committed one, so
    /// a new voter adds no fault tolerance yet.
    func formerMembership(_ status: RaftStatus) -> Membership? {
        guard status.role == .leader, status.membershipIndex > status.commit else { return nil }
        return context.node.membership(at: status.commit)
    }

    /// Sets the fields that change with every write.
    func updateProgress(in published: inout ReplicaStatus, _ status: RaftStatus) {
        published.lastIndex = status.last.index.rawValue
        published.lastTerm = status.last.term.rawValue
        published.commitIndex = status.commit.rawValue
        let broker = applier.broker
        published.appliedIndex = broker.appliedIndex
        published.firstID = broker.firstID
        published.lastID = broker.lastID
        published.forgottenThrough = broker.forgottenThrough
        published.compactedThrough = broker.compaction.lastCarry == nil ? 0 : broker.floor
        // Update the policy and the rules here, because a linearizable read does not publish the full status.
        published.compaction = broker.compaction
        published.retention = broker.retention ?? RetentionPolicy()
        // A witness tracks the message count, but stores no messages.
        published.messageCount = context.isWitness ? 0 : broker.messageCount
        published.keyCount = keys.writes.count
        published.isReady = isReady(status, awaitsCarry: broker.awaitedCarry != nil)
        published.hlc = clock.state.latest
        published.metrics = metrics
        for place in published.members.indices {
            let id = published.members[place].id
            let match = id == context.identity.id ? status.durable : status.peers.first { $0.id == id }?.match
            guard let match else { continue }
            let assumed = match == .zero ? assumedMatch(of: published.members[place]) : nil
            let position = min(assumed ?? match, status.last.index)
            published.members[place].matchIndex = assumed == nil ? match.rawValue : nil
            published.members[place].lagEntries = status.last.index.rawValue - position.rawValue
        }
    }

    /// For a member that has acknowledged nothing to this primary: the entry before this term. Its real position is
    /// unknown, and can only be lower. Nil if it joined in this term, so that it does lack the whole log.
    private func assumedMatch(of member: ReplicaStatus.Member) -> LogIndex? {
        guard let termStart = context.node.leadingSince else { return nil }
        let identity = MemberIdentity(id: member.id, incarnation: member.incarnation)
        return context.node.membership(at: termStart).recognizes(identity) ? termStart.previous : nil
    }

    func outline(_ status: RaftStatus) -> StatusOutline {
        let watched = status.leader == nil ? context.node.membership.members : []
        return StatusOutline(
            leader: status.leader,
            term: status.term,
            membershipIndex: status.membershipIndex,
            areMembersSettled: status.membershipIndex <= status.commit,
            availablePeers: status.peers.count { $0.isAvailable },
            goneMembers: watched.count { peers.reachability.isGone($0.id, now: context.now) },
            isDegraded: status.isDegraded,
            hasSpace: disk.hasSpaceForClients
        )
    }

    private func isReady(_ status: RaftStatus, awaitsCarry: Bool) -> Bool {
        guard health.isIntact, status.historyDifference == nil, requests.claim == nil else { return false }
        guard !awaitsCarry || context.isWitness else { return false }
        // A backup needs the idempotency keys too, because a rolling restart may make it the primary next.
        guard keys.writes.hasEarlier else { return false }
        guard !requests.awaitsMembers else { return false }
        return switch status.role {
        case .leader:
            // Requests wait for the entries of earlier terms, which can take seconds to apply after a crash.
            context.node.leadingSince.map { applier.appliedIndex >= $0.rawValue } ?? false
        case .follower:
            status.leader.map { leader in
                // Compare with a slightly older commit index, because under load a backup never has the latest entries.
                let goal = receiver.primaryProgress.goal(under: leader)
                return applier.appliedIndex >= (goal > .zero ? goal : status.commit).rawValue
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
        shown.roundTripMilliseconds = clock.state.offsets.settledRoundTrip(to: member.id, now: context.now).map {
            Double($0) / 1000
        }
        if member.id == context.identity.id {
            shown.clockOffsetMilliseconds = 0
            shown.lastContactMilliseconds = 0
            shown.reachable = true
        } else if let progress = status.peers.first(where: { $0.id == member.id }) {
            shown.lastContactMilliseconds = progress.lastContact.map { Self.milliseconds(context.now.since($0)) }
            shown.reachable = progress.isAvailable
            shown.isStalled = progress.isAvailable ? progress.stall != nil : nil
            shown.lacksOlderCommits = progress.lacksOlderCommits
            shown.lagTime = progress.backlog
            shown.hasSlowDisk = progress.isAvailable && peers.reachability.hasSlowDisk(member.id)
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
