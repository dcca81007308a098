import TandemSecurity
import TandemThreads

/// Performs TLS handshakes on its own thread, decrypts the head of the first request, and passes the connection to a
/// loop. Peers and clients have separate threads, so handshakes delay neither replication nor established connections.
final class Handshaker {
    enum Message: Sendable {
        /// A complete ClientHello for this host name or address is waiting in the socket.
        case begin(IncomingConnection, host: String)
        /// Closes the connection, if this thread has it and it is still unproven.
        case evict(EvictionQueue.Ticket)
        case drain
        case stop
    }

    private final class Handshake {
        var incoming: IncomingConnection
        let host: String
        /// Whether the connection was refused and is being read to EOF, so that a reset cannot discard the response.
        var isLingering = false

        init(_ incoming: IncomingConnection, host: String) { (self.incoming, self.host) = (incoming, host) }

        var slot: Int { Int(incoming.socket.descriptor) }
    }

    private static let wakeKey: UInt64 = 1 << 32

    private let inbox: ThreadInbox<Message>
    private let dispatcher: Dispatcher
    private let watcher: Watcher
    private var handshakes: [Int: Handshake] = [:]
    /// Handshakes that can make progress. All others are registered with the watcher.
    private var ready = FairQueue<Handshake>()
    private var deadlines = DeadlineHeap()
    private var isDraining = false
    private var isStopping = false

    private init(_ inbox: ThreadInbox<Message>, _ dispatcher: Dispatcher) throws(HTTPServerError) {
        self.inbox = inbox
        self.dispatcher = dispatcher
        watcher = try Watcher()
        guard watcher.watch(inbox.event, key: Self.wakeKey) else {
            throw .noResources("an epoll entry", reason: "epoll_ctl failed")
        }
    }

    /// The thread's entry point. Returns after a `stop` message.
    static func run(_ inbox: ThreadInbox<Message>, _ dispatcher: Dispatcher, isReady: () -> Void)
        throws(HTTPServerError)
    {
        let handshaker = try Handshaker(inbox, dispatcher)
        isReady()
        while !handshaker.isStopping { handshaker.runOnce() }
        for handshake in handshaker.handshakes.values { handshaker.close(handshake) }
    }

    private func runOnce() {
        let timeout = ready.isEmpty ? deadlines.first.map { ($0 - .now).millisecondsRoundedUp } ?? -1 : 0
        for key in watcher.wait(milliseconds: timeout) {
            if key == Self.wakeKey { readInbox() }
            guard let handshake = handshakes[Int(key)] else { continue }
            watcher.unwatch(handshake.incoming.socket)
            // Prioritize handshakes in progress over new ones, so that in a burst the first requests get through
            // sooner.
            ready.add(handshake, from: handshake.incoming.address, isUrgent: true)
        }
        while let handshake = ready.next() {
            guard handshakes[handshake.slot] === handshake else { continue }
            advance(handshake)
            break
        }
        while let slot = deadlines.popDue(.now) {
            if let handshake = handshakes[slot] { expire(handshake) }
        }
    }

    private func readInbox() {
        var messages: [Message] = []
        inbox.event.clear()
        inbox.take(into: &messages)
        let configuration = dispatcher.configuration
        for message in messages {
            switch message {
            case .begin(let incoming, let host):
                let handshake = Handshake(incoming, host: host)
                handshakes[handshake.slot] = handshake
                deadlines.lower(handshake.slot, to: .now + configuration.receiveTimeout)
                if host == TLSName.peer || incoming.isProvisional {
                    deadlines.lower(handshake.slot, to: .now + IncomingConnection.proofTimeout)
                }
                ready.add(handshake, from: incoming.address)
            case .evict(let ticket):
                if let handshake = handshakes[Int(ticket.descriptor)], handshake.incoming.ticket === ticket {
                    close(handshake)
                }
            case .drain:
                isDraining = true
                for slot in handshakes.keys { deadlines.lower(slot, to: .now + configuration.drainIdleTimeout) }
            case .stop:
                isStopping = true
            }
        }
    }

    private func advance(_ handshake: Handshake) {
        if handshake.isLingering { return linger(handshake) }
        let socket = handshake.incoming.socket
        let configuration = dispatcher.configuration
        if handshake.incoming.session == nil {
            socket.disableDelay()
            handshake.incoming.session = configuration.credentials.session(on: socket.descriptor, for: handshake.host)
        }
        guard let session = handshake.incoming.session else { return close(handshake) }
        let wasHandshaking = session.isHandshaking
        if session.hasUnsent { session.flush() } else { session.receive() }
        if session.hasFailed {
            if wasHandshaking { dispatcher.counters.failedHandshakes.add(1) }
            return linger(handshake)
        }
        if session.isHandshaking { return wait(handshake, for: session.hasUnsent ? .writable : .readable) }
        if wasHandshaking {
            dispatcher.counters.handshakes.add(1)
            handshake.incoming.transport = session.requiresPeer ? .peer : .tls
            if session.requiresPeer { (handshake.incoming.permit, handshake.incoming.ticket) = (nil, nil) }
        }
        let head = session.withPlaintext { ArraySlice($0.prefix(RequestPeek.bytesMax(configuration))) }
        switch RequestPeek(head, limits: configuration) {
        case .incomplete where session.hasEnded: close(handshake)
        case .incomplete: wait(handshake, for: session.hasUnsent ? .writable : .readable)
        case .refused(let refusal): refuse(handshake, refusal)
        case .head(let request):
            guard dispatcher.dispatch(handshake.incoming, request) else {
                return refuse(handshake, .tooManyConnections, request)
            }
            forget(handshake)
        }
    }

    private func wait(_ handshake: Handshake, for interest: Watcher.Interest) {
        if !watcher.watch(handshake.incoming.socket, for: interest, key: UInt64(handshake.slot)) { close(handshake) }
    }

    private func expire(_ handshake: Handshake) {
        guard !handshake.isLingering else { return close(handshake) }
        let session = handshake.incoming.session
        if session?.hasPlaintext == true { return refuse(handshake, isDraining ? .draining : .requestTimeout) }
        if session?.isHandshaking == false { session?.finish() } else { dispatcher.counters.failedHandshakes.add(1) }
        close(handshake)
    }

    private func refuse(_ handshake: Handshake, _ refusal: Refusal, _ request: RequestSummary? = nil) {
        dispatcher.counters.refused(refusal)
        handshake.incoming.session?.send(dispatcher.finalResponse(refusal, request)[...])
        handshake.incoming.session?.finish()
        linger(handshake)
    }

    private func linger(_ handshake: Handshake) {
        if !handshake.isLingering {
            handshake.isLingering = true
            handshake.incoming.socket.shutdownSending()
            deadlines.lower(handshake.slot, to: .now + .seconds(1))
        }
        if handshake.incoming.socket.discardReceived() { wait(handshake, for: .readable) } else { close(handshake) }
    }

    private func close(_ handshake: Handshake) {
        forget(handshake)
        watcher.unwatch(handshake.incoming.socket)
        handshake.incoming.socket.close()
        dispatcher.forgetWaiting()
    }

    private func forget(_ handshake: Handshake) {
        handshakes[handshake.slot] = nil
        deadlines.remove(handshake.slot)
        // Release these now, because the ready queue may retain the handshake for longer.
        handshake.incoming.session = nil
        handshake.incoming.permit = nil
        handshake.incoming.ticket = nil
    }
}
