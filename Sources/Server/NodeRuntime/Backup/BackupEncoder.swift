import TandemBroker
import TandemFormat
import TandemRaft
import TandemStorage

/// Reads a snapshot and the entries after it as the frames of a backup.
struct BackupEncoder {
    private let log: SegmentedLog
    private var header: BackupHeader
    private var state: ArraySlice<UInt8>
    private var checksum = CRC32C()
    private var hasStarted = false
    /// The last entry that was read.
    private(set) var position: LogIndex
    private var chain: ChainValue
    /// The last entry to read.
    private var last: LogIndex
    private let lastCarry: CompactionState.Position?
    /// A no-op in a later term, which ends the backup of a log that lacks carries. As after a promotion, it tells a
    /// restore that those carries are lost, and that the file is not corrupt.
    private var closingEntry: EntryID?
    private(set) var isFinished = false
    /// The backup's time, in milliseconds since 1970. Nil until the last frame is encoded, and after a failure.
    private(set) var timeIfComplete: UInt64?

    private static let frameBytes = 256 << 10
    /// How many bytes larger an entry is in the log than in a backup, on average.
    private static let logOverhead = 10

    /// - Parameter lastCarry: the last carry that the snapshot needs, if the log may end before it.
    init(
        log: SegmentedLog,
        base: StoredSnapshot?,
        through: UInt64,
        cluster: ClusterID,
        format: Format,
        epoch: UInt64,
        now: Timestamp,
        lastCarry: CompactionState.Position? = nil
    ) {
        self.log = log
        state = base?.state[...] ?? []
        position = base?.entry.index ?? .zero
        chain = base?.chain ?? .empty
        last = max(LogIndex(through), position)
        self.lastCarry = lastCarry
        header = BackupHeader(
            format: format,
            cluster: cluster,
            epoch: epoch,
            base: base?.entry ?? .zero,
            baseChain: base?.chain ?? .empty,
            lastIndex: last.rawValue,
            createdAt: now.millisecondsSinceEpoch,
            estimatedBytes: UInt64(state.count)
        )
    }

    /// Returns the next bytes. The response has already started, so an error is sent as the last frame.
    mutating func next(onError: (StorageError) -> Void) -> [UInt8] {
        let prefix = hasStarted ? [] : BackupFrame.magic
        let frame: BackupFrame
        do {
            frame = try nextFrame()
        } catch {
            onError(error)
            let isTrimmed = error.code == .outOfRange
            let reason = isTrimmed ? "its disk is nearly full, or it fell behind the primary" : "it can't read its log"
            frame = BackupFrame(kind: .failure, payload: Array(reason.utf8))
        }
        (hasStarted, isFinished) = (true, frame.kind == .end || frame.kind == .failure)
        if frame.kind == .end { timeIfComplete = header.createdAt }
        return prefix + frame.encoded(updating: &checksum)
    }

    private mutating func nextFrame() throws(StorageError) -> BackupFrame {
        guard hasStarted else { return try headerFrame() }
        guard state.isEmpty else {
            defer { state = state.dropFirst(Self.frameBytes) }
            return BackupFrame(kind: .state, payload: Array(state.prefix(Self.frameBytes)))
        }
        let entries = try log.entries(from: position.next, through: last, bytesMax: Self.frameBytes)
        if entries.isEmpty, let id = closingEntry.take() {
            let entry = Entry(id: id, kind: .noop, payload: [], after: chain)
            return BackupFrame(kind: .entries, payload: EntryCoding.encode([entry]))
        }
        // A new primary can replace the uncommitted entries that a stale backup includes.
        guard entries.first?.follows(chain) ?? true else {
            return BackupFrame(kind: .failure, payload: Array("a new primary has changed its log".utf8))
        }
        chain = entries.last?.chain ?? chain
        position = position.advanced(by: entries.count)
        return BackupFrame(kind: entries.isEmpty ? .end : .entries, payload: EntryCoding.encode(entries))
    }

    private mutating func headerFrame() throws(StorageError) -> BackupFrame {
        if position < last {
            // Extend to the end of the batch. A batch commits atomically, even if only part of it is applied.
            while try log.entry(at: last).continues { last = last.next }
            header.lastIndex = last.rawValue
            let bytes = log.bytes(of: position.next...last) - position.distance(to: last) * Self.logOverhead
            header.estimatedBytes += UInt64(clamping: bytes)
        }
        if let lastCarry, last.rawValue < lastCarry.index {
            let term = max(Term(lastCarry.term), log.summary.last.term)
            closingEntry = EntryID(term: term.next, index: last.next)
            header.lastIndex = last.next.rawValue
        }
        return BackupFrame(kind: .header, payload: header.encoded)
    }
}
