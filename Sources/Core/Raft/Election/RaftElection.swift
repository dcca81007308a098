/// A node's election state in the current term: its role, leader, received votes and election deadline.
///
/// Legal transitions (Raft figure 4, plus the pre-vote of dissertation §9.6):
/// ```
/// follower     → preCandidate   election timeout, or told to campaign
/// follower     → candidate      leadership transfer
/// preCandidate → candidate      a quorum granted its pre-vote
/// preCandidate → preCandidate   election timeout
/// preCandidate → follower       a quorum rejected it, or it saw a leader or a higher term
/// candidate    → leader         a quorum voted for it; its own vote counts once durable
/// candidate    → candidate      election timeout, while no voter has rejected it
/// candidate    → preCandidate   election timeout, after a rejection
/// candidate    → follower       a quorum rejected it, or it saw a leader or a higher term
/// leader       → follower       it saw a higher term, lost contact with a quorum, can't commit, or its disk hangs
/// ```
package struct RaftElection: Hashable, Sendable {
    package enum Role: String, Sendable {
        case follower
        /// Requests pre-votes without incrementing its term.
        case preCandidate
        case candidate
        case leader
    }

    private(set) var role: Role = .follower
    /// The leader of the current term, if known. May be this node.
    private(set) var leader: NodeID?
    /// When this node last heard from the leader.
    private(set) var leaderHeard: Instant = .zero
    /// The extra delay that the leader announced for its next heartbeat.
    private(set) var leaderPause: Duration = .zero
    /// When this node last became a candidate.
    private(set) var campaignStart: Instant = .zero
    /// When to campaign next.
    private(set) var deadline: Instant
    /// The current randomized election timeout.
    private var timeout: Duration
    /// The time at which fast failover ends. Until then, rejected pre-votes are retried quickly.
    private var expeditedUntil: Instant = .zero
    /// The voters that granted their vote in the current campaign, without duplicates.
    private var granted: [NodeID] = []
    private var refused: [NodeID] = []

    init(timeout: Duration, now: Instant) {
        self.timeout = timeout
        deadline = now + timeout
    }

    // MARK: Transitions

    /// Becomes a follower. Also called when a follower changes or loses its leader.
    mutating func becomeFollower() {
        role = .follower
        leader = nil
        forgetVotes()
    }

    /// C3: a pre-candidate forgets its leader. Otherwise two pre-candidates would keep rejecting each other.
    mutating func becomePreCandidate(timeout: Duration, now: Instant) {
        precondition(role != .leader, "a leader does not campaign")
        role = .preCandidate
        leader = nil
        forgetVotes()
        self.timeout = timeout
        deadline = now + timeout
    }

    mutating func becomeCandidate(timeout: Duration, now: Instant) {
        precondition(role == .preCandidate || role == .follower, "a \(role.rawValue) does not become a candidate")
        role = .candidate
        leader = nil
        forgetVotes()
        campaignStart = now
        self.timeout = timeout
        deadline = now + timeout
    }

    mutating func becomeLeader(_ id: NodeID) {
        precondition(role == .candidate, "a \(role.rawValue) cannot become leader")
        role = .leader
        leader = id
        expeditedUntil = .zero
        forgetVotes()
    }

    // MARK: Following

    mutating func heard(_ leader: NodeID, pausing pause: Duration, now: Instant) {
        precondition(role == .follower, "a \(role.rawValue) has no leader")
        self.leader = leader
        leaderHeard = now
        leaderPause = pause
        expeditedUntil = .zero
        deadline = now + pause + timeout
    }

    mutating func forgetLeader() { leader = nil }

    /// Whether this node leads, or has heard from the leader within `timeout`, the minimum election timeout.
    func isLeaderFresh(within timeout: Duration, now: Instant) -> Bool {
        role == .leader || (leader != nil && now < leaderHeard + leaderPause + timeout)
    }

    // MARK: Waiting

    mutating func wait(_ timeout: Duration, now: Instant) {
        self.timeout = timeout
        deadline = now + timeout
    }

    /// Resets the election timer after granting a vote, so that the candidate has time to win.
    mutating func waitAgain(now: Instant) { deadline = now + timeout }

    mutating func expedite(for delay: Duration, until end: Instant, now: Instant) {
        expeditedUntil = end
        deadline = now + delay
    }

    func isExpedited(now: Instant) -> Bool { now < expeditedUntil }

    mutating func retry(in delay: Duration, now: Instant) { deadline = min(deadline, now + delay) }

    /// Delays the next campaign by at least `delay`, so that the current one can succeed.
    mutating func postpone(for delay: Duration, now: Instant) { deadline = max(deadline, now + delay) }

    // MARK: Counting

    mutating func count(_ voter: NodeID, granted isGranted: Bool) {
        guard !granted.contains(voter), !refused.contains(voter) else { return }
        if isGranted { granted.append(voter) } else { refused.append(voter) }
    }

    var grants: [NodeID] { granted }
    var isUnopposed: Bool { refused.isEmpty }

    enum Outcome { case won, lost, open }

    /// §5.2: a candidate wins if a majority grants its vote, and loses if a majority rejects it.
    func outcome(quorum: Int) -> Outcome {
        if granted.count >= quorum { return .won }
        return refused.count >= quorum ? .lost : .open
    }

    private mutating func forgetVotes() {
        granted.removeAll(keepingCapacity: true)
        refused.removeAll(keepingCapacity: true)
    }
}
