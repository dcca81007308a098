/// Whether the backup of a pair with a witness is in sync with the leader. Determines what the witness receives and
/// which acknowledgements commit.
///
/// The rules only delay sending and committing, which is always safe in Raft. They keep the backup electable (the
/// witness never holds what no voter could lead with) and the witness off the path of writes.
struct BackupSyncState: Hashable, Sendable {
    enum Phase: Hashable, Sendable {
        /// A new leader does not know yet whether the backup follows. It sends nothing to the witness, so only the
        /// backup can commit. Lasts until this time at most. Can transition to: `in`, `out`.
        case probing(until: Instant)
        /// Commits need both voters; the witness is sent what is committed. Can transition to: `out`.
        case `in`
        /// The leader and the witness commit without the backup, so only the leader has the newest entries. Can
        /// transition to: `rejoining`.
        case out
        /// The backup has nearly caught up. The witness is sent nothing more, so that the backup can pass it. Lasts
        /// until this time at most. Can transition to: `in`, `out`.
        case rejoining(until: Instant)
    }

    let id: NodeID
    private(set) var phase: Phase
    /// The highest entry sent to the witness in this term. A backup that lacks it can't be elected without this
    /// leader's vote.
    private(set) var witnessSent = LogIndex.zero
    /// The commit index at the last beat: while the backup is in, the witness may be sent this much.
    private(set) var witnessGoal = LogIndex.zero
    /// When the witness is next sent what was committed.
    private(set) var nextWitnessBeat: Instant
    /// When this leader began to wait for the backup's first answer.
    private let start: Instant
    /// When the backup fell behind, if it has made no progress since.
    private var behindSince: Instant?
    /// The backup's match index at the last check.
    private var lastMatch = LogIndex.zero
    /// The backup's match index when it was put out, or failed to take over. It is tried again only once it has more
    /// than that.
    private var matchWhenOut = LogIndex.zero
    /// When the backup may be tried again. A backup that is too slow holds up commits for `degradeAfter` at each try,
    /// so the pauses grow until it has kept up for long.
    private var nextTransfer: Instant
    private var transferPause: Duration
    private var inSince: Instant

    /// The inputs to a transition other than the backup's progress.
    struct Conditions {
        var lastIndex: LogIndex
        var termStart: LogIndex
        var isWitnessAvailable: Bool
        var settings: RaftSettings
        var now: Instant
    }

    init(id: NodeID, settings: RaftSettings, now: Instant) {
        self.id = id
        start = now
        phase = .probing(until: now + settings.degradeAfter)
        nextWitnessBeat = now
        nextTransfer = now
        inSince = now
        transferPause = settings.degradeAfter
    }

    /// Whether the leader goes on without the backup.
    var isOut: Bool {
        switch phase {
        case .out, .rejoining: true
        case .in, .probing: false
        }
    }

    /// Whether commits need the backup, as they should.
    var isIn: Bool { phase == .in }

    // MARK: Moving

    /// Checks the backup again. Called after every event.
    mutating func update(_ backup: Progress, _ around: Conditions) {
        recordProgress(of: backup, around)
        if phase == .out, mayTakeOver(backup, around) {
            phase = .rejoining(until: around.now + around.settings.degradeAfter)
        }
        switch phase {
        case .in:
            if around.now >= inSince + pauseMax(around) { transferPause = around.settings.degradeAfter }
            if isGone(backup, around) || isStuck(around) { putOut(backup, around, heldUpCommits: !backup.isRefused) }
        case .out: break
        case .probing(let end):
            if hasPassedWitness(backup, around) { return takeIn(around) }
            if isGone(backup, around) || isSilent(backup, around) || around.now >= end {
                putOut(backup, around, heldUpCommits: false)
            }
        case .rejoining(let end):
            if hasPassedWitness(backup, around) { return takeIn(around) }
            if isGone(backup, around) || around.now >= end {
                putOut(backup, around, heldUpCommits: !backup.isRefused)
            }
        }
    }

    private func pauseMax(_ around: Conditions) -> Duration { around.settings.degradeAfter * 32 }

