import TandemRaft

/// Spaces the writes of the index during a burst of messages, such as a catch-up. With 100,000 recipients, one write
/// of a whole shard costs about as much as two of the twelve usual ones.
struct IndexWriteSchedule {
    static let pause: Duration = .seconds(2)

    private var lastSeen: LogIndex?
    /// When the pause after the last write ends.
    private var pauseEnd = Instant.zero
    private var isWriteDeferred = false

    /// When a deferred write is due; nil if there is none.
    var deadline: Instant? { isWriteDeferred ? pauseEnd : nil }

    /// Whether a write must wait, unless the memory or the shard is full.
    ///
    /// - Parameters:
    ///   - written: the last entry in the files.
    ///   - needsWrite: whether a write would otherwise be due.
    mutating func defersWrite(written: LogIndex, needsWrite: Bool, at now: Instant) -> Bool {
        if written != lastSeen { pauseEnd = now + Self.pause }
        lastSeen = written
        let isPausing = now < pauseEnd
        isWriteDeferred = isPausing && needsWrite
        return isPausing
    }
}
