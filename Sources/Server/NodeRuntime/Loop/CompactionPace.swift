import TandemRaft

/// Lets compaction keep the pace of the message index.
///
/// The cleaner can append blocks several times as fast as the index follows, and readers must then read those blocks
/// whole. The cleaner asks before each run that may wait, and again in each turn until the answer is no.
struct CompactionPace {
    /// The cleaner waits while the index lacks more of the log than this. It is small, because the primary does not see
    /// how far the indexes of its backups lag. With larger batches than the primary's, they can catch up.
    static let lagBytesMax = 2 << 20
    /// The index begins a batch at half of that, so that both work at the same time.
    static let batchBytes = lagBytesMax / 2
    /// The longest wait before one run.
    static let waitMax = Duration.milliseconds(250)
    /// After this long without progress, the index counts as stuck. A run may copy only 128 KiB, so further waits
    /// would turn a pass of minutes into a day. One wait is too short to tell, because a healthy index pauses for a
    /// second or two while it writes a file.
    static let stallMax = Duration.seconds(3)
    private static let checkInterval = Duration.milliseconds(5)

    /// When the current wait ends.
    private var waitEnd: Instant?
    /// The position at which the index last made the cleaner wait, and when it first did so.
    private var stall: (position: LogIndex, since: Instant)?
    /// When the replica must run a turn, so that the cleaner asks again; nil if it did not wait in the last turn.
    private(set) var nextCheck: Instant?

    mutating func beginTurn() { nextCheck = nil }

    mutating func waits(for lag: BackgroundIndexer.Lag, at now: Instant) -> Bool {
        let end = waitEnd ?? now + Self.waitMax
        waitEnd = nil
        guard lag.bytes > Self.lagBytesMax, now < end else { return false }
        if stall?.position != lag.position { stall = (lag.position, now) }
        let isStuck = stall.map { now.since($0.since) >= Self.stallMax } ?? false
        guard !isStuck else { return false }
        waitEnd = end
        nextCheck = min(now + Self.checkInterval, end)
        return true
    }
}