    private mutating func putOut(_ backup: Progress, _ around: Conditions, heldUpCommits: Bool) {
        phase = .out
        matchWhenOut = backup.match
        guard heldUpCommits else { return }
        nextTransfer = around.now + transferPause
        transferPause = min(transferPause * 2, pauseMax(around))
    }

    private mutating func takeIn(_ around: Conditions) {
        phase = .in
        inSince = around.now
        nextWitnessBeat = around.now
    }

    private mutating func recordProgress(of backup: Progress, _ around: Conditions) {
        if backup.match >= around.lastIndex {
            behindSince = nil
        } else if behindSince == nil || backup.match > lastMatch {
            behindSince = around.now
        }
        lastMatch = backup.match
    }

    // MARK: Judging

    /// The backup's machine refuses connections, or the backup has not answered for `degradeAfter`.
    private func isGone(_ backup: Progress, _ around: Conditions) -> Bool {
        backup.isRefused || around.now >= (backup.silentSince ?? start) + around.settings.degradeAfter
    }

    /// The backup lags and makes no progress. That it answers heartbeats says nothing about its disk.
    private func isStuck(_ around: Conditions) -> Bool {
        guard let behindSince else { return false }
        return around.now >= behindSince + around.settings.degradeAfter
    }

    /// The backup has not answered this leader yet. An election is held because somebody was missed, probably the
    /// backup, so two election timeouts are patience enough.
    private func isSilent(_ backup: Progress, _ around: Conditions) -> Bool {
        backup.lastContact == nil && around.now >= start + silence(around.settings)
    }

    private func silence(_ settings: RaftSettings) -> Duration {
        min(settings.degradeAfter, settings.electionTimeout * 2)
    }

    /// The backup lacks at most one window of entries and is catching up, or lacks nothing.
    private func mayTakeOver(_ backup: Progress, _ around: Conditions) -> Bool {
        // Without the witness, nothing commits while the backup is out, so trying the backup loses nothing.
        guard !isGone(backup, around), around.now >= nextTransfer || !around.isWitnessAvailable else { return false }
        let window = around.settings.appendEntriesMax * around.settings.appendsInFlightMax
        guard backup.match.distance(to: around.lastIndex) <= window else { return false }
        return backup.match > matchWhenOut || backup.match >= around.lastIndex
    }

    /// From here on the backup can be elected with the witness's vote, even without this leader.
    private func hasPassedWitness(_ backup: Progress, _ around: Conditions) -> Bool {
        backup.match >= max(witnessSent, around.termStart)
    }

    // MARK: The witness

    /// The last entry the witness may be sent now; nil for none.
    ///
    /// While the backup is in, that is the last committed entry, so the backup has all that the witness has. While it
    /// is out, it is the last entry on this leader's disk: the witness refuses candidates that lack what it holds, and
    /// this leader must be able to be elected again.
    func witnessLimit(durable: LogIndex) -> LogIndex? {
        switch phase {
        case .in: min(witnessGoal, durable)
        case .out: durable
        case .probing, .rejoining: nil
        }
    }

    mutating func sentToWitness(through last: LogIndex) { witnessSent = max(witnessSent, last) }

    /// At heartbeat pace, allows the witness everything committed by now, in as many appends as that takes.
    mutating func beat(commit: LogIndex, settings: RaftSettings, now: Instant) {
        guard case .in = phase, witnessGoal < commit, now >= nextWitnessBeat else { return }
        witnessGoal = commit
        nextWitnessBeat = now + settings.heartbeatInterval
    }

    // MARK: Time

    /// When to check again if nothing happens before.
    func deadline(_ backup: Progress, settings: RaftSettings, now: Instant) -> Instant? {
        let contactEnd = (backup.silentSince ?? start) + settings.degradeAfter
        switch phase {
        case .in:
            let stuck = behindSince.map { $0 + settings.degradeAfter }
            return min(contactEnd, stuck ?? contactEnd)
        case .probing(let end): return min(end, backup.lastContact == nil ? start + silence(settings) : contactEnd)
        case .rejoining(let end): return min(end, contactEnd)
        // Everything else that a hand-over waits for arrives as an event.
        case .out: return nextTransfer > now ? nextTransfer : nil
        }
    }
}
