package import TandemBroker
package import TandemConsumers
package import TandemRaft
package import TandemRetention
package import TandemStorage

/// The importance of a log line.
package enum LogLevel: Sendable {
    case debug, info, notice, warning, error
}

/// The environment of a replica. No call blocks: results arrive later as inputs.
package protocol ReplicaShell: AnyObject {
    /// Sends a request to its `url`. Exactly one `RPCCompletion` reports the outcome.
    func send(_ message: OutboundRPC)

    /// Writes to the log, in the order of the calls. `.persisted` reports when a write is durable.
    func write(_ persist: Persist)

    /// Runs this work in the background. `.diskWork` reports the outcome.
    func begin(_ work: DiskWork)

    /// Whether the cleaner's next run should wait for the message index. If so, the shell runs another turn shortly.
    func delaysCompaction() -> Bool

    /// Starts the repair of corrupt entries. `.health` reports the progress.
    func reportCorruption()

    /// Probes the address at which the cluster lists this node. `.ownAddress` reports the result.
    func ask(whoIsAt url: String)

    /// Whether any reader needs newly applied messages.
    var wantsMessages: Bool { get }

    /// Publishes the applied revocations.
    func enforce(_ revocations: RevocationList)

    /// Publishes the ids of deleted messages, which readers skip.
    func hide(_ deleted: IDSet)

    /// Publishes the limits of the retention rules; nil if there are none.
    func hide(beyond limits: RuleLimits?)

    /// Publishes what each recipient has lost to limits; nil if that is unknown.
    func publish(gaps: RecipientGaps?)

    /// Publishes the applied consumer state.
    func publish(_ consumers: ConsumerSnapshot)

    /// Reads messages in the background. Exactly one `ConsumerInput` with this token reports the result.
    func readCandidates(_ read: CandidateRead, token: UInt64)

    /// Asks the primary to release leases. `ConsumerInput.released` reports a success, and nothing reports a failure.
    func reportWithdrawn(_ leases: [WithdrawnLeases], to primary: Primary)

    /// Publishes the applied index.
    ///
    /// - Parameter messages: the messages applied since the last call; nil if no reader needed them.
    func advance(to index: UInt64, _ messages: [Message]?)

    /// Offers the entries that the next `advance` covers, so that the message index need not read them from disk.
    func offer(_ applied: [Entry])

    /// Publishes which ids are stored and where. Entries up to `entry` are no longer needed.
    func publish(_ contents: LogContents, releasing entry: LogIndex)

    /// Whether this machine's clock is synchronized, for example by NTP.
    var isClockSynchronized: Bool { get }

    /// Publishes the majority's time, in microseconds since 1970. Until the next call, it advances with the monotonic
    /// clock, regardless of the wall clock.
    func setTime(_ microseconds: Int64, at now: Instant)

    /// Writes a line for operators to the node's log.
    func log(_ level: LogLevel, _ text: String, _ details: [String: String])
}

/// Observes every step of a replica, for the simulator.
package protocol ReplicaObserver: AnyObject {
    /// Called after the node has processed `event`. `role` is its role before the event.
    func stepped(with event: RaftEvent, from role: RaftElection.Role)

    /// Called before any of the work in `ready` is performed.
    func willProcess(_ ready: Ready)

    /// - Parameter isFromDisk: whether its entries had to be read first.
    func sends(_ request: RPCRequest, to peer: NodeID, in epoch: Epoch, isFromDisk: Bool)

    func applied(_ entry: Entry)

    /// Called when an RPC or reply from this member is accepted.
    func accepts(_ sender: MemberIdentity, _ boots: BootHistory, isReply: Bool)

    /// Called before this process exits because it is a duplicate, or runs on a stale data directory.
    func foundOutdated()

    /// Called after a snapshot has replaced the applied state.
    func restoredSnapshot()
}
