import TandemThreads

extension ConnectionLoop {
    func connectionOpened(_ library: MHDConnection, _ socket: Socket) -> Connection {
        let connection = Connection(
            id: slots.reserve(),
            library: library,
            socket: socket,
            loop: self,
            deadline: now
                + (isDraining ? environment.configuration.drainIdleTimeout : environment.configuration.receiveTimeout)
        )
        if let (incoming, tunnel) = arriving.removeValue(forKey: socket.descriptor) {
            connection.isServedOnce = incoming.isServedOnce
            connection.transport = incoming.transport
            connection.address = incoming.address
            connection.permit = incoming.permit
            connection.tunnel = tunnel
        }
        slots.fill(connection)
        deadlines.lower(connection.id.slot, to: connection.deadline)
        return connection
    }

    func connectionClosed(_ connection: Connection) {
        switch connection.phase {
        case .awaitingMemory, .parked, .streamWaiting: preconditionFailure("the library closed a suspended connection")
        case .idle, .awaitingHead, .receiving, .handling, .resuming, .replying, .streaming: break
        }
        // The library has dropped a stuck upload without ending its request. The socket is still open.
        if connection.isReceiving, connection.hasChunkedBody { refuseStuckUpload(on: connection) }
        deadlines.remove(connection.id.slot)
        slots.release(connection.id)
        connection.permit = nil
        // The tag closes first, so that a connection that is no longer counted can't take one.
        let tag = connection.tag.close()
        countClosed(tunnel: connection.tunnel.take())
        if let tag { environment.connectionClosed(tag) }
    }

    func countClosed(tunnel: Tunnel?) {
        environment.counters.connections.subtract(1)
        guard let tunnel else { return environment.serverCounters.connectionEnded() }
        tunnels.detach(tunnel, timeout: sendingTimeout)
    }

    /// Releases the request's resources, after the response was written to the socket or the request failed.
    func requestEnded(_ connection: Connection, isComplete: Bool) {
        if let receipt = connection.receipt.take(), isComplete { receipt.confirm() }
        if let tunnel = connection.tunnel { tunnels.flush(tunnel) }
        _ = connection.exchange?.peerIsGone()
        connection.exchange = nil
        connection.stream?.end()
        connection.stream = nil
        connection.head = nil
        connection.hasChunkedBody = false
        connection.admission = nil
        connection.intake = nil
        (connection.target, connection.targetRefusal) = (nil, nil)
        connection.reservation = nil
        connection.unsent = nil
        connection.hasAwaitedMemory = false
        connection.phase = .idle
        connection.idleUntil = now + environment.configuration.idleTimeout
        setDeadline(connection, min(connection.idleUntil, now + .seconds(1)))
        if isDraining { waitForLastRequest(on: connection) }
    }

    /// Gives an idle connection a short grace period during a drain. Unless the client has seen `Connection: close`,
    /// its next request may be in flight, and a reset would leave the outcome unknown.
    func waitForLastRequest(on connection: Connection) {
        guard !connection.endsAfterReply, drainIdleWait > .zero else { return connection.socket.shutdown() }
        connection.idleUntil = min(connection.idleUntil, now + drainIdleWait)
        setDeadline(connection, min(connection.deadline, connection.idleUntil))
    }

    func setDeadline(_ connection: Connection, _ time: MonotonicInstant) {
        connection.deadline = time
        deadlines.lower(connection.id.slot, to: time)
    }
}
