/// Whether the backup of a pair with a witness is in sync with the leader. Determines what the witness receives and
/// which acknowledgements commit.
///
/// The rules only delay sending and committing, which is always safe in Raft. They never let the witness get ahead of
/// both voters, so one voter always stays electable. They also keep the witness off the write path.
struct BackupSyncState: Hashable, Sendable {
    enum Phase: Hashable, Sendable {
        /// A new leader waits, at most until `until`, to learn the backup's state. It sends nothing to the witness, so
        /// commits need the backup. Can transition to: `in`, `out`.
        case probing(until: Instant)
        /// Commits need both voters, and the witness receives only committed entries. Can transition to: `out`.
        case `in`
        /// The leader and the witness commit without the backup, so only the leader has the newest entries. Can
        /// transition to: `rejoining`.
        case out
        /// The backup has nearly caught up. Replication to the witness pauses, at most until `until`, so that the
        /// backup can overtake it. Can transition to: `in`, `out`.
        case rejoining(until: Instant)
    }

    let id: NodeID
    private(set) var phase: Phase
    /// The highest entry sent to the witness in this term. A backup that lacks it can't be elected without this
    /// leader's vote.
    private(set) var witnessSent = LogIndex.zero
    /// The commit index at the last `beat`. While the backup is in sync, the witness receives entries up to it.
    private(set) var witnessGoal = LogIndex.zero
    /// When `witnessGoal` may next advance.
    private(set) var nextWitnessBeat: Instant
    /// When this leader started to wait for the backup's first reply.
    private let start: Instant
    /// When the backup may next try to rejoin. The backoff grows, because each failed attempt stalls commits for
    /// `degradeAfter`.
    private var nextTransfer: Instant
    private var transferPause: Duration
    private var inSyncSince: Instant
    /// Whether larger appends to the witness were lost since the backup was last in sync.
    var sendsSmallAppends = false

    /// This many entries without payloads fit in one packet, together with the headers.
    static let smallAppendEntries = 8

    /// The inputs to a transition other than the backup's progress.
    struct Conditions {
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
        inSyncSince = now
        transferPause = settings.degradeAfter
    }

    /// Whether the leader commits without the backup.
    var isOut: Bool {
        switch phase {
        case .out, .rejoining: true
        case .in, .probing: false
        }
    }

    /// Whether the backup is in sync, so that commits need it.
    var isInSync: Bool { phase == .in }

    // MARK: Transitions

    /// Re-evaluates the phase. Called after every batch of events.
    mutating func update(_ backup: Progress, _ around: Conditions) {
        if phase == .out, mayTakeOver(backup, around) {
            phase = .rejoining(until: around.now + around.settings.degradeAfter)
        }
        switch phase {
        case .in:
            if around.now >= inSyncSince + pauseMax(around) { transferPause = around.settings.degradeAfter }
            if isGone(backup, around) || isStuck(backup, around) {
                markOutOfSync(around, heldUpCommits: !backup.isRefused)
            }
        case .out: break
        case .probing(let end):
            if hasPassedWitness(backup, around) { return takeIn(around) }
            if isGone(backup, around) || isSilent(backup, around) || around.now >= end {
                markOutOfSync(around, heldUpCommits: false)
            }
        case .rejoining(let end):
            if hasPassedWitness(backup, around) { return takeIn(around) }
            if isGone(backup, around) || around.now >= end {
                markOutOfSync(around, heldUpCommits: !backup.isRefused)
            }
        }
    }

    private func pauseMax(_ around: Conditions) -> Duration { around.settings.degradeAfter * 32 }

    private mutating func markOutOfSync(_ around: Conditions, heldUpCommits: Bool) {
        phase = .out
        guard heldUpCommits else { return }
        nextTransfer = around.now + transferPause
        transferPause = min(transferPause * 2, pauseMax(around))
    }

    private mutating func takeIn(_ around: Conditions) {
        phase = .in
        inSyncSince = around.now
        sendsSmallAppends = false
        nextWitnessBeat = around.now
    }

    // MARK: Conditions

    /// The backup's host refuses connections, or the backup has not replied for `degradeAfter`.
    private func isGone(_ backup: Progress, _ around: Conditions) -> Bool {
        backup.isRefused || around.now >= (backup.silentSince ?? start) + around.settings.degradeAfter
    }

    /// Whether the backup lags without progress. Heartbeat replies don't count, because they need no working disk.
    private func isStuck(_ backup: Progress, _ around: Conditions) -> Bool {
        backup.lag.stall(at: around.now) >= around.settings.degradeAfter
    }

    /// Whether the backup has not replied to this leader in time. The wait is only two election timeouts, because the
    /// election itself suggests that the backup has failed.
    private func isSilent(_ backup: Progress, _ around: Conditions) -> Bool {
        backup.lastContact == nil && around.now >= start + silence(around.settings)
    }

    private func silence(_ settings: RaftSettings) -> Duration {
        min(settings.degradeAfter, settings.electionTimeout * 2)
    }

    /// Whether the backup may rejoin: commits then pause for as long as entries take to reach it.
    private func mayTakeOver(_ backup: Progress, _ around: Conditions) -> Bool {
        // A stuck backup may have all that the witness has, but it would be out of sync again at once.
        if isGone(backup, around) || isStuck(backup, around) { return false }
        // Skip the backoff if the witness is unavailable, because nothing can commit without the backup then.
        guard around.now >= nextTransfer || !around.isWitnessAvailable else { return false }
        let settings = around.settings
        let tolerance = min(settings.electionTimeout, settings.degradeAfter / 8)
        return backup.lag.isCurrent || backup.hasCaughtUp(within: tolerance, settings, now: around.now)
    }

    /// Whether the backup has every entry that the witness has, so that it can be elected without this leader.
    private func hasPassedWitness(_ backup: Progress, _ around: Conditions) -> Bool {
        backup.match >= max(witnessSent, around.termStart)
    }

    // MARK: The witness

    /// The last entry the witness may be sent now; nil for none.
    ///
    /// While the backup is in sync, the limit is a committed entry, so the backup has everything that the witness has.
    /// While the backup is out, the limit is the leader's last durable entry. The witness rejects candidates that lack
    /// its entries, so a higher limit could make this leader unelectable after a crash.
    func witnessLimit(durable: LogIndex) -> LogIndex? {
        switch phase {
        case .in: min(witnessGoal, durable)
        case .out: durable
        case .probing, .rejoining: nil
        }
    }

    mutating func sentToWitness(through last: LogIndex) { witnessSent = max(witnessSent, last) }

    /// Once per heartbeat interval, releases all committed entries to the witness, in as many appends as needed.
    mutating func beat(commit: LogIndex, settings: RaftSettings, now: Instant) {
        guard case .in = phase, witnessGoal < commit, now >= nextWitnessBeat else { return }
        witnessGoal = commit
        nextWitnessBeat = now + settings.heartbeatInterval
    }

    // MARK: Deadlines

    /// When to re-evaluate the phase if no event arrives first.
    func deadline(_ backup: Progress, settings: RaftSettings, now: Instant) -> Instant? {
        let contactEnd = (backup.silentSince ?? start) + settings.degradeAfter
        switch phase {
        case .in:
            let stuck = backup.lag.waitingSince.map { $0 + settings.degradeAfter }
            return min(contactEnd, stuck ?? contactEnd)
        case .probing(let end): return min(end, backup.lastContact == nil ? start + silence(settings) : contactEnd)
        case .rejoining(let end): return min(end, contactEnd)
        // No timer is needed for the other conditions for rejoining, which change only on events.
        case .out: return nextTransfer > now ? nextTransfer : nil
        }
    }
}
