/// A peer's log as the leader sees it.
///
/// Invariants:
/// 1. `match < next`; `match` never falls within a term.
/// 2. Everything up to `match` is on the peer's disk and equals this log: only an accepted append proves it.
/// 3. In `probing` there is at most one flight, and `next` stands still until it is answered: what lies between `match`
///    and `next` is a guess. In `replicating` there are at most `appendsInFlightMax`, and everything below `next` is
///    either matched or in flight.
final class Progress {
    enum Phase: String, Sendable {
        /// It is not known where the logs agree, or the peer is so far behind that entries are read from disk. One
        /// append at a time. Can transition to: `replicating`, `lacking`.
        case probing
        /// Appends go out before the last ones are answered. Can transition to: `probing`.
        case replicating
        /// The peer's log ends before the leader's begins, so it needs a snapshot. Can transition to: `replicating`.
        case lacking
    }

    /// An append that was sent and is not yet acknowledged.
    struct InFlightAppend: Hashable, Sendable {
        /// The last entry of the append: once the peer matches up to here, it has answered.
        let last: LogIndex
        let sent: Instant
    }

    let id: NodeID
    let incarnation: Incarnation
    var kind: Membership.Member.Kind
    private(set) var phase: Phase = .probing
    private(set) var match: LogIndex = .zero
    /// The next entry to send to the peer.
    private(set) var next: LogIndex
    private(set) var flights: [InFlightAppend] = []
    /// The last append was lost: nothing is sent until the peer is heard again.
    private(set) var isPaused = false
    /// The next append carries no entries. It only finds out whether the unanswered ones arrived.
    private(set) var isNextEmpty = false
    /// When the peer last acknowledged this leadership.
    private(set) var lastContact: Instant?
    /// Since when the peer's silence counts against it: since the last contact, or the end of the pause agreed then.
    private(set) var silentSince: Instant?
    /// The peer's machine refused a connection, and the peer was not heard since.
    private(set) var isRefused = false
    /// The highest heartbeat round that the peer answered.
    private(set) var confirmedRound: UInt64 = 0
    /// The highest commit index sent to the peer.
    var toldCommit: LogIndex = .zero
    var catchUp = CatchUp()
    var history = HistoryAgreement()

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

    /// - Parameter pause: how much longer than usual the peer will not be asked.
    func heard(now: Instant, pausing pause: Duration = .zero) {
        lastContact = now
        silentSince = now + pause
        isRefused = false
        isPaused = false
    }

    func confirmed(_ round: UInt64) { confirmedRound = max(confirmedRound, round) }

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

    // MARK: Sending

    /// Whether an append that begins with `next`, and ends with `limit` at most, may go out now.
    func canSend(through limit: LogIndex, inFlightMax: Int) -> Bool {
        guard !isPaused else { return false }
        switch phase {
        case .probing: return next <= limit && flights.isEmpty
        case .replicating: return next <= limit && flights.count < inFlightMax
        case .lacking: return flights.isEmpty
        }
    }

    func sent(through last: LogIndex, now: Instant) {
        precondition(last >= next || isNextEmpty, "an append through \(last) does not carry \(next)")
        flights.append(InFlightAppend(last: last, sent: now))
        isNextEmpty = false
        if phase == .replicating { next = last.next }
    }

    /// Notes that entries are being read from disk. How many is up to the shell, so nothing else is sent until the peer
    /// answers.
    func sentFromLog(now: Instant) {
        phase = .probing
        isNextEmpty = false
        flights = [InFlightAppend(last: next, sent: now)]
    }

    /// Notes that the peer is sent a snapshot; the leader's log begins after `last`.
    func sentSnapshot(through last: LogIndex, now: Instant) {
        phase = .lacking
        isNextEmpty = false
        flights = [InFlightAppend(last: last, sent: now)]
    }

    // MARK: Answers

    /// Every entry up to `index` is on the peer's disk. A8: an answer to an old request proves less, never more.
    func accepted(_ index: LogIndex) {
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

    /// Whether a conflict answers the latest request: the peer does not have the entry before `next`.
    func isCurrentConflict(rejected: LogIndex) -> Bool {
        switch phase {
        case .probing: rejected == next.previous
        case .replicating: rejected > match
        case .lacking: false
        }
    }

    /// The logs agree at `common` at best, and not above.
    func backUp(to common: LogIndex) {
        phase = .probing
        next = max(match, common).next
        flights.removeAll(keepingCapacity: true)
    }

    /// The logs differ at the base, so only a snapshot can help the peer.
    func lacksBase() {
        phase = .lacking
        flights.removeAll(keepingCapacity: true)
    }

    // MARK: Losses

    /// Forgets the appends on their way, of which nothing is known. Sending goes on after the last match once the peer
    /// is heard.
    func loseFlights() {
        guard !flights.isEmpty || phase == .replicating else { return }
        isPaused = true
        restart()
    }

    /// A12: if no answer came for `limit`, asks by an empty append how far the peer is.
    func recoverIfStalled(for limit: Duration, now: Instant) {
        guard let oldest = flights.first, now >= oldest.sent + limit else { return }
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
