import Logging
import Synchronization
import TandemSecurity
import TandemThreads

/// Accepts connections on one thread and assigns each to a loop based on its first request. libmicrohttpd cannot do
/// this: it cannot move a connection between daemons, and at its limit it leaves clients waiting without a response.
final class Acceptor {
    struct Environment: Sendable {
        let listeners: [ListeningSocket]
        let dispatcher: Dispatcher
        let control: AcceptorControl
        let logger: Logger
        /// Nil without TLS.
        var handshakers: (peers: ThreadInbox<Handshaker.Message>, clients: ThreadInbox<Handshaker.Message>)?

        var configuration: HTTPServerConfiguration { dispatcher.configuration }
        var counters: ServerCounters { dispatcher.counters }
    }

    /// A connection that has not been assigned to a loop, or that was refused.
    private struct Pending {
        let incoming: IncomingConnection
        /// Whether the connection was refused and is being read to EOF (a lingering close). Closing it immediately
        /// could cause a reset that discards the response.
        var isLingering = false
        var hasSentBytes = false
        /// Whether the client has begun a ClientHello.
        var isTLS = false

        var socket: Socket { incoming.socket }
        var isSurplus: Bool { incoming.isProvisional }
    }

    /// The epoll key of the first listener. The others have consecutive keys.
    private static let listenerKey: UInt64 = 1 << 32
    private static let wakeKey: UInt64 = 2 << 32
    private static let acceptsATurnMax = 128
    /// The maximum number of lingering connections. Each holds a file descriptor, and those may be scarce.
    private let lingeringMax: Int

    private let environment: Environment
    private let watcher: Watcher
    private let dispatcher: Dispatcher
    /// Nil unless TLS, proxies or a per-address limit are configured.
    private let limiter: AddressLimiter?
    private var pending: [Int32: Pending] = [:]
    private var unproven = EvictionQueue()
    private var lingeringCount = 0
    private var deadlines = DeadlineHeap()
    private var peekRoom: [UInt8]
    private var spare = SpareDescriptor()
    private var pausedUntil: MonotonicInstant?
    private var lastPause: MonotonicInstant?
    private var now = MonotonicInstant.now

    private init(_ environment: Environment) throws(HTTPServerError) {
        self.environment = environment
        watcher = try Watcher()
        let configuration = environment.configuration
        dispatcher = environment.dispatcher
        let limit = configuration.addressLimit
        let needsAddresses = limit != nil || configuration.usesTLS || !configuration.proxies.isEmpty
        limiter = needsAddresses ? AddressLimiter(limit: limit ?? .max) : nil
        lingeringMax = min(max(configuration.connectionsMax / 4, 16), 1024)
        peekRoom = [UInt8](repeating: 0, count: RequestPeek.bytesMax(configuration))
        guard watcher.watch(environment.control.wake, key: Self.wakeKey), watchListeners() else {
            throw .noResources("an epoll entry", reason: "epoll_ctl failed")
        }
    }

    /// The thread's entry point. Returns after ``AcceptorControl/stop()`` is called.
    static func run(_ environment: Environment, isReady: () -> Void) throws(HTTPServerError) {
        let acceptor = try Acceptor(environment)
        isReady()
        while !environment.control.isStopping { acceptor.runOnce() }
        acceptor.finish()
    }

    private func runOnce() {
        let next = [deadlines.first, pausedUntil].compactMap { $0 }.min()
        let keys = watcher.wait(milliseconds: next.map { ($0 - .now).millisecondsRoundedUp } ?? -1)
        now = .now
        for key in keys {
            switch key {
            case Self.wakeKey: environment.control.wake.clear()
            case Self.listenerKey...: acceptWaiting(on: environment.listeners[Int(key - Self.listenerKey)])
            default: bytesArrived(Int32(truncatingIfNeeded: key))
            }
        }
        while let descriptor = deadlines.popDue(now) { expire(Int32(descriptor)) }
        if let pausedUntil, pausedUntil <= now {
            self.pausedUntil = watchListeners() ? nil : now + .milliseconds(100)
        }
    }

    private func finish() {
        // Accept the backlog first. Closing the listener would reset those connections, and their clients would not
        // know the outcome of their requests.
        for listener in environment.listeners {
            acceptWaiting(on: listener)
            listener.socket.close()
        }
        for entry in pending.values {
            if entry.isLingering || entry.isSurplus || entry.hasSentBytes {
                if !entry.isLingering { dispatcher.forgetWaiting() }
                if entry.hasSentBytes, !entry.isTLS {
                    entry.socket.sendFinalResponse(dispatcher.finalResponse(.draining))
                }
                drop(entry)
            } else if environment.configuration.credentials.mode == .on, entry.incoming.transport != .proxy {
                // Just close the connection: no request can be in flight before the handshake.
                dispatcher.forgetWaiting()
                drop(entry)
            } else {
                // Hand the connection on instead of closing it, because its first request may be in flight.
                release(entry)
                direct(entry, nil)
            }
        }
    }

