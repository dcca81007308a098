import TandemThreads

extension ConnectionLoop {
    func process(_ message: LoopMessage, _ daemon: MHDDaemon) {
        switch message {
        case .serve(let incoming):
            serve(incoming, daemon)
        case .answered(let exchange):
            if let connection = parkedConnection(of: exchange) { resume(connection) }
        case .deadlineMoved(let exchange):
            if let connection = parkedConnection(of: exchange) { setParkedDeadline(connection, exchange) }
        case .streamChanged(let stream):
            if let connection = slots[stream.connectionID], connection.stream === stream {
                streamChanged(connection, stream)
            }
        case .memoryWaitEnded(let id, let reservation):
            if let connection = slots[id] { endMemoryWait(of: connection, with: reservation) }
        case .memoryPressure:
            disconnectStalledClients()
        case .secretChanged:
            tunnels.closeUntrusted()
        case .expireRequests(let age):
            expireRequests(olderThan: age)
        case .drain:
            drain(idleTimeout: environment.configuration.drainIdleTimeout)
        case .stop:
            isStopping = true
        }
    }

    /// Takes over a connection from the acceptor, which has already counted it.
    private func serve(_ incoming: IncomingConnection, _ daemon: MHDDaemon) {
        let opened = isStopping ? nil : incoming.session.flatMap { tunnels.open(incoming, $0) }
        guard !isStopping, incoming.session == nil || opened != nil else {
            incoming.socket.close()
            return countClosed(tunnel: nil)
        }
        let socket = opened?.library ?? incoming.socket
        arriving[socket.descriptor] = (incoming, opened?.tunnel)
        // Count the connection as closed only if the library never opened it. Otherwise the library reports the close.
        guard !daemon.add(socket), arriving.removeValue(forKey: socket.descriptor) != nil else { return }
        countClosed(tunnel: opened?.tunnel)
    }

    private func parkedConnection(of exchange: Exchange) -> Connection? {
        guard let connection = slots[exchange.connectionID], connection.exchange === exchange,
            case .parked = connection.phase
        else { return nil }
        return connection
    }

    /// Resumes a parked connection. Call it exactly once per suspension. The library calls back later in this loop
    /// iteration.
    func resume(_ connection: Connection) {
        guard case .parked = connection.phase else {
            preconditionFailure("resumed while \(connection.phase)")
        }
        connection.phase = .resuming
        proceed(connection)
    }

    /// The common part of ``resume(_:)`` and ``resumeStream(_:)``: undoes one ``suspend(_:)``.
    func proceed(_ connection: Connection) {
        suspendedCount -= 1
        environment.counters.parked.subtract(1)
        environment.counters.resumes.add(1)
        setDeadline(connection, now + sendingTimeout)
        connection.library.resume()
    }

    /// Only valid within the library's callbacks.
    func suspend(_ connection: Connection) {
        suspendedCount += 1
        environment.counters.parked.add(1)
        connection.library.suspend()
    }

    private func drain(idleTimeout: Duration) {
        if !isDraining { repliesEnd = now + environment.configuration.drainReplyTimeout }
        isDraining = true
        tunnels.limitDetached(to: sendingTimeout)
        drainIdleWait = environment.kind == .peers ? .zero : idleTimeout
        let limit = now + environment.configuration.drainReceiveTimeout
        for connection in slots.all {
            switch connection.phase {
            case .idle where !connection.hasUnreadBytes:
                waitForLastRequest(on: connection)
            case .idle, .awaitingHead, .receiving:
                // A request that is already on its way is still served, if the rest of it comes soon.
                connection.idleUntil = min(connection.idleUntil, limit)
                connection.receiveUntil = min(connection.receiveUntil, limit)
                setDeadline(connection, min(connection.deadline, limit))
            case .awaitingMemory:
                endMemoryWait(of: connection, with: nil)
            case .replying, .streaming:
                connection.stream?.finish()
                setDeadline(connection, min(connection.deadline, now + sendingTimeout))
            case .handling, .parked, .resuming, .streamWaiting:
                connection.stream?.finish()
            }
        }
    }

    private func expireRequests(olderThan age: Duration) {
        let refusal = environment.refusal
        for connection in slots.all where connection.handledAt + age <= now {
            guard case .parked = connection.phase, let exchange = connection.exchange else { continue }
            // If `conclude` returns false, the handler has just responded, and its `answered` message is in the inbox.
            if exchange.conclude(fallback: { refusal(.answerTimeout, nil) }) { resume(connection) }
        }
    }

    /// Completes all exchanges, closes all connections and frees the daemon. The library would abort if a connection
    /// were still suspended.
    func finish(_ daemon: MHDDaemon) {
        drain(idleTimeout: .zero)
        expireRequests(olderThan: .zero)
        let limit = now + .seconds(1)
        while slots.count > 0 || !tunnels.isEmpty, now < limit || suspendedCount > 0 {
            runOnce(daemon, waitingAtMost: .milliseconds(20))
        }
        precondition(suspendedCount == 0, "stopping with \(suspendedCount) suspended connections")
        daemon.stop()
        tunnels.closeAll()
    }
}
