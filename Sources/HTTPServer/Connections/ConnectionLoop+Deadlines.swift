import Threads

extension ConnectionLoop {
    /// Acts on every connection whose phase has lasted too long.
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
        switch connection.phase {
        case .awaitingHead, .receiving:
            if connection.socket.hasEnded { return close(connection) }
            if connection.receiveUntil > now { return receive(on: connection, until: connection.receiveUntil) }
            if !connection.hasLastWords {
                let refusal = connection.intake?.refusal ?? (isDraining ? .draining : .requestTimeout)
                sendLastWords(refusal, to: connection)
            }
            close(connection)
        case .idle:
            // A client's hang-up that came together with its request is a single event, and the library noticed only
            // the request.
            if isDraining, connection.hasUnreadBytes {
                // The request is in time, and the library reads it in this turn.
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
            break  // The budget keeps this deadline.
        case .handling:
            preconditionFailure("a deadline passed inside the handler")
        }
    }

    /// Refuses a request that the library is still reading. The library has written nothing since the last reply, and
    /// can add nothing, so these bytes are in order.
    func sendLastWords(_ refusal: Refusal, to connection: Connection) {
        sendLastWords(response(to: refusal, on: connection), to: connection)
    }

    func sendLastWords(_ reply: Response, to connection: Connection) {
        connection.socket.sendLastWords(reply.lastWords(serverName: environment.configuration.serverName))
        connection.socket.shutdownSending()
        connection.hasLastWords = true
    }

    /// Closes a connection: the library sees the end of the stream. The deadline checks it again in case the library
    /// does not.
    func close(_ connection: Connection) {
        if connection.phase != .idle { connection.tunnel?.isAborted = true }
        connection.socket.shutdown()
        setDeadline(connection, now + .seconds(1))
    }

    private func passParkedDeadline(of connection: Connection) {
        guard let exchange = connection.exchange else { preconditionFailure("parked without an exchange") }
        if !connection.isWatched, connection.handledAt + environment.configuration.hangUpWatchDelay <= now {
            // If the kernel has no memory to watch it, the deadline still holds.
            connection.isWatched = watcher.watch(connection.socket, for: .hangUp, key: connection.id.key)
        }
        let refusal = environment.refusal
        switch exchange.expire(at: now, fallback: { refusal(.answerTimeout, nil) }) {
        case .settled:
            break  // Its message is in the inbox.
        case .later(let time):
            setDeadline(connection, time)
        case .answered:
            resume(connection)
        }
    }

    /// Sets when to check a parked connection: once soon, to begin watching for a hang-up, and then when its exchange
    /// expires. Most exchanges are answered before the first check, and cost the kernel nothing.
    func setParkedDeadline(_ connection: Connection, _ exchange: Exchange) {
        let watchTime = connection.handledAt + environment.configuration.hangUpWatchDelay
        setDeadline(connection, connection.isWatched ? exchange.deadline : min(exchange.deadline, max(watchTime, now)))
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
                break  // The library reads and writes, so it notices by itself.
            }
        }
    }
}
