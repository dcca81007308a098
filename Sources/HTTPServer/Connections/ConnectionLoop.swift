import Logging
import Threads

/// Serves connections on one thread: drives a libmicrohttpd daemon, takes answers from its inbox, and keeps every
/// deadline. Everything here happens on that thread. Other threads reach it only through the ``LoopInbox``.
final class ConnectionLoop {
    /// What a loop needs.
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
    /// The time, read once for each turn, which takes well under a millisecond.
    var now = MonotonicInstant.now
    /// Whether every reply ends its connection.
    var isDraining = false
    /// While the server drains: when the current replies must have been taken.
    var repliesEnd = MonotonicInstant.now
    /// While the server drains: how long a kept connection may still bring a request.
    var drainPatience = Duration.zero
    /// Whether connections may no longer be suspended.
    var isStopping = false
    /// The number of suspended connections. The library must not be stopped before it is zero.
    var suspendedCount = 0
    /// Memory for one request's headers.
    var headerScratch: [UInt8]
    /// Connections that the library has been given but has not opened yet, by the descriptor it got.
    var arriving: [Int32: (incoming: IncomingConnection, tunnel: Tunnel?)] = [:]
    private let wakes: WakeBatch
    private var messages: [LoopMessage] = []

    init(_ environment: Environment) throws(HTTPServerError) {
        self.environment = environment
        // Clients' loops run nothing else, so that /status responds even while the node is stuck.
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

    /// The thread's body. Returns after a ``LoopMessage/stop``.
    static func run(_ environment: Environment, isReady: (HTTPServerError?) -> Void) {
        let loop: ConnectionLoop
        do throws(HTTPServerError) {
            loop = try ConnectionLoop(environment)
        } catch {
            return isReady(error)
        }
        guard let daemon = MHDDaemon(loop: loop, connectionsMax: environment.configuration.allConnectionsMax + 64)
        else {
            return isReady(.noResources("a libmicrohttpd daemon", reason: "initialization failed"))
        }
        isReady(nil)
        loop.serve(daemon)
        loop.finish(daemon)
    }

    private func serve(_ daemon: MHDDaemon) {
        while !isStopping {
            turn(daemon, waitingAtMost: nil)
        }
    }

    /// Waits for something to happen, and then handles everything that did.
    func turn(_ daemon: MHDDaemon, waitingAtMost limit: Duration?) {
        let ready = daemon.wait(event: environment.inbox.event, watcher: watcher, milliseconds: timeout(daemon, limit))
        now = .now
        if ready.event { environment.inbox.event.clear() }
        readInbox(daemon)
        if ready.watcher { readWatcher() }
        passDeadlines()
        tunnels.closeExpired(at: now)
        // This comes last, because resumed connections continue here, and the library's timeout does not include them.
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

    /// Milliseconds until the library or a deadline needs this thread, rounded up; -1 is for ever.
    private func timeout(_ daemon: MHDDaemon, _ limit: Duration?) -> Int32 {
        var timeout = daemon.timeoutMilliseconds ?? Int32.max
        if timeout == 0 { return 0 }
        if let first = deadlines.first { timeout = min(timeout, (first - .now).millisecondsRoundedUp) }
        if let first = tunnels.nextDeadline { timeout = min(timeout, (first - .now).millisecondsRoundedUp) }
        if let limit { timeout = min(timeout, limit.millisecondsRoundedUp) }
        return timeout == Int32.max ? -1 : timeout
    }

    func libraryLogged(_ line: String) {
        // Such lines can quote whole replies, and clients can cause them, so they are never logged above debug.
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
