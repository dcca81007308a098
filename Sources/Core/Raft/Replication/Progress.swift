/// A peer's log as the leader sees it.
///
/// Invariants:
/// 1. `match < next`, and `match` never decreases within a term.
/// 2. Every entry up to `match` is durable on the peer and equals the leader's. Only an acknowledgement proves this.
/// 3. In `probing`, at most one append is in flight and `next` is fixed until its reply, because the entries between
///    `match` and `next` are unverified. In `replicating`, `window` limits the appends in flight, and every entry
///    below `next` is matched or in flight.
final class Progress {
    enum Phase: String, Sendable {
        /// The last matching entry is unknown, or the peer is so far behind that entries are read from disk. Sends one
        /// append at a time. Can transition to: `replicating`, `lacking`.
        case probing
        /// Appends are pipelined. Can transition to: `probing`, `lacking`.
        case replicating
        /// The peer needs a snapshot, usually because its log ends before the leader's begins. Can transition to:
        /// `replicating`.
        case lacking
    }

    /// An append that was sent and is not yet acknowledged.
    struct InFlightAppend: Hashable, Sendable {
        /// The last entry of the append. The append is acknowledged once `match` reaches it.
        let last: LogIndex
        let sent: Instant
        var bytes = 0
        /// The bytes that were in flight when the append was sent.
        var bytesAhead = 0
    }

    /// The question whether the peer has finished all its writes.
    enum DiskProbe {
        case sent(Instant)
        case answered(Instant)
    }

    let id: NodeID
    let incarnation: Incarnation
    var kind: Membership.Member.Kind
    private(set) var phase: Phase = .probing
    private(set) var match: LogIndex = .zero
    /// The next entry to send to the peer.
    private(set) var next: LogIndex
    private(set) var flights: [InFlightAppend] = []
    /// The last append was lost, so nothing is sent until the peer replies again.
    private(set) var isPaused = false
    /// The next append is an empty probe, which checks whether the unacknowledged appends arrived.
    private(set) var isNextEmpty = false
    /// When the peer last acknowledged this leadership.
    private(set) var lastContact: Instant?
    /// When the peer's timeout starts counting: the last contact plus any idle pause announced then.
    private(set) var silentSince: Instant?
    /// The peer's host refused a connection, and the peer has not replied since.
    private(set) var isRefused = false
    /// The highest heartbeat round that the peer acknowledged.
    private(set) var confirmedRound: UInt64 = 0
    private var confirmedAt: Instant = .zero
    /// The highest commit index sent to the peer.
    var toldCommit: LogIndex = .zero
    var window = AppendWindow()
    private(set) var lag = Lag()
    /// How long the latest entries took to reach the peer's disk.
    private(set) var delays = WriteTimes()
    private(set) var availableSince: Instant?
    /// How much longer an entry takes to reach the peer's disk than the leader's; nil until one has arrived.
    private var extraDelay: Duration?
    /// Since when the extra delay has been below `degradeAfter` without shrinking much, and its value at that time.
    private var plateau: (since: Instant, delay: Duration)?
    private var grace = SnapshotGrace()
    /// The number of appends that got no response since `match` last advanced.
    var lostAppends = 0
    var diskProbe: DiskProbe?
    var history = HistoryAgreement()
    /// The last refusal to make this learner a voter.
    var lastVoterRefusal: (reason: MembershipChange.Refusal, time: Instant)?

    init(_ member: Membership.Member, next: LogIndex, lastContact: Instant?) {
        id = member.id
        incarnation = member.incarnation
        kind = member.kind
        self.next = next
        self.lastContact = lastContact
        silentSince = lastContact
    }

    var isVoter: Bool { kind != .learner }

    var identity: MemberIdentity { MemberIdentity(id: id, incarnation: incarnation) }

    // MARK: Contact

    /// - Parameter pause: the extra delay before the next heartbeat to the peer.
    func heard(now: Instant, pausing pause: Duration = .zero) {
        lastContact = now
        silentSince = now + pause
        isRefused = false
        isPaused = false
    }

    func confirmed(_ round: UInt64, now: Instant) {
        guard round > confirmedRound else { return }
        confirmedRound = round
        confirmedAt = now
    }

    /// Whether this peer has confirmed a later round than `other`, or the same round sooner.
    func hasConfirmed(aheadOf other: Progress) -> Bool {
        confirmedRound == other.confirmedRound ? confirmedAt < other.confirmedAt : confirmedRound > other.confirmedRound
    }

    /// Whether the peer has neither replied to this leader nor refused a connection.
    var isUntried: Bool { lastContact == nil && !isRefused }

    /// Whether the peer was silent for less than `timeout`, and has refused no connection since.
    func isAvailable(within timeout: Duration, now: Instant) -> Bool {
        guard let silentSince, !isRefused else { return false }
        return now < silentSince + timeout
    }

    func refuse() {
        isRefused = true
        isPaused = true
        restart()
    }

    // MARK: Lag

