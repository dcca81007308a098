package import Messaging
package import TandemRaft
package import TandemStateMachine

/// What retention needs from its replica. No call blocks.
package protocol RetentionHost: AnyObject {
    /// The monotonic clock at the beginning of this turn.
    var now: Instant { get }
    /// The wall clock, for decisions that remove nothing.
    var time: Timestamp { get }
    /// The time by which messages may be removed; nil if the clock may be wrong.
    var trustedTime: Timestamp? { get }
    var isWitness: Bool { get }
    /// The id through which the replica has evicted idempotency keys to make space for newer ones.
    var keysEvictedThrough: UInt64 { get }
    /// Raft reports a proposal's outcome under its ticket. This one is for proposals that no client waits for.
    var ownTicket: Ticket { get }

    /// A timestamp for a new entry.
    func stamp() -> HybridTimestamp

    /// Appends to the log, unless Raft rejects the proposal.
    func propose(_ proposal: Proposal)

    /// Runs the update on a disk thread, and then calls `RetentionController.usageUpdated`.
    func begin(_ update: UsageUpdate)

    /// Performs the run on a disk thread, and then calls `RetentionController.cleaned`.
    func begin(_ run: CleaningRun)

    /// Deletes the log through this entry on a disk thread, and then calls `RetentionController.logTrimmed`.
    func beginTrim(through index: LogIndex, of state: ReplicatedState)

    /// Brings the `RetentionDisk` up to date. Called with each tick.
    func measureDisk(_ broker: Broker)

    /// Writes a warning for operators.
    func warn(_ text: String, _ details: [String: String])
}

/// The cluster's disk space. Messages must leave a *reserve* for records, and records must leave one for carries.
package protocol RetentionDisk: AnyObject {
    /// The size of the largest segment.
    var segmentBytes: Int { get }
    /// How much this node's log can still grow.
    var spareBytes: Int { get }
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

    /// Whether a proposal of this size fits if it may use all remaining space.
    func hasSpace(usingReserve bytes: Int) -> Bool

    /// Whether a member lacked the space for the erasure that began at this index, so that it must be repeated.
    func isErasureMissed(at index: UInt64) -> Bool
}
