/// What retention needs to know about the cluster's disk space. `DiskSpaceMonitor` implements it.
///
/// Messages must leave a *reserve* for records, and records must leave one for carries. As a disk fills:
///
///     │ the log │ free for messages │ reserve for records │ reserve for carries │
package protocol RetentionDisk: AnyObject {
    /// The size of the largest segment.
    var segmentBytes: Int { get }
    /// How much the log can still grow on the disks that a commit needs.
    var spareBytes: Int { get }
    /// How much the log can still grow on this node's disk.
    var ownSpareBytes: Int { get }
    /// The size of the reserve for records.
    var recordHeadroom: Int { get }

    /// Whether this node's disk is far from full.
    var hasPlenty: Bool { get }
    /// Whether fewer than two segments are free for messages.
    var isShortOfSpace: Bool { get }
    /// Whether messages don't fit, or did not in the last ten seconds.
    var isRefusingWrites: Bool { get }
    /// Whether a quarter of the reserve for records is used.
    var isReserveLow: Bool { get }
    /// Whether the reserve for carries is untouched.
    var hasCarryReserve: Bool { get }
    /// Whether a degraded pair needs space so badly that carries and trims must not wait for its backup.
    var mustCompactWithoutBackup: Bool { get }

    /// Whether a proposal of this size fits if it may use all remaining space.
    func hasSpace(usingReserve bytes: Int) -> Bool

    /// The same for this node's disk alone.
    func hasOwnSpace(usingReserve bytes: Int) -> Bool

    /// Whether only the backup of a pair lacks the space for carries, the pair may degrade, and removing this much
    /// garbage would give the backup its reserves back.
    func mayOverfillBackup(toFree garbageBytes: Int) -> Bool

    /// Whether a member lacked the space for the erasure that began at this index, so that it must be repeated.
    func isErasureMissed(at index: UInt64) -> Bool
}
