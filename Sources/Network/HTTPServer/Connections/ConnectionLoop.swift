import Logging
import TandemThreads

/// An event loop that drives a libmicrohttpd daemon, sends the responses from its inbox and enforces deadlines. It runs
/// on a single thread. Other threads communicate with it only through the ``LoopInbox``.
final class ConnectionLoop {
    /// The loop's configuration and dependencies.
    struct Environment: Sendable {
        let kind: HTTPServerMetrics.LoopKind
        let configuration: HTTPServerConfiguration
        let memory: MemoryBudget
        let inbox: LoopInbox
        let counters: LoopCounters
        let serverCounters: ServerCounters
        let logger: Logger
        let handler: @Sendable (Exchange) -> Void
        let connectionClosed: @Sendable (String) -> Void
        let refusal: @Sendable (Refusal, RequestSummary?) -> Response

        var bodyBytesMax: Int { kind == .peers ? configuration.peerBodyBytesMax : configuration.bodyBytesMax }
    }

    let environment: Environment
    let watcher: Watcher
    let tunnels: TunnelSet
    var slots = ConnectionSlots()
    var deadlines = DeadlineHeap()
    /// The current time, read once per iteration. An iteration takes well under a millisecond.
    var now = MonotonicInstant.now
    /// Whether the server is draining, so that every response closes its connection.
    var isDraining = false
    /// During a drain: the deadline for clients to read the responses in progress.
    var repliesEnd = MonotonicInstant.now
    /// During a drain: how long an idle connection stays open for one more request.
    var drainIdleWait = Duration.zero
    /// Whether connections may no longer be suspended.
    var isStopping = false
    /// The number of suspended connections. The library must not be stopped before it is zero.
    var suspendedCount = 0
    /// Scratch space for packing one request's headers.
    var headerScratch: [UInt8]
    /// Connections passed to the library that it has not opened yet, keyed by the descriptor that it received.
    var arriving: [Int32: (incoming: IncomingConnection, tunnel: Tunnel?)] = [:]
    private let wakes: WakeBatch
    private var messages: [LoopMessage] = []

    init(_ environment: Environment) throws(HTTPServerError) {
        self.environment = environment
        // Client loops never run another thread's work, so that /status responds even while the node is stuck.
        wakes = WakeBatch(runsReceivers: environment.kind == .peers)
        watcher = try Watcher()
        tunnels = TunnelSet(
            watcher: watcher,
            credentials: environment.configuration.credentials,
            counters: environment.serverCounters
        )
        headerScratch = [UInt8](repeating: 0, count: environment.configuration.headerBytesMax)
        messages.reserveCapacity(1024)
    }

    /// The thread's entry point. Returns after a ``LoopMessage/stop``.
    static func run(_ environment: Environment, isReady: () -> Void) throws(HTTPServerError) {
        let loop = try ConnectionLoop(environment)
        let connectionsMax = environment.configuration.allConnectionsMax + 64
        guard let daemon = MHDDaemon(loop: loop, connectionsMax: connectionsMax) else {
            throw .noResources("a libmicrohttpd daemon", reason: "initialization failed")
        }
        isReady()
        while !loop.isStopping { loop.runOnce(daemon, waitingAtMost: nil) }
        loop.finish(daemon)
    }

    /// Runs one iteration: waits for events, then handles all of them.
    func runOnce(_ daemon: MHDDaemon, waitingAtMost limit: Duration?) {
        let ready = daemon.wait(event: environment.inbox.event, watcher: watcher, milliseconds: timeout(daemon, limit))
        now = .now
        if ready.event { environment.inbox.event.clear() }
        readInbox(daemon)
        if ready.watcher { readWatcher() }
        passDeadlines()
        tunnels.closeExpired(at: now)
        // Run the library last, so that it serves the connections that were just resumed. The poll timeout that the
        // library reports does not account for them.
        wakes.collect {
            guard !daemon.run() else { return }
            environment.logger.critical("libmicrohttpd failed to run", metadata: ["loop": "\(environment.kind)"])
        }
    }

    private func readInbox(_ daemon: MHDDaemon) {
        environment.inbox.take(into: &messages)
        for message in messages { process(message, daemon) }
        messages.removeAll(keepingCapacity: true)
    }

    /// The poll timeout in milliseconds, rounded up: the time until the library or a deadline is due, or -1 for none.
    private func timeout(_ daemon: MHDDaemon, _ limit: Duration?) -> Int32 {
        var timeout = daemon.timeoutMilliseconds ?? Int32.max
        if timeout == 0 { return 0 }
        if let first = deadlines.first { timeout = min(timeout, (first - .now).millisecondsRoundedUp) }
        if let first = tunnels.nextDeadline { timeout = min(timeout, (first - .now).millisecondsRoundedUp) }
        if let limit { timeout = min(timeout, limit.millisecondsRoundedUp) }
        return timeout == Int32.max ? -1 : timeout
    }

    func libraryLogged(_ line: String) {
        // These lines can quote entire responses, and clients can trigger them, so log them only at debug level.
        environment.logger.debug("libmicrohttpd: \(line)", metadata: ["loop": "\(environment.kind)"])
    }
}

extension Duration {
    /// Rounded up for poll, which must not return too early; never negative.
    var millisecondsRoundedUp: Int32 {
        guard self > .zero else { return 0 }
        let (seconds, attoseconds) = components
        guard seconds < 1_000_000 else { return 1_000_000_000 }
        return Int32(seconds * 1000 + (attoseconds + 999_999_999_999_999) / 1_000_000_000_000_000)
    }
}
