import Logging
import Synchronization

/// Accepts connections on one thread, and chooses their loop by their first request. The library can't do this: a
/// connection never changes its daemon, and at its limit the library lets clients hang instead of telling them.
final class Acceptor {
    struct Environment: Sendable {
        let listeners: [ListeningSocket]
        let configuration: HTTPServerConfiguration
        let loops: [LoopHandle]
        let counters: ServerCounters
        let control: AcceptorControl
        let logger: Logger
        let refusal: @Sendable (Refusal, RequestSummary?) -> Response
    }

    /// A connection that no loop serves yet, or any more.
    private struct Pending {
        let socket: Socket
        /// Whether the connection was refused and is only read until its end. Otherwise a reset could destroy the
        /// refusal on its way.
        var isLingering = false
        var hasSentBytes = false
        /// Whether the connection exceeds the limit, so that only a peer may use it.
        var isSurplus = false
    }

    /// The key of the first listener; the others follow.
    private static let listenerKey: UInt64 = 1 << 32
    private static let wakeKey: UInt64 = 2 << 32
    private static let acceptsATurnMax = 128
    /// The most refused connections that are kept. Each holds a descriptor, and there may be few.
    private let lingeringMax: Int

    private let environment: Environment
    private let watcher: Watcher
    private var pending: [Int32: Pending] = [:]
    private var lingeringCount = 0
    private var deadlines = DeadlineHeap()
    private var peekRoom: [UInt8]
    private var spare = SpareDescriptor()
    private var pausedUntil: ContinuousClock.Instant?
    private var lastPause: ContinuousClock.Instant?
    private var now = ContinuousClock.now

    private init(_ environment: Environment) throws(HTTPServerError) {
        self.environment = environment
        watcher = try Watcher()
        let configuration = environment.configuration
        lingeringMax = min(max(configuration.connectionsMax / 4, 16), 1024)
        peekRoom = [UInt8](repeating: 0, count: RequestPeek.bytesMax(configuration))
        guard watcher.watch(environment.control.wake, key: Self.wakeKey), watchListeners() else {
            throw .noResources("an epoll entry", reason: "epoll_ctl failed")
        }
    }

    /// The thread's body. Returns once ``AcceptorControl/stop()`` was called.
    static func run(_ environment: Environment, isReady: (HTTPServerError?) -> Void) {
        let acceptor: Acceptor
        do throws(HTTPServerError) {
            acceptor = try Acceptor(environment)
        } catch {
            return isReady(error)
        }
        isReady(nil)
        while !environment.control.isStopping { acceptor.turn() }
        acceptor.finish()
    }

