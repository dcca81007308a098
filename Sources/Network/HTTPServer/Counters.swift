import Logging
import Synchronization
import TandemThreads

/// The counters of one loop. Its thread and the acceptor write them, and any thread may read them.
final class LoopCounters: Sendable {
    let connections = Atomic<Int>(0)
    let connectionsTotal = Atomic<Int>(0)
    let requests = Atomic<Int>(0)
    let parked = Atomic<Int>(0)
    let resumes = Atomic<Int>(0)
    let hangUps = Atomic<Int>(0)
    let bodyBytesIn = Atomic<Int>(0)
    let bodyBytesOut = Atomic<Int>(0)
}

/// Counters that all loops and the acceptor share.
final class ServerCounters: Sendable {
    /// Open connections, including those that have not sent a request yet.
    let connections = Atomic<Int>(0)
    /// Connections that were accepted and have not sent a request yet.
    let waiting = Atomic<Int>(0)
    /// Clients whose memory was reclaimed because they stalled under memory pressure.
    let stalledClients = Atomic<Int>(0)
    /// Connections dropped because the process had no descriptor for them.
    let descriptorShortages = Atomic<Int>(0)
    let handshakes = Atomic<Int>(0)
    let failedHandshakes = Atomic<Int>(0)
    /// Connections closed because their address had too many.
    let addressLimited = Atomic<Int>(0)
    private let isDraining = Atomic<Bool>(false)
    private let noConnection = Semaphore()
    private let refusals = Mutex<[String: Int]>([:])
    private let shortage = Mutex(ConnectionShortage())
    private let logger: Logger

    init(logger: Logger) { self.logger = logger }

    /// Records that a connection counted in `connections` was closed.
    func connectionEnded() {
        let open = connections.wrappingSubtract(1, ordering: .sequentiallyConsistent).newValue
        if open == 0, isDraining.load(ordering: .sequentiallyConsistent) { noConnection.signal() }
    }

    /// Waits until the last connection has closed. Only one thread may call this, after the server stops accepting.
    func waitUntilNoConnection(atMost limit: Duration) {
        isDraining.store(true, ordering: .sequentiallyConsistent)
        guard connections.load(ordering: .sequentiallyConsistent) > 0 else { return }
        _ = noConnection.wait(atMost: limit)
    }

    func refused(_ refusal: Refusal) {
        refusals.withLock { $0[refusal.name, default: 0] += 1 }
        guard refusal == .tooManyConnections, shortage.withLock({ $0.recordRefusal(at: .now) }) else { return }
        logger.warning("\(ConnectionShortage.explanation)", metadata: ["problem": "connections-full"])
    }

    var isShortOfConnections: Bool { shortage.withLock { $0.isActive(at: .now) } }

    var refusalCounts: [String: Int] { refusals.withLock { $0 } }
}

extension Atomic where Value == Int {
    /// Uses relaxed ordering, because counters are independent of each other.
    borrowing func add(_ amount: Int) { add(amount, ordering: .relaxed) }
    borrowing func subtract(_ amount: Int) { subtract(amount, ordering: .relaxed) }
    var value: Int { load(ordering: .relaxed) }
}