    // MARK: - Accepting

    private func watchListeners() -> Bool {
        zip(environment.listeners, Self.listenerKey...).allSatisfy { listener, key in
            watcher.watch(listener.socket, for: .readable, key: key)
        }
    }

    private func acceptWaiting(on listener: ListeningSocket) {
        for _ in 0..<Self.acceptsATurnMax {
            switch listener.accept() {
            case .socket(let socket): welcome(socket)
            case .noneWaiting: return
            case .noDescriptors: return turnAwayWithoutDescriptors(listener)
            case .failed(let reason): return pause(because: reason)
            }
        }
    }

    private func welcome(_ socket: Socket) {
        let open = environment.counters.connections.wrappingAdd(1, ordering: .relaxed).newValue
        environment.counters.waiting.add(1)
        var incoming = IncomingConnection(socket: socket, isSurplus: open > environment.configuration.connectionsMax)
        if let limiter {
            guard let address = socket.address(isLocal: false) else {
                dispatcher.forgetWaiting()
                return socket.close()
            }
            incoming.address = address
            if environment.configuration.proxies.contains(where: { $0.contains(address) }) {
                incoming.transport = .proxy
            } else {
                incoming.permit = limiter.permit(for: address, isSurplus: incoming.isSurplus)
                guard incoming.permit != nil else { return dispatcher.closeForAddressLimit(incoming) }
            }
        }
        guard open > environment.configuration.allConnectionsMax, !evictOldest(open: open) else {
            if environment.configuration.usesTLS { incoming.ticket = unproven.add(socket) }
            return examine(Pending(incoming: incoming), isNew: true)
        }
        dispatcher.forgetWaiting()
        guard environment.configuration.usesTLS else { return refuse(socket, .tooManyConnections) }
        // Close without a response. A plain HTTP response would suggest that this server does not support TLS.
        environment.counters.refused(.tooManyConnections)
        socket.close()
    }

    /// Returns false if no connection can be evicted.
    private func evictOldest(open: Int) -> Bool {
        // Limit the evictions in progress, because the handshake threads close connections asynchronously.
        let excess = open - environment.configuration.allConnectionsMax
        guard excess <= environment.configuration.connectionsReservedForPeers, let ticket = unproven.popOldest() else {
            return false
        }
        environment.counters.refused(.tooManyConnections)
        if let entry = pending[ticket.descriptor], entry.incoming.ticket === ticket {
            drop(entry)
            dispatcher.forgetWaiting()
        } else {
            environment.handshakers?.peers.post(.evict(ticket))
            environment.handshakers?.clients.post(.evict(ticket))
        }
        return true
    }

    /// Releases the spare descriptor in order to accept and refuse one client when no other descriptor is free.
    private func turnAwayWithoutDescriptors(_ listener: ListeningSocket) {
        environment.counters.descriptorShortages.add(1)
        if spare.release(), case .socket(let socket) = listener.accept() {
            environment.counters.refused(.tooManyConnections)
            if !environment.configuration.usesTLS {
                socket.sendFinalResponse(dispatcher.finalResponse(.tooManyConnections))
            }
            socket.close()
        } else {
            pause(because: "out of file descriptors or memory")
        }
        spare.reclaim()
    }

    /// Stops accepting briefly, which leaves new connections in the backlog. Otherwise, the thread would spin on a
    /// listener that stays readable.
    private func pause(because reason: String) {
        for listener in environment.listeners { watcher.unwatch(listener.socket) }
        pausedUntil = now + .milliseconds(100)
        // Log only once during a continuous shortage.
        if lastPause.map({ $0 + .seconds(10) < now }) ?? true {
            environment.logger.warning("throttling new connections", metadata: ["reason": "\(reason)"])
        }
        lastPause = now
    }

    // MARK: - Waiting for the first request

    private func bytesArrived(_ descriptor: Int32) {
        guard let entry = pending[descriptor] else { return }
        if entry.isLingering {
            if !entry.socket.discardReceived() { drop(entry) }
        } else {
            examine(entry, isNew: false)
        }
    }

