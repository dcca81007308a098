/// A leader gives way if its own disk or links hold up the cluster. Each rule needs evidence that the other members
/// would do better, so a fault that affects all nodes alike changes nothing.
extension RaftNode {
    /// A peer is much faster if the leader's write takes this many times as long as the peer's acknowledgement. Equal
    /// disks can differ by a factor of two, because an entry may wait for the preceding sync.
    private static let slownessFactor = 4

    /// Returns whether the leader stepped down.
    func stepDownIfStalled(_ leading: Leadership) -> Bool {
        leading.lastStallCheck = now
        measureLags()
        shrinkAppendsToWitness(leading)
        let isBlocked = isReplicationBlocked(leading)
        guard isBlocked || isDiskHung(leading) else { return false }
        if isBlocked { lastBlocked = now }
        // This node may have the longest log, so it would win the election again.
        nextCampaign = now + settings.voteTimeout
        becomeFollower()
        return true
    }

    // MARK: The leader's disk

    /// C10: allows four election timeouts, because one slow write does not justify a leader change.
    private func isDiskHung(_ leading: Leadership) -> Bool {
        let stall = leading.diskLag.stall(at: now)
        guard stall >= settings.electionTimeout * 4 else { return false }
        return isOvertaken(leading) && leading.peers.contains { isMuchFaster($0, than: stall) }
    }

    /// Whether other nodes are ahead of the local disk: a quorum has committed entries that are not durable here or, in
    /// a pair with a witness, the backup is electable and has more entries.
    private func isOvertaken(_ leadership: Leadership) -> Bool {
        if commit > log.durableIndex { return true }
        guard let backup = leadership.backup, backup.isInSync,
            let place = leadership.place(of: backup.id), isAvailable(leadership.peers[place]),
            leadership.peers.contains(where: { $0.kind == .witness && isAvailable($0) })
        else { return false }
        return leadership.peers[place].match > log.durableIndex
    }

    private func isMuchFaster(_ peer: Progress, than write: Duration) -> Bool {
        guard peer.kind == .voter, isAvailable(peer) else { return false }
        // A peer that is as slow at times would do no better. That can't excuse a write that seems never to end.
        let peak = write < settings.stallTimeout ? peer.delays.peak : .zero
        return max(peer.lag.delay(at: now), peak) * Self.slownessFactor <= write
    }

    /// The voters to transfer leadership to, if this leader's disk has been slow for `stallTimeout`. They must be much
    /// faster, and able to commit without it. They can't in a pair, where each write waits for both disks.
    package var successorsForSlowDisk: [NodeID] {
        guard diskSpeed.slowPeriod >= settings.stallTimeout, let average = slowDiskAverage, let leading = leadership
        else { return [] }
        let faster = leading.peers.filter { $0.lag.lastRound != nil && isMuchFaster($0, than: average) }
        return faster.count >= quorum ? faster.map(\.id) : []
    }

    // MARK: The leader's links

    private func isCommitStalled(_ leading: Leadership) -> Bool {
        leading.commitLag.stall(at: now) >= settings.stallTimeout
    }

    /// While nothing commits, asks a voter whether its disk is the cause. Like a vote, the reply to a membership probe
    /// waits for all earlier writes.
    func probeDiskIfStalled(of peer: Progress, _ leading: Leadership) {
        guard peer.isVoter, isCommitStalled(leading) else {
            peer.diskProbe = nil
            return
        }
        switch peer.diskProbe {
        case .answered: return
        case .sent(let time) where now < time + settings.voteTimeout: return
        case .sent, nil: peer.diskProbe = .sent(now)
        }
        announcements.append(.request(.requestVote(.asMember(lastEntry: .zero)), to: peer.id))
    }

    func recordDiskProbeReply(from id: NodeID) {
        guard let peer = leadership?.peers.first(where: { $0.id == id }), case .sent = peer.diskProbe else { return }
        peer.diskProbe = .answered(now)
    }

    /// A witness that is ahead of the backup can elect no other leader, but a few of its entries fit in any packet.
    private func shrinkAppendsToWitness(_ leading: Leadership) {
        let isBlocked = leading.peers.contains { $0.kind == .witness && $0.isLosingAppends && hasIdleDisk($0) }
        if isBlocked { leading.backup?.sendsSmallAppends = true }
    }

    /// Whether nothing commits because appends get lost on the way to healthy voters that can elect another leader.
    private func isReplicationBlocked(_ leading: Leadership) -> Bool {
        guard isCommitStalled(leading) else { return false }
        let voters = leading.peers.filter { $0.isVoter && isAvailable($0) }
        // An append on a slow link is neither acknowledged nor lost.
        guard voters.allSatisfy({ $0.lag.isCurrent || $0.isLosingAppends }) else { return false }
        let healthy = voters.filter(hasIdleDisk)
        let longest = healthy.map(\.match).max()
        let hasCandidate = healthy.contains { $0.kind == .voter && $0.match == longest }
        return healthy.count >= quorum && hasCandidate && healthy.contains(where: \.isLosingAppends)
    }

    private func hasIdleDisk(_ peer: Progress) -> Bool {
        guard case .answered(let time) = peer.diskProbe else { return false }
        // If the disk has only just recovered, the acknowledgements follow.
        return now >= time + settings.appendTimeout
    }
}