    func measure(goal: LogIndex, leaderDelay: Duration, _ settings: RaftSettings, now: Instant) {
        let hasEndedRound = lag.update(position: match, goal: goal, now: now)
        if hasEndedRound, let delay = lag.lastRound { delays.record(delay) }
        grace.renewIfGaining(match: match, goal: goal, period: settings.snapshotGrace, now: now)
        availableSince = isAvailable(within: settings.electionTimeout, now: now) ? availableSince ?? now : nil
        extraDelay = lag.lastRound == nil ? nil : lag.delay(at: now) - leaderDelay
        guard let extraDelay, extraDelay < settings.degradeAfter, !isRefused else {
            plateau = nil
            return
        }
        let isGaining = plateau.map { extraDelay + settings.heartbeatInterval < $0.delay } ?? true
        if isGaining { plateau = (now, extraDelay) }
    }

    /// Whether commits may start to wait for this peer, because that delays them by less than `tolerance`. Under load,
    /// a slow or distant peer never gets that close, so it qualifies once it keeps up but gets no closer.
    func hasCaughtUp(within tolerance: Duration, _ settings: RaftSettings, now: Instant) -> Bool {
        if let extraDelay, extraDelay < tolerance { return true }
        return plateau.map { now >= $0.since + settings.stallTimeout } ?? false
    }

    /// Whether the peer is too far behind for trims to wait for it.
    func isLagging(_ settings: RaftSettings, now: Instant) -> Bool {
        // A peer shows no progress while it receives a snapshot.
        let mayBeAdvancing = phase == .lacking || lag.stall(at: now) < settings.stallTimeout
        if grace.isRunning(at: now), mayBeAdvancing { return false }
        return lag.backlog(at: now) >= settings.stallTimeout
    }

    /// Whether a retry has failed too.
    var isLosingAppends: Bool { !lag.isCurrent && lostAppends >= 2 }

    // MARK: Sending

    /// Whether an append from `next` through at most `limit` may be sent now.
    func canSend(through limit: LogIndex, _ settings: RaftSettings, now: Instant) -> Bool {
        guard !isPaused else { return false }
        switch phase {
        case .probing: return next <= limit && flights.isEmpty
        case .replicating: return next <= limit && window.opening(after: flights, settings).map { $0 <= now } == true
        case .lacking: return flights.isEmpty
        }
    }

    func sent(through last: LogIndex, bytes: Int, now: Instant) {
        precondition(last >= next || isNextEmpty, "an append through \(last) does not carry \(next)")
        flights.append(InFlightAppend(last: last, sent: now, bytes: bytes, bytesAhead: flights.bytes))
        isNextEmpty = false
        if phase == .replicating { next = last.next }
    }

    /// Records an append that is read from disk. The shell decides its length, so nothing else is sent until the peer
    /// replies.
    func sentFromLog(now: Instant) {
        phase = .probing
        isNextEmpty = false
        flights = [InFlightAppend(last: next, sent: now)]
    }

    /// Records that a snapshot through `last` was sent.
    func sentSnapshot(through last: LogIndex, now: Instant) {
        phase = .lacking
        isNextEmpty = false
        flights = [InFlightAppend(last: last, sent: now)]
    }

    // MARK: Replies

    /// Records that the peer's log is durable through `index`. A8: a stale reply never lowers `match`.
    func accepted(_ index: LogIndex, _ settings: RaftSettings, now: Instant) {
        if let newest = flights.last(where: { $0.last <= index }) { window.acknowledged(newest, settings, now: now) }
        if index > match { lostAppends = 0 }
        match = max(match, index)
        next = max(next, match.next)
        flights.removeAll { $0.last <= index }
        switch phase {
        case .replicating: break
        case .probing, .lacking:
            guard flights.isEmpty else { return }
            phase = .replicating
            next = match.next
        }
    }

    /// - Parameter last: the end of the leader's log.
    func acceptedSnapshot(through index: LogIndex, last: LogIndex, _ settings: RaftSettings, now: Instant) {
        if index > match {
            grace.start(snapshot: index, after: match, last: last, period: settings.snapshotGrace, now: now)
        }
        accepted(index, settings, now: now)
    }

    /// Whether a rejection is current rather than a stale reply to an earlier append.
    func isCurrentConflict(rejected: LogIndex) -> Bool {
        switch phase {
        case .probing: rejected == next.previous
        case .replicating: rejected > match
        case .lacking: false
        }
    }

    /// Whether the rejected append only overtook its predecessor, which the peer has accepted since.
    func wasReordered(rejected: LogIndex) -> Bool { phase == .replicating && rejected == match && !flights.isEmpty }

    /// Resumes probing after `common`, the highest index at which the logs can match.
    func backUp(to common: LogIndex) {
        phase = .probing
        next = max(match, common).next
        flights.removeAll(keepingCapacity: true)
    }

    /// Records that the peer needs the snapshot, usually because the logs differ at its index.
    func lacksBase() {
        phase = .lacking
        flights.removeAll(keepingCapacity: true)
    }

    // MARK: Losses

    /// Discards the in-flight appends, whose outcome is unknown. Sending resumes after `match` once the peer replies.
    func loseFlights() {
        guard !flights.isEmpty || phase == .replicating else { return }
        isPaused = true
        restart()
    }

    /// A12: probes the peer with an empty append if it has made no progress for `limit`, and once in each such period.
    func probeIfStalled(for limit: Duration, now: Instant) {
        guard let oldest = flights.first, now >= oldest.sent + limit, lag.stall(at: now) >= limit else { return }
        restart()
        isNextEmpty = true
    }

    private func restart() {
        if phase == .replicating {
            phase = .probing
            next = match.next
        }
        flights.removeAll(keepingCapacity: true)
    }
}
