import TandemThreads

extension ConnectionLoop {
    /// Handles all connections whose deadline has passed.
    func passDeadlines() {
        while let slot = deadlines.popDue(now) {
            guard let connection = slots[slot: slot] else {
                preconditionFailure("a deadline in slot \(slot), which has no connection")
            }
            if connection.deadline > now {
                deadlines.lower(slot, to: connection.deadline)
            } else {
                passDeadline(of: connection)
            }
        }
    }

    private func passDeadline(of connection: Connection) {
        // The library misses the shutdown of a socket that it neither reads nor watches.
        if connection.isClosing { connection.library.expire() }
        switch connection.phase {
        case .receiving where connection.hasChunkedBody && connection.library.isStuck():
            refuseStuckUpload(on: connection)
            // The library keeps the loop busy for as long as it has this connection.
            connection.library.expire()
        case .awaitingHead, .receiving:
            if connection.socket.hasEnded { return close(connection) }
            if connection.receiveUntil > now { return receive(on: connection, until: connection.receiveUntil) }
            if !connection.hasSentRefusal {
                let refusal = connection.intake?.refusal ?? (isDraining ? .draining : .requestTimeout)
                sendFinalResponse(refusal, to: connection)
            }
            close(connection)
        case .idle:
            // The `hasEnded` check below catches a disconnect that arrived together with a request. The two share one
            // epoll event, and the library notices only the request.
            if isDraining, connection.hasUnreadBytes {
                // The request arrived in time, and the library reads it in this iteration.
                setDeadline(connection, now + environment.configuration.drainReceiveTimeout)
            } else if connection.idleUntil <= now || connection.socket.hasEnded {
                close(connection)
            } else {
                setDeadline(connection, connection.idleUntil)
            }
        case .replying, .resuming:
            close(connection)
        case .streaming, .streamWaiting:
            passStreamDeadline(of: connection)
        case .parked:
            passParkedDeadline(of: connection)
        case .awaitingMemory:
            break  // The memory budget enforces this deadline.
        case .handling:
            preconditionFailure("a deadline passed inside the handler")
        }
    }

    /// Refuses a request that the library is still reading, by writing directly to the socket. This is safe because the
    /// library has written nothing since the last response, and cannot write after the shutdown.
    func sendFinalResponse(_ refusal: Refusal, to connection: Connection) {
        sendFinalResponse(response(to: refusal, on: connection), to: connection)
    }

    func sendFinalResponse(_ reply: Response, to connection: Connection) {
        connection.socket.sendFinalResponse(reply.finalResponse(serverName: environment.configuration.serverName))
        connection.socket.shutdownSending()
        connection.hasSentRefusal = true
    }

    /// Shuts down the socket, so that the library sees EOF and closes the connection. Also sets a deadline, so that the
    /// loop makes the library close it otherwise.
    func close(_ connection: Connection) {
        connection.isClosing = true
        if connection.phase != .idle { connection.tunnel?.isAborted = true }
        connection.socket.shutdown()
        setDeadline(connection, now + .seconds(1))
    }

    private func passParkedDeadline(of connection: Connection) {
        guard let exchange = connection.exchange else { preconditionFailure("parked without an exchange") }
        if !connection.isWatched, watchTime(of: connection, exchange) <= now {
            // If the kernel cannot add the watch, the exchange's deadline still applies.
            connection.isWatched = watcher.watch(connection.socket, for: .hangUp, key: connection.id.key)
        }
        let refusal = environment.refusal
        switch exchange.expire(at: now, fallback: { refusal(.answerTimeout, nil) }) {
        case .settled:
            break  // The inbox already has a message for this exchange.
        case .later(let time):
            setDeadline(connection, time)
        case .answered:
            resume(connection)
        }
    }

    /// Schedules two checks of a parked connection: an early one to start watching for a disconnect, and one when its
    /// exchange expires. Most exchanges complete before the early check, so they need no system call for the watch.
    func setParkedDeadline(_ connection: Connection, _ exchange: Exchange) {
        let watchTime = watchTime(of: connection, exchange)
        setDeadline(connection, connection.isWatched ? exchange.deadline : min(exchange.deadline, max(watchTime, now)))
    }

    private func watchTime(of connection: Connection, _ exchange: Exchange) -> MonotonicInstant {
        let delay = environment.configuration.hangUpWatchDelay
        let isCostly = exchange.request.query.contains { $0.name == environment.configuration.costlyParameter }
        return connection.handledAt + (isCostly ? delay / 10 : delay)
    }

    /// Handles TLS traffic, and clients that disconnected while parked, which the library does not notice.
    func readWatcher() {
        for key in watcher.wait(milliseconds: 0) {
            guard key & TunnelSet.keyFlag == 0 else {
                tunnels.handleEvent(key: key)
                continue
            }
            guard let connection = slots[key: key] else { continue }
            switch connection.phase {
            case .parked:
                if connection.exchange?.peerIsGone() == true { environment.counters.hangUps.add(1) }
                connection.socket.shutdown()
                resume(connection)
            case .streaming, .streamWaiting:
                environment.counters.hangUps.add(1)
                connection.stream?.cut()
            case .idle, .awaitingHead, .awaitingMemory, .receiving, .handling, .resuming, .replying:
                break  // The library is using the socket, so it detects the disconnect itself.
            }
        }
    }
}
