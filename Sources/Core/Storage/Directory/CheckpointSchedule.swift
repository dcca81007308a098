package import TandemRaft

/// Decides when to save a checkpoint, trading startup time against write overhead. One is also due after each
/// membership change, so that a restarted node knows the change is committed without asking former members.
///
/// Writes pay for checkpoints: one is due only once the entries since the last one are `writeFactor` times its size.
/// The replay after a crash is therefore bounded by that multiple of the state, or by `entriesMax` and `bytesMax`.
package struct CheckpointSchedule: Sendable {
    private static let writeFactor = 8
    /// The size of the checkpoints that an idle node may save although no writes paid for them: at once, and then for
    /// each second.
    private static let idleBytesFirst = 1024
    private static let idleBytesPerSecond = 8

    private let entriesMax: Int
    private let bytesMax: Int

    /// The approximate size of a checkpoint. Large checkpoints are saved less often.
    package var stateBytes = 0
    /// The last applied entry and its chain value, or nil if none has been applied since startup.
    package private(set) var last: (id: EntryID, chain: ChainValue)?
    private var entries = 0
    private var bytes = 0
    private var hasNewMembers = false
    /// Whether the log was trimmed since the last checkpoint, which invalidates that checkpoint.
    private var hasNewBeginning = false
    /// When the node was first idle, and the size of the unpaid checkpoints since then.
    private var firstIdleAt: Instant?
    private var unpaidBytes = 0

    /// - Parameters:
    ///   - entriesMax: the number of applied entries after which a checkpoint is due.
    ///   - bytesMax: the number of applied payload bytes after which a checkpoint is due.
    package init(entriesMax: Int = 50_000, bytesMax: Int = 32 << 20) {
        self.entriesMax = entriesMax
        self.bytesMax = bytesMax
    }

    package var isDue: Bool {
        hasNewMembers || hasNewBeginning && last != nil || isPaidFor && (entries >= entriesMax || bytes >= bytesMax)
    }

    private var fileBytes: Int { CheckpointFile.fixedBytes + stateBytes }
    private var isPaidFor: Bool { bytes + entries * Entry.overhead >= Self.writeFactor * fileBytes }

    /// Whether an idle node should save a checkpoint now. If no writes paid for it, charges it to the idle allowance.
    package mutating func claimIdleCheckpoint(now: Instant) -> Bool {
        let firstIdleAt = firstIdleAt ?? now
        self.firstIdleAt = firstIdleAt
        guard hasUnsavedEntries else { return false }
        if isPaidFor { return true }
        let seconds = Int(now.since(firstIdleAt).components.seconds)
        guard unpaidBytes + fileBytes <= Self.idleBytesFirst + Self.idleBytesPerSecond * seconds else { return false }
        unpaidBytes += fileBytes
        return true
    }

    /// Whether anything was applied since the last checkpoint.
    package var hasUnsavedEntries: Bool { entries > 0 }

    /// Counts an applied entry.
    package mutating func add(_ entry: Entry) {
        last = (entry.id, entry.chain)
        entries += 1
        bytes += entry.payload.count
        if entry.kind == .membership { hasNewMembers = true }
    }

    package mutating func recordLogStart() { hasNewBeginning = true }

    /// Resets the counters after a checkpoint was taken.
    package mutating func begin() {
        entries = 0
        bytes = 0
        hasNewMembers = false
        hasNewBeginning = false
    }

    /// Resets the schedule after a peer's snapshot replaced the applied state.
    package mutating func restart() {
        begin()
        last = nil
    }
}
