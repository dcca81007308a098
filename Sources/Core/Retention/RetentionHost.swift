package import TandemBroker
package import TandemRaft
package import TandemStateMachine

/// What retention needs from its replica, whose `RetentionAdapter` implements it. No call blocks.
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

    /// Whether the next run should wait for the message index. If so, the host runs another turn shortly.
    func delaysCompaction() -> Bool

    /// Deletes the log through this entry on a disk thread, and then calls `RetentionController.logTrimmed`.
    func beginTrim(through index: LogIndex, of state: ReplicatedState)

    /// Brings the `RetentionDisk` up to date. Called with each tick.
    func measureDisk(_ broker: Broker)

    /// Writes a warning for operators.
    func warn(_ text: String, _ details: [String: String])
}
