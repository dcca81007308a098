import Dispatch
package import Logging
import Synchronization
import TandemSecurity

/// An HTTP/1.1 server with one acceptor thread and three kinds of loop thread, so that idle streams do not slow writes
/// and clients cannot starve peers. Handlers are called on loop threads and must not block. They may respond later,
/// from any thread.
package final class HTTPServer: Sendable {
    /// The phases follow each other in this order.
    private enum Phase {
        case new
        case running(AcceptorControl)
        case draining
        case stopped
    }

    private let configuration: HTTPServerConfiguration
    private let logger: Logger
    private let handler: @Sendable (Exchange) -> Void
    private let connectionClosed: @Sendable (String) -> Void
    private let refusal: @Sendable (Refusal, RequestSummary?) -> Response
    private let counters: ServerCounters
    private let phase = Mutex(Phase.new)
    private let loops = Mutex<[LoopHandle]>([])
    private let handshakers = Mutex<[ThreadInbox<Handshaker.Message>]>([])
    private let handshakeThreads = DispatchGroup()
    private let loopThreads = DispatchGroup()
    private let acceptorThread = DispatchGroup()

    /// All three closures are called on the server's threads and must not block. `handler` receives every complete
    /// request. `connectionClosed` receives the tag of a tagged connection that closes. `refusal` renders the response
    /// to a request that the server itself refuses.
    package init(
        configuration: HTTPServerConfiguration,
        logger: Logger,
        handler: @escaping @Sendable (Exchange) -> Void,
        connectionClosed: @escaping @Sendable (_ tag: String) -> Void,
        refusal: @escaping @Sendable (Refusal, RequestSummary?) -> Response
    ) {
        precondition(configuration.requestLoops > 0, "requestLoops must be positive")
        precondition(
            configuration.headerBytesMax <= 16 * 1024 && configuration.urlBytesMax <= 8 * 1024,
            "libmicrohttpd's 32 KiB connection buffer limits headers to 16 KiB and the URL to 8 KiB"
        )
        self.configuration = configuration
        self.logger = logger
        self.handler = handler
        self.connectionClosed = connectionClosed
        self.refusal = refusal
        counters = ServerCounters(logger: logger)
    }

    /// Binds the port exclusively, starts all threads and returns the port. Throws if the port is in use or system
    /// resources are exhausted.
    package func start() throws(HTTPServerError) -> UInt16 {
        let isNew = phase.withLock { if case .new = $0 { true } else { false } }
        precondition(isNew, "the server was already started")
        _ = MHDDaemon.prepareProcess
        let configuration = try configurationWithinDescriptors()
        let listeners = try ListeningSocket.all(host: configuration.host, port: configuration.port)
        let port = listeners[0].port
        do throws(HTTPServerError) {
            try startLoops(configuration)
            try startAcceptor(listeners, configuration)
        } catch {
            for listener in listeners { listener.socket.close() }
            stopLoops()
            throw error
        }
        logger.info("listening", metadata: ["host": "\(configuration.host)", "port": "\(port)"])
        return port
    }

    /// Stops accepting, closes each connection after its response, and waits until none remains or `grace` has elapsed.
    ///
    /// - Parameter afterClosingPort: runs once new connections are refused, before the wait.
    package func drain(grace: Duration, afterClosingPort: () -> Void = {}) {
        let wasAccepting = stopAccepting()
        afterClosingPort()
        guard wasAccepting else { return }
        for loop in loops.withLock({ $0 }) { loop.inbox.post(.drain) }
        for handshaker in handshakers.withLock({ $0 }) { handshaker.post(.drain) }
        counters.waitUntilNoConnection(atMost: grace)
    }

    /// Completes parked requests as if they had timed out, closes all connections and joins all threads. May be called
    /// at any time, and more than once.
    package func stop() {
        _ = stopAccepting()
        stopLoops()
        phase.withLock { $0 = .stopped }
    }

    /// Completes the clients' parked requests that are at least this old as if they had timed out.
    package func expireRequests(olderThan age: Duration) {
        for loop in loops.withLock({ $0 }) where loop.kind != .peers {
            loop.inbox.post(.expireRequests(olderThan: age))
        }
    }

    package var metrics: HTTPServerMetrics {
        HTTPServerMetrics(
            loops: loops.withLock { $0 }.map(\.metrics),
            connections: counters.connections.value,
            connectionsWaiting: counters.waiting.value,
            memoryLimit: configuration.memory.limit,
            memoryUsed: MemoryBudget.Use.allCases.reduce(into: [:]) {
                $0[$1] = configuration.memory.usedBytes(for: $1)
            },
            memoryWaiters: configuration.memory.waiterCount + (configuration.smallBodyMemory?.waiterCount ?? 0),
            stalledClientsTotal: counters.stalledClients.value,
            descriptorShortagesTotal: counters.descriptorShortages.value,
            refusalsTotal: counters.refusalCounts,
            handshakesTotal: counters.handshakes.value,
            failedHandshakesTotal: counters.failedHandshakes.value,
            addressLimitedTotal: counters.addressLimited.value
        )
    }

    /// The cause and the remedy, if the server has refused a connection for its limit in the last minute.
    package var connectionProblem: String? { counters.isShortOfConnections ? ConnectionShortage.explanation : nil }

    /// The limit on outgoing connections for long-running requests to other nodes.
    package static var waitingConnectionsMax: Int {
        DescriptorBudget(of: DescriptorLimit.raise(), peersMax: 0)?.waits ?? 1
    }

    /// Lowers the connection limits to leave descriptors for the log, the peers and the index. Refusing clients is
    /// better than failing to open a segment.
    private func configurationWithinDescriptors() throws(HTTPServerError) -> HTTPServerConfiguration {
        let limit = DescriptorLimit.raise()
        let peersMax = configuration.connectionsReservedForPeers
        guard let shares = DescriptorBudget(of: limit, peersMax: peersMax, usesTLS: configuration.usesTLS) else {
            throw .tooFewDescriptors(limit, needed: DescriptorBudget.limitMin)
        }
        var configuration = configuration
        configuration.connectionsReservedForPeers = shares.peers
        if shares.clients < configuration.connectionsMax {
            logger.warning(
                "connection limit reduced: raise the open file limit (ulimit -n)",
                metadata: [
                    "configured": "\(configuration.connectionsMax)", "allowed": "\(shares.clients)",
                    "open-files": "\(limit)",
                ]
            )
            configuration.connectionsMax = shares.clients
        }
        return configuration
    }

    // MARK: - Threads

    private func startLoops(_ configuration: HTTPServerConfiguration) throws(HTTPServerError) {
        let kinds =
            [HTTPServerMetrics.LoopKind.requests, .streams].flatMap {
                repeatElement($0, count: configuration.requestLoops)
            } + [.peers]
        // Peers have a separate budget, so that clients can never block replication.
        let peerMemory = MemoryBudget(limit: configuration.memory.limit)
        peerMemory.onPressure { [weak self] in self?.reportMemoryPressure(toPeerLoop: true) }
        for budget in [configuration.memory, configuration.smallBodyMemory] {
            budget?.onPressure { [weak self] in self?.reportMemoryPressure(toPeerLoop: false) }
        }
        configuration.credentials.onChange { [weak self] in
            for loop in self?.loops.withLock({ $0 }) ?? [] { loop.inbox.post(.secretChanged) }
        }
        for (number, kind) in kinds.enumerated() {
            let loop = LoopHandle(kind: kind, inbox: try LoopInbox(), counters: LoopCounters())
            let environment = ConnectionLoop.Environment(
                kind: kind,
                configuration: configuration,
                memory: kind == .peers ? peerMemory : configuration.memory,
                inbox: loop.inbox,
                counters: loop.counters,
                serverCounters: counters,
                logger: logger,
                handler: handler,
                connectionClosed: connectionClosed,
                refusal: refusal
            )
            try PlainThread.start("http-\(kind)-\(number)", in: loopThreads) { isReady throws(HTTPServerError) in
                try ConnectionLoop.run(environment, isReady: isReady)
            }
            loops.withLock { $0.append(loop) }
        }
    }

    private func reportMemoryPressure(toPeerLoop: Bool) {
        for loop in loops.withLock({ $0 }) where (loop.kind == .peers) == toPeerLoop {
            loop.inbox.post(.memoryPressure)
        }
        configuration.onMemoryPressure()
    }

    private func startAcceptor(
        _ listeners: [ListeningSocket],
        _ configuration: HTTPServerConfiguration
    ) throws(HTTPServerError) {
        let control = try AcceptorControl()
        let dispatcher = Dispatcher(
            configuration: configuration,
            loops: loops.withLock { $0 },
            counters: counters,
            refusal: refusal
        )
        func startHandshaker(_ name: String) throws(HTTPServerError) -> ThreadInbox<Handshaker.Message> {
            let inbox = try ThreadInbox<Handshaker.Message>()
            try PlainThread.start(name, in: handshakeThreads) { isReady throws(HTTPServerError) in
                try Handshaker.run(inbox, dispatcher, isReady: isReady)
            }
            handshakers.withLock { $0.append(inbox) }
            return inbox
        }
        var environment = Acceptor.Environment(
            listeners: listeners,
            dispatcher: dispatcher,
            control: control,
            logger: logger
        )
        if configuration.usesTLS {
            environment.handshakers = (try startHandshaker("tls-peers"), try startHandshaker("tls-clients"))
        }
        try PlainThread.start("http-accept", in: acceptorThread) { [environment] isReady throws(HTTPServerError) in
            try Acceptor.run(environment, isReady: isReady)
        }
        phase.withLock { $0 = .running(control) }
    }

    /// Stops the acceptor. Returns true only for the call that stopped it.
    private func stopAccepting() -> Bool {
        let control = phase.withLock { phase -> AcceptorControl? in
            guard case .running(let control) = phase else { return nil }
            phase = .draining
            return control
        }
        guard let control else { return false }
        control.stop()
        acceptorThread.wait()
        return true
    }

    private func stopLoops() {
        // The handshake threads stop first, because they pass connections to the loops.
        for handshaker in handshakers.withLock({ $0 }) { handshaker.post(.stop) }
        handshakeThreads.wait()
        for loop in loops.withLock({ $0 }) { loop.inbox.post(.stop) }
        loopThreads.wait()
    }
}

extension LoopHandle {
    fileprivate var metrics: HTTPServerMetrics.Loop {
        HTTPServerMetrics.Loop(
            kind: kind,
            connections: counters.connections.value,
            connectionsTotal: counters.connectionsTotal.value,
            requestsTotal: counters.requests.value,
            parked: counters.parked.value,
            resumesTotal: counters.resumes.value,
            hangUpsTotal: counters.hangUps.value,
            bodyBytesInTotal: counters.bodyBytesIn.value,
            bodyBytesOutTotal: counters.bodyBytesOut.value
        )
    }
}