    private func turn() {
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
        // Closing the listener would reset the connections that still wait for it, and their clients would not know
        // what became of their requests.
        for listener in environment.listeners {
            acceptWaiting(on: listener)
            listener.socket.close()
        }
        for entry in pending.values {
            if entry.isLingering || entry.isSurplus || entry.hasSentBytes {
                if !entry.isLingering { forgetWaiting() }
                if entry.hasSentBytes { entry.socket.sendLastWords(lastWords(.draining)) }
                drop(entry)
            } else {
                // The first request may be on its way.
                release(entry)
                direct(entry, to: .requests)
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
        guard open <= environment.configuration.allConnectionsMax else {
            environment.counters.connectionEnded()
            return refuse(socket, .tooManyConnections)
        }
        environment.counters.waiting.add(1)
        examine(Pending(socket: socket, isSurplus: open > environment.configuration.connectionsMax), isNew: true)
    }

    /// Without a free descriptor, the spare one is used to tell the next client so.
    private func turnAwayWithoutDescriptors(_ listener: ListeningSocket) {
        environment.counters.descriptorShortages.add(1)
        if spare.release(), case .socket(let socket) = listener.accept() {
            environment.counters.refused(.tooManyConnections)
            socket.sendLastWords(lastWords(.tooManyConnections))
            socket.close()
        } else {
            pause(because: "out of file descriptors or memory")
        }
        spare.reclaim()
    }

    /// Leaves new connections in the backlog for a moment. Otherwise the thread would spin on a listener that stays
    /// readable.
    private func pause(because reason: String) {
        for listener in environment.listeners { watcher.unwatch(listener.socket) }
        pausedUntil = now + .milliseconds(100)
        // One log line is enough for a lasting shortage.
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
            forgetWaiting()
            return
        case .bytes(let count):
            entry.hasSentBytes = true
            switch RequestPeek(peekRoom[..<count], limits: environment.configuration) {
            case .incomplete: break
            case .head(let request):
                if !isNew { release(entry) }
                return direct(entry, to: kind(target: request.target, accept: request.accept), request)
            case .refused(let refusal):
                if !isNew { release(entry) }
                forgetWaiting()
                return refuse(entry.socket, refusal)
            }
        case .nothingYet:
            break
        }
        if isNew {
            let patience = environment.configuration.receiveTimeout
            // Connections beyond the limit hold places that peers may need.
            keep(entry, for: .arrivals, until: now + (entry.isSurplus ? min(patience, .seconds(2)) : patience))
        } else {
            pending[entry.socket.descriptor] = entry
        }
    }

    private func keep(_ entry: Pending, for interest: Watcher.Interest, until deadline: ContinuousClock.Instant) {
        guard watcher.watch(entry.socket, for: interest, key: UInt64(entry.socket.descriptor)) else {
            entry.socket.close()
            if !entry.isLingering { forgetWaiting() }
            return
        }
        pending[entry.socket.descriptor] = entry
        if entry.isLingering { lingeringCount += 1 }
        deadlines.lower(Int(entry.socket.descriptor), to: deadline)
    }

    /// Forgets the connection without closing it.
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

    private func forgetWaiting() {
        environment.counters.waiting.subtract(1)
        environment.counters.connectionEnded()
    }

    private func expire(_ descriptor: Int32) {
        guard let entry = pending[descriptor] else { return }
        if entry.isLingering { return drop(entry) }
        forgetWaiting()
        release(entry)
        if entry.hasSentBytes { refuse(entry.socket, .requestTimeout) } else { entry.socket.close() }
    }

    // MARK: - Handing over and turning away

    private func kind(target: String, accept: String) -> HTTPServerMetrics.LoopKind {
        let configuration = environment.configuration
        if configuration.peerPaths.contains(where: { $0 == RequestPeek.path(of: target) }) { return .peers }
        return configuration.isStream(target, accept) ? .streams : .requests
    }

    private func direct(_ entry: Pending, to kind: HTTPServerMetrics.LoopKind, _ request: RequestSummary? = nil) {
        let isProbe = environment.configuration.probePaths.contains {
            $0 == RequestPeek.path(of: request?.target ?? "")
        }
        if entry.isSurplus, kind != .peers, !isProbe {
            forgetWaiting()
            return refuse(entry.socket, .tooManyConnections, request)
        }
        environment.counters.waiting.subtract(1)
        let candidates = environment.loops.lazy.filter { $0.kind == kind }
        guard let loop = candidates.min(by: { $0.counters.connections.value < $1.counters.connections.value }) else {
            preconditionFailure("no loop of kind \(kind)")
        }
        loop.counters.connections.add(1)
        loop.counters.connectionsTotal.add(1)
        // A probe that has no place of its own leaves it after the answer.
        loop.inbox.post(.serve(entry.socket, once: entry.isSurplus && isProbe))
    }

    private func refuse(_ socket: Socket, _ refusal: Refusal, _ request: RequestSummary? = nil) {
        environment.counters.refused(refusal)
        socket.sendLastWords(lastWords(refusal, request))
        socket.shutdownSending()
        // Closing a socket with unread bytes would send a reset, which can overtake the refusal.
        guard lingeringCount < lingeringMax, socket.discardReceived() else { return socket.close() }
        keep(Pending(socket: socket, isLingering: true), for: .arrivals, until: now + .seconds(1))
    }

    private func lastWords(_ refusal: Refusal, _ request: RequestSummary? = nil) -> [UInt8] {
        environment.refusal(refusal, request).lastWords(serverName: environment.configuration.serverName)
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

/// A loop, as other threads see it.
struct LoopHandle: Sendable {
    let kind: HTTPServerMetrics.LoopKind
    let inbox: LoopInbox
    let counters: LoopCounters
}
