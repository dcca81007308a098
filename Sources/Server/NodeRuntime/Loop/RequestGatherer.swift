import TandemRaft
import TandemReplica

/// Under heavy load, collects writes and consumer requests into fewer and larger batches.
///
/// A batch costs a sync and two RPCs on every node, which is about as much CPU time as twelve writes. Without this,
/// each batch has only the writes that arrived during the previous one. Collecting half of the concurrent writes keeps
/// two batches in progress: one is replicated while the clients of the other get their responses.
///
/// A second instance collects linearizable reads, because a batch of them shares one round of heartbeats.
struct RequestGatherer {
    /// Below this number of concurrent writes, no write is delayed.
    static let concurrencyMin = 32
    /// A consumer request counts as this many writes. Its worker does nothing until the response, so a few workers
    /// already keep a node busy with small batches.
    static let callWeight = 4
    /// A round of heartbeats costs about as much as six reads.
    static let readWeight = 2
    static let delayMax = Duration.milliseconds(3)
    private static let window = Duration.milliseconds(25)

    private var writes: [ClientWrite] = []
    private var calls: [ConsumerCall] = []
    private var reads: [ClientRead] = []
    /// When the collected requests must be released; nil if there are none.
    private(set) var deadline: Instant?
    /// The peak number of concurrent writes in the current and the previous window.
    private var peaks = (current: 0, previous: 0)
    private var windowEnd = Instant.zero

    mutating func add(_ write: ClientWrite, now: Instant) {
        if deadline == nil { deadline = now + Self.delayMax }
        writes.append(write)
    }

    mutating func add(_ call: ConsumerCall, now: Instant) {
        if deadline == nil { deadline = now + Self.delayMax }
        calls.append(call)
    }

    mutating func add(_ read: ClientRead, now: Instant) {
        if deadline == nil { deadline = now + Self.delayMax }
        reads.append(read)
    }

    /// Passes the collected requests to `handle` if they have waited enough.
    ///
    /// - Parameter proposed: how many requests are waiting to be committed; nil releases unconditionally.
    mutating func release(proposed: (writes: Int, calls: Int)?, now: Instant, _ handle: (ReplicaInput) -> Void) {
        release(besides: proposed.map { $0.writes + $0.calls * Self.callWeight }, now: now, handle)
    }

    /// - Parameter reading: how many reads wait for heartbeats or for the disk; nil releases unconditionally.
    mutating func release(reading: Int?, now: Instant, _ handle: (ReplicaInput) -> Void) {
        release(besides: reading.map { $0 * Self.readWeight }, now: now, handle)
    }

    private mutating func release(besides waiting: Int?, now: Instant, _ handle: (ReplicaInput) -> Void) {
        guard let deadline else { return }
        if now >= windowEnd {
            peaks = (0, now < windowEnd + Self.window ? peaks.current : 0)
            windowEnd = now + Self.window
        }
        let collected = writes.count + calls.count * Self.callWeight + reads.count * Self.readWeight
        peaks.current = max(peaks.current, collected + (waiting ?? 0))
        let peak = max(peaks.current, peaks.previous)
        guard waiting == nil || peak < Self.concurrencyMin || 2 * collected >= peak || now >= deadline else { return }
        for write in writes { handle(.write(write)) }
        for call in calls { handle(.consumers(.call(call))) }
        for read in reads { handle(.read(read)) }
        reads.removeAll(keepingCapacity: true)
        writes.removeAll(keepingCapacity: true)
        calls.removeAll(keepingCapacity: true)
        self.deadline = nil
    }
}
