package import Consumers
package import Messaging
package import Raft
package import Storage

/// The importance of a log line.
package enum LogLevel: Sendable {
    case debug, info, notice, warning, error
}

/// What a replica needs from its machine. No call here waits: its outcome comes back as an input.
package protocol ReplicaShell: AnyObject {
    /// Sends a request to the peer at the address it names. Exactly one `RPCCompletion` says how it ended.
    func send(_ message: OutboundRPC)

    /// Writes to the log, in the order of the calls. `.persisted` says when it is on disk.
    func write(_ persist: Persist)

    /// Does this work in the background. Its outcome comes back as an input.
    func begin(_ work: DiskWork)

    /// Starts the repair of entries that can't be read. `.health` says how it goes.
    func reportCorruption()

    /// Asks who is at the address where the cluster lists this node. `.ownAddress` has the answer.
    func ask(whoIsAt url: String)

    /// Whether anybody wants the messages that are applied from now on.
    var wantsMessages: Bool { get }

    /// Publishes the applied revocations.
    func enforce(_ revocations: RevocationList)

    /// Publishes the ids of deleted messages, which readers skip.
    func hide(_ deleted: IDSet)

    /// Publishes the applied consumer state.
    func publish(_ consumers: ConsumerSnapshot)

    /// Reads messages in the background. Exactly one `ConsumerInput` with this token reports the result.
    func readCandidates(_ read: CandidateRead, token: UInt64)

    /// Says how far entries are applied.
    ///
    /// - Parameter messages: the messages since the last call; nil if nobody wanted them.
    func advance(to index: UInt64, _ messages: [Message]?)

    /// Offers the entries that the next `advance` covers, so that the message index need not read them from disk.
    func offer(_ applied: [Entry])

    /// Says that messages up to `id` are no longer given to anybody, and that entries up to `entry` are no longer
    /// needed.
    func forget(through id: UInt64, upTo entry: LogIndex)

    /// Whether something, such as NTP, keeps this machine's clock right.
    var isClockSynchronized: Bool { get }

    /// Says what time it is by most members' clocks, in microseconds since 1970. It goes on from there until the next
    /// call, whatever the wall clock shows.
    func setTime(_ microseconds: Int64, at now: Instant)

    /// Writes a line for operators to the node's log.
    func log(_ level: LogLevel, _ text: String, _ details: [String: String])
}

/// Observes every step of a replica, for the simulator.
package protocol ReplicaObserver: AnyObject {
    /// The node was stepped with this event; before that it had this role.
    func stepped(with event: RaftEvent, from role: RaftElection.Role)

    /// The node asks for this, and nothing of it is done yet.
    func willProcess(_ ready: Ready)

    /// - Parameter isFromDisk: whether its entries had to be read first.
    func sends(_ request: RPCRequest, to peer: NodeID, in epoch: Epoch, isFromDisk: Bool)

    func applied(_ entry: Entry)

    /// A message of this member is heard.
    func accepts(_ sender: MemberIdentity, _ boots: BootHistory, isReply: Bool)

    /// This process ends, because it runs on an older directory or a copy.
    func foundOutdated()

    /// Another node's state has replaced this one's.
    func restoredSnapshot()
}
