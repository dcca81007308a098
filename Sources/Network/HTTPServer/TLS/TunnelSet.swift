import TandemSecurity
import TandemThreads

/// The TLS connections of one loop. A tunnel outlives its HTTP connection until the last response has been flushed, and
/// counts as an open connection until then, so that a drain waits for it.
final class TunnelSet {
    /// Marks a watcher key as a tunnel's descriptor. No ``ConnectionID`` has this bit set.
    static let keyFlag: UInt64 = 1 << 31
    private static let lingerTimeout = Duration.seconds(1)

    private let watcher: Watcher
    private let credentials: Credentials
    private let counters: ServerCounters
    /// Each tunnel appears under both of its descriptors.
    private var tunnels: [Int32: Tunnel] = [:]
    /// The deadlines of detached tunnels. An attached tunnel is covered by its HTTP connection's deadlines.
    private var deadlines = DeadlineHeap()
    private var buffer = [UInt8](repeating: 0, count: 32 << 10)

    init(watcher: Watcher, credentials: Credentials, counters: ServerCounters) {
        self.watcher = watcher
        self.credentials = credentials
        self.counters = counters
    }

    var isEmpty: Bool { tunnels.isEmpty }
    var nextDeadline: MonotonicInstant? { deadlines.first }

    /// Returns the tunnel and the socket for libmicrohttpd, or nil if the connection cannot be served.
    func open(_ incoming: IncomingConnection, _ session: TLSSession) -> (tunnel: Tunnel, library: Socket)? {
        // Check the peer again, because the secret may have changed during the handshake.
        guard credentials.stillTrusts(session) else { return nil }
        guard let (inner, library) = Socket.pair() else {
            counters.descriptorShortages.add(1)
            return nil
        }
        let tunnel = Tunnel(incoming, session: session, inner: inner)
        tunnels[inner.descriptor] = tunnel
        tunnels[tunnel.outer.descriptor] = tunnel
        tunnel.copyInput()
        update(tunnel)
        return (tunnel, library)
    }

    func handleEvent(key: UInt64) {
        let descriptor = Int32(key & ~Self.keyFlag)
        guard let tunnel = tunnels[descriptor] else { return }
        let isOuter = descriptor == tunnel.outer.descriptor
        if isOuter || tunnel.session.hasPlaintext { tunnel.copyInput() }
        if !isOuter || tunnel.watched.inner == nil || tunnel.session.hasUnsent { tunnel.copyOutput(through: &buffer) }
        update(tunnel)
    }

    /// Sends a completed response immediately, which saves a loop iteration.
    func flush(_ tunnel: Tunnel) {
        guard !tunnel.isClosed else { return }
        tunnel.copyOutput(through: &buffer)
        update(tunnel)
    }

    /// Called when libmicrohttpd has closed its side. The client has `timeout` to read the rest.
    func detach(_ tunnel: Tunnel, timeout: Duration) {
        tunnel.isAttached = false
        guard !tunnel.isClosed else { return counters.connectionEnded() }
        limit(tunnel, to: tunnel.isAborted ? Self.lingerTimeout : timeout)
        flush(tunnel)
    }

    func limitDetached(to timeout: Duration) {
        for tunnel in tunnels.values where !tunnel.isAttached { limit(tunnel, to: timeout) }
    }

    func closeExpired(at now: MonotonicInstant) {
        while let descriptor = deadlines.popDue(now) {
            if let tunnel = tunnels[Int32(descriptor)] { close(tunnel) }
        }
    }

    /// Disconnects peers whose generation of the secret has been dropped.
    func closeUntrusted() {
        for (descriptor, tunnel) in tunnels where descriptor == tunnel.outer.descriptor {
            if !credentials.stillTrusts(tunnel.session) { close(tunnel) }
        }
    }

    func closeAll() {
        for tunnel in tunnels.values where !tunnel.isClosed { close(tunnel) }
    }

    private func limit(_ tunnel: Tunnel, to timeout: Duration) {
        deadlines.lower(Int(tunnel.outer.descriptor), to: .now + timeout)
    }

    private func update(_ tunnel: Tunnel) {
        let (old, new) = (tunnel.watched, tunnel.interests)
        guard !tunnel.isDone, old.outer == new.outer || watch(tunnel.outer, for: new.outer),
            old.inner == new.inner || watch(tunnel.inner, for: new.inner)
        else { return close(tunnel) }
        tunnel.watched = new
        if tunnel.isFlushed, !tunnel.isAttached { limit(tunnel, to: Self.lingerTimeout) }
    }

    /// Sets a socket's interest. Nil removes the socket, or epoll would report its hang-up in every iteration.
    private func watch(_ socket: Socket, for interest: Watcher.Interest?) -> Bool {
        if let interest { return watcher.watch(socket, for: interest, key: Self.keyFlag | UInt64(socket.descriptor)) }
        watcher.unwatch(socket)
        return true
    }

    private func close(_ tunnel: Tunnel) {
        tunnel.isClosed = true
        deadlines.remove(Int(tunnel.outer.descriptor))
        for socket in [tunnel.outer, tunnel.inner] {
            tunnels[socket.descriptor] = nil
            socket.close()
        }
        if !tunnel.isAttached { counters.connectionEnded() }
    }
}
