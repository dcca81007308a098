import TandemRaft

/// The oracle's record of one leadership in a pair with a witness, used to check which members the leader may count.
struct PairTracker {
    let term: Term
    /// The index of this term's no-op.
    let start: LogIndex
    /// When the leadership began, by the leader's clock.
    let began: Instant
    var isDegraded = false
    /// The highest entry sent to the witness in this term.
    private(set) var sentToWitness = LogIndex.zero
    /// The time since which the backup has lagged without progress; nil while it is caught up.
    private(set) var behindSince: Instant?
    private var match = LogIndex.zero
    /// Whether the backup has ever reached `goal` in this term.
    private var hasPassed = false

    init(term: Term, start: LogIndex, began: Instant) {
        self.term = term
        self.start = start
        self.began = began
    }

    /// A backup that has this entry is electable, regardless of the witness's log.
    var goal: LogIndex { max(start, sentToWitness) }

    /// Whether the entry predates this term, so that the witness may have received it before there was a backup.
    func isOlder(_ entry: EntryID) -> Bool { !hasPassed && entry.index < start }

    mutating func sent(through last: LogIndex) { sentToWitness = max(sentToWitness, last) }

    mutating func note(_ backup: RaftStatus.Peer, last: LogIndex, now: Instant) {
        if backup.match >= last {
            behindSince = nil
        } else if behindSince == nil || backup.match > match {
            behindSince = now
        }
        match = backup.match
        hasPassed = hasPassed || match >= goal
    }

    /// Rule 3: whether the backup refuses connections, is silent, or lags without progress. Rule 5: a new leader uses a
    /// shorter timeout until it hears from the backup, and also times out a backup that lacks this term's no-op.
    func isOut(_ backup: RaftStatus.Peer, _ settings: RaftSettings, now: Instant) -> Bool {
        let degradeAfter = settings.degradeAfter
        if backup.isRefused || now >= (backup.silentSince ?? began) + degradeAfter { return true }
        guard hasPassed else {
            let silence = backup.lastContact == nil ? min(degradeAfter, settings.electionTimeout * 2) : degradeAfter
            return now >= began + silence
        }
        return behindSince.map { now >= $0 + degradeAfter } ?? false
    }
}
