import TandemRaft

/// Decides when to sync the last shard of the index before it is full: once it has not changed for a while. Under heavy
/// load, each batch rewrites most of the shard's pages, so syncing it would multiply the disk writes.
struct IndexSyncSchedule {
    static let quietTime = Duration.seconds(10)

    /// When `isDue` will be true, unless the shard changes first.
    private(set) var deadline: Instant?
    private var lastSeen: LogIndex?

    /// - Parameter unsynced: the last entry in the shard, or nil if the shard is synced.
    mutating func isDue(unsynced: LogIndex?, at now: Instant) -> Bool {
        if unsynced != lastSeen { deadline = unsynced == nil ? nil : now + Self.quietTime }
        lastSeen = unsynced
        guard let deadline, now >= deadline else { return false }
        self = IndexSyncSchedule()
        return true
    }
}