    private func examine(_ entry: Pending, isNew: Bool) {
        var entry = entry
        switch entry.socket.peek(into: &peekRoom) {
        case .failed, .bytes(0):
            if isNew { entry.socket.close() } else { drop(entry) }
            dispatcher.forgetWaiting()
            return
        case .bytes(let count) where peekRoom[0] == TLSSession.firstByte && environment.handshakers != nil:
            entry.hasSentBytes = true
            entry.isTLS = true
            guard let name = TLSSession.serverName(inHello: peekRoom[..<count]) else { break }
            if !isNew { release(entry) }
            return beginHandshake(entry.incoming, serverName: name)
        case .bytes(let count):
            entry.hasSentBytes = true
            switch RequestPeek(peekRoom[..<count], limits: environment.configuration) {
            case .incomplete: break
            case .head(let request):
                if !isNew { release(entry) }
                return direct(entry, request)
            case .refused(let refusal):
                if !isNew { release(entry) }
                dispatcher.forgetWaiting()
                return refuse(entry.socket, refusal)
            }
        case .nothingYet:
            break
        }
        if isNew {
            let receiveTimeout = environment.configuration.receiveTimeout
            // Use a short timeout for connections over the limit, because they occupy slots that peers may need.
            let timeout = entry.isSurplus ? min(receiveTimeout, IncomingConnection.proofTimeout) : receiveTimeout
            keep(entry, for: .arrivals, until: now + timeout)
        } else {
            pending[entry.socket.descriptor] = entry
        }
    }

    private func keep(_ entry: Pending, for interest: Watcher.Interest, until deadline: MonotonicInstant) {
        guard watcher.watch(entry.socket, for: interest, key: UInt64(entry.socket.descriptor)) else {
            entry.socket.close()
            if !entry.isLingering { dispatcher.forgetWaiting() }
            return
        }
        pending[entry.socket.descriptor] = entry
        if entry.isLingering { lingeringCount += 1 }
        deadlines.lower(Int(entry.socket.descriptor), to: deadline)
    }

    /// Stops tracking the connection without closing it.
    private func release(_ entry: Pending) {
        watcher.unwatch(entry.socket)
        pending[entry.socket.descriptor] = nil
        if entry.isLingering { lingeringCount -= 1 }
        deadlines.remove(Int(entry.socket.descriptor))
    }

    private func drop(_ entry: Pending) {
        release(entry)
        entry.socket.close()
    }

    private func expire(_ descriptor: Int32) {
        guard let entry = pending[descriptor] else { return }
        if entry.isLingering { return drop(entry) }
        release(entry)
        if entry.incoming.isOverAddressLimit { return dispatcher.closeForAddressLimit(entry.incoming) }
        dispatcher.forgetWaiting()
        if entry.isTLS { environment.counters.failedHandshakes.add(1) }
        if entry.hasSentBytes, !entry.isTLS { refuse(entry.socket, .requestTimeout) } else { entry.socket.close() }
    }

    // MARK: - Dispatching and refusing

    private func beginHandshake(_ incoming: IncomingConnection, serverName: String) {
        if serverName == TLSName.peer {
            environment.handshakers?.peers.post(.begin(incoming, host: serverName))
        } else if incoming.isOverAddressLimit {
            dispatcher.closeForAddressLimit(incoming)
        } else {
            // Fall back to the local address, because a client that connects by IP address sends no server name.
            let host = serverName.isEmpty ? incoming.socket.address(isLocal: true)?.text : serverName
            environment.handshakers?.clients.post(.begin(incoming, host: host ?? TLSName.node))
        }
    }

    private func direct(_ entry: Pending, _ request: RequestSummary?) {
        guard !dispatcher.dispatch(entry.incoming, request) else { return }
        dispatcher.forgetWaiting()
        refuse(entry.socket, .tooManyConnections, request)
    }

    private func refuse(_ socket: Socket, _ refusal: Refusal, _ request: RequestSummary? = nil) {
        environment.counters.refused(refusal)
        socket.sendFinalResponse(dispatcher.finalResponse(refusal, request))
        socket.shutdownSending()
        // Read to EOF before closing. Closing with unread bytes sends a reset, which can overtake the refusal.
        guard lingeringCount < lingeringMax, socket.discardReceived() else { return socket.close() }
        let entry = Pending(incoming: IncomingConnection(socket: socket), isLingering: true)
        keep(entry, for: .arrivals, until: now + .seconds(1))
    }
}

/// Lets other threads stop an acceptor.
final class AcceptorControl: Sendable {
    let wake: WakeEvent
    private let stopping = Atomic<Bool>(false)

    init() throws(HTTPServerError) {
        wake = try WakeEvent()
    }

    var isStopping: Bool { stopping.load(ordering: .acquiring) }

    func stop() {
        stopping.store(true, ordering: .releasing)
        wake.raise()
    }
}

/// The interface to a loop for other threads.
struct LoopHandle: Sendable {
    let kind: HTTPServerMetrics.LoopKind
    let inbox: LoopInbox
    let counters: LoopCounters
}
