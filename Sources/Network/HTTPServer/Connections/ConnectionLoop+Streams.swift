import HTTPTypes
import TandemThreads

extension ConnectionLoop {
    /// Sends the head of a streamed response. The library then requests the body.
    func begin(_ stream: ResponseStream, with head: Response, on connection: Connection) -> Bool {
        let isBodyless = connection.exchange?.request.method == .head || !head.mayHaveBody
        if isBodyless {
            stream.end()
            return send(Response(status: head.status, headers: head.headers), on: connection, isLengthKnown: false)
        }
        connection.endExchange(status: head.status.code)
        connection.stream = stream
        connection.isWatched = false
        connection.phase = .streaming
        connection.progress = TransferProgress(at: now)
        connection.endsAfterReply = head.closesConnection || isDraining
        if isDraining { stream.finish() }
        setDeadline(connection, now + sendingTimeout)
        return connection.library.queueStream(
            head,
            serverName: environment.configuration.serverName,
            closes: connection.endsAfterReply,
            of: connection
        )
    }

    /// Called when the library asks for more of a stream, or of a large body.
    func streamNeeds(_ connection: Connection, atMost count: Int) -> StreamState.Supply {
        if let unsent = connection.unsent {
            connection.unsent = unsent.dropFirst(count)
            connection.progress.add(count)
            return .bytes(unsent.prefix(count))
        }
        guard let stream = connection.stream else { return .abort }
        let supply = stream.next(atMost: count)
        switch supply {
        case .bytes(let bytes):
            environment.counters.bodyBytesOut.add(bytes.count)
            connection.progress.add(bytes.count)
        case .wait: wait(connection, stream)
        case .end, .abort: break
        }
        return supply
    }

    private func wait(_ connection: Connection, _ stream: ResponseStream) {
        connection.phase = .streamWaiting
        suspend(connection)
        if !connection.isWatched {
            // Streams are long-lived, so watch for a disconnect from the first wait. If the kernel cannot add the
            // watch, the next heartbeat detects the disconnect.
            connection.isWatched = watcher.watch(connection.socket, for: .hangUp, key: connection.id.key)
        }
        setDeadline(connection, now + (stream.heartbeat?.every ?? .seconds(3600)))
    }

    /// Handles a stream that has more to send, or was finished or aborted.
    func streamChanged(_ connection: Connection, _ stream: ResponseStream) {
        if stream.isCut {
            connection.tunnel?.isAborted = true
            connection.socket.shutdown()
        }
        guard case .streamWaiting = connection.phase, stream.stopWaiting() else { return }
        connection.phase = .streaming
        connection.progress = TransferProgress(at: now)
        proceed(connection)
    }

    /// Handles a stream that has sent nothing for a while.
    func passStreamDeadline(of connection: Connection) {
        guard let stream = connection.stream else { preconditionFailure("streaming without a stream") }
        if case .streamWaiting = connection.phase, let heartbeat = stream.heartbeat {
            stream.write(heartbeat.bytes)
            streamChanged(connection, stream)
        } else if isDraining, case .streaming = connection.phase {
            close(connection)
        } else {
            // Use a distant deadline: either heartbeats are off, or data is being sent and the kernel disconnects a
            // client that stops reading (TCP_USER_TIMEOUT).
            setDeadline(connection, now + .seconds(3600))
        }
    }
}
