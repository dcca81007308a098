import Dispatch
import Logging
import Synchronization
import TandemSecurity
import TandemThreads

/// Requests and subscriptions on one connection. No call blocks, and every request has a deadline.
///
/// The JetStream calls of libnats would hold a thread for each request, so this uses only core NATS.
final class NATSClient: Sendable {
    enum Failure: Error {
        /// The request did not leave this process, or no server listens to its subject.
        case notDelivered
        case overloaded
        /// The request may or may not have had its effect.
        case noReply
    }

    struct Outgoing: Sendable {
        var subject: String
        var data: [UInt8] = []
        var headers: [(String, String)] = []

        /// The size that counts against `max_payload`.
        var bytes: Int { headers.reduce(data.count + 12) { $0 + $1.0.utf8.count + $1.1.utf8.count + 4 } }
    }

    /// Runs on the thread that delivers all replies, so it must not block.
    typealias Completion = @Sendable (Result<NATSMessage, Failure>) -> Void
    /// Returns whether the reply is one part of several, so that the request continues. It must not block either.
    typealias PartHandler = @Sendable (NATSMessage) -> Bool

    struct Observer: Sendable {
        var connectionChanged: @Sendable () -> Void
        var fail: @Sendable (SetupError) -> Void
    }

    /// A new connection that is not in use yet.
    private struct Link: Sendable {
        let number: Int
        let connection: NATSConnection
        let replies: NATSConnection.Subscription
    }

    private struct Request {
        let deadline: MonotonicInstant
        let takePart: PartHandler?
        let completion: Completion
        var isSent = false
    }

    private struct State {
        var connection: NATSConnection?
        /// The `number` of the link whose events count.
        var link: Int?
        var isConnected = false
        var payloadBytesMax = Int.max
        var requests: [UInt64: Request] = [:]
        var lastNumber: UInt64 = 0
        var isSweepScheduled = false
    }

    private struct Subscriptions {
        var bySubject: [String: NATSConnection.Subscription] = [:]
        /// The subscription limit. NATS does not announce it, so it is learned by exceeding it.
        var countMax = Int.max
    }

    static let retryPause = DispatchTimeInterval.milliseconds(100)
    private static let requestsMax = 20_000
    private static let renewalInterval = DispatchTimeInterval.seconds(2)

    let settings: NATSSettings
    private let logger: Logger
    let inbox = "_INBOX.\(Crypto.hex(Crypto.randomBytes(8)))."
    /// Makes all calls to the library, in order.
    private let sender = DispatchQueue(label: "tandem.nats-sender")
    private let queuedCalls = Atomic(0)
    private let linkCount = Atomic(0)
    private let state = Mutex(State())
    private let subscriptions = Mutex(Subscriptions())

    init(settings: NATSSettings, logger: Logger) { (self.settings, self.logger) = (settings, logger) }

    var isConnected: Bool { state.withLock { $0.isConnected } }
    var disconnection: String { "The gateway is not connected to NATS. Retry, or use another gateway." }
    var payloadBytesMax: Int { state.withLock { $0.payloadBytesMax } }

    /// Connects in the background, and retries until a server responds.
    func start(observer: Observer) {
        connect(observer)
        if settings.usesTLS { renewWhileDisconnected(observer) }
    }

    private func connect(_ observer: Observer, after failure: String? = nil) {
        DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(failure == nil ? 0 : 250)) { [self] in
            do throws(NATSConnection.ConnectError) {
                adopt(try makeLink(observer), replacing: nil, observer)
            } catch {
                switch error {
                case .rejected(let error): observer.fail(error)
                case .unreachable(let reason):
                    if reason != failure { logUnreachable(reason) }
                    connect(observer, after: reason)
                }
            }
        }
    }

    /// libnats reconnects with the TLS files that it read at first, and does not report why that fails. A new
    /// connection reads renewed files. The old one keeps trying, because it may know more servers.
    private func renewWhileDisconnected(_ observer: Observer, after failure: String? = nil) {
        DispatchQueue.global().asyncAfter(deadline: .now() + Self.renewalInterval) { [self] in
            var reason: String?
            if let old = state.withLock({ $0.isConnected ? nil : $0.link }) {
                do throws(NATSConnection.ConnectError) {
                    adopt(try makeLink(observer), replacing: old, observer)
                } catch {
                    reason = error.reason
                    if reason != failure { logUnreachable(error.reason) }
                }
            }
            renewWhileDisconnected(observer, after: reason)
        }
    }

    private func logUnreachable(_ reason: String) {
        let details: Logger.Metadata = ["servers": "\(settings.servers)", "reason": "\(reason)"]
        logger.warning("NATS is unreachable; retrying", metadata: details)
    }

    private func makeLink(_ observer: Observer) throws(NATSConnection.ConnectError) -> Link {
        let number = linkCount.add(1, ordering: .relaxed).newValue
        let connection = try NATSConnection(settings) { [self] in handle($0, of: number, observer) }
        guard let replies = connection.subscribe(to: inbox + "*", receive: receive(reply:)) else {
            throw .rejected(SetupError("can't subscribe to \(inbox)*: check the NATS user's permissions"))
        }
        return Link(number: number, connection: connection, replies: replies)
    }

    /// Switches to a new connection, unless the old one has reconnected or closed meanwhile.
    private func adopt(_ link: Link, replacing old: Int?, _ observer: Observer) {
        sender.async { [self] in
            let isNeeded = state.withLock { state in
                guard state.link == old, old == nil || !state.isConnected else { return false }
                state.link = link.number
                return true
            }
            guard isNeeded else { return link.replies.cancel() }
            discardConnection()
            subscriptions.withLock { $0.bySubject[inbox] = link.replies }
            state.withLock { $0.connection = link.connection }
            // The link's events were ignored until now.
            let event: NATSConnection.Event = link.connection.closeReason.map { .closed(reason: $0) } ?? .reconnected
            handle(event, of: link.number, observer)
        }
    }

    /// Completes the request whose number ends the message's subject.
    @Sendable func receive(reply: NATSMessage) {
        guard let number = reply.requestNumber else { return }
        if let takePart = state.withLock({ $0.requests[number]?.takePart }), takePart(reply) { return }
        complete(number, reply.hasNoResponders ? .failure(.notDelivered) : .success(reply))
    }

    private func handle(_ event: NATSConnection.Event, of link: Int, _ observer: Observer) {
        guard state.withLock({ $0.link }) == link else { return }
        switch event {
        case .disconnected:
            logger.warning("lost the connection to NATS")
            state.withLock { $0.isConnected = false }
            failRequests { _ in true }
            observer.connectionChanged()
        case .reconnected:
            logger.notice("connected to NATS")
            let connection = state.withLock { $0.connection }
            // NATS announces the account's own `max_payload` just after the handshake.
            connection?.awaitServer()
            updatePayloadLimit(of: connection)
            state.withLock { $0.isConnected = true }
            observer.connectionChanged()
        case .closed(let reason):
            logger.error("NATS closed the connection", metadata: ["reason": "\(reason)"])
            if isConnected { handle(.disconnected, of: link, observer) }
            sender.async { [self] in
                guard state.withLock({ $0.link }) == link else { return }
                state.withLock { $0.link = nil }
                learnSubscriptionLimit(from: reason)
                discardConnection()
                // Reconnect. If NATS rejected the credentials, the new attempt reports that.
                connect(observer, after: reason)
            }
        case .error(let reason): logger.error("NATS reported an error", metadata: ["reason": "\(reason)"])
        }
    }

    private func updatePayloadLimit(of connection: NATSConnection?) {
        guard let limit = connection?.payloadBytesMax, limit > 0 else { return }
        state.withLock { $0.payloadBytesMax = limit }
    }

    private func learnSubscriptionLimit(from closeReason: String) {
        guard closeReason.lowercased().contains("maximum subscriptions") else { return }
        subscriptions.withLock { $0.countMax = $0.bySubject.count / 2 }
        logger.error("some subscribers will get messages late: raise max_subscriptions in NATS, and restart")
    }

    private func discardConnection() {
        subscriptions.withLock { subscriptions in
            for subscription in exchange(&subscriptions.bySubject, with: [:]).values { subscription.cancel() }
        }
        // Release it outside the lock, because closing waits for the library's attempt to reconnect.
        _ = state.withLock { $0.connection.take() }
    }

    /// - Parameters:
    ///   - preceding: messages without a reply, which are sent directly before the request.
    ///   - replyPrefix: learns the request's number before it is sent, and chooses another inbox for it.
    func request(
        _ subject: String,
        _ data: [UInt8] = [],
        headers: [(String, String)] = [],
        after preceding: ArraySlice<Outgoing> = [],
        until deadline: MonotonicInstant,
        replyPrefix: ((UInt64) -> String)? = nil,
        takePart: PartHandler? = nil,
        completion: @escaping Completion
    ) {
        let added = state.withLock { state -> Result<UInt64, Failure> in
            guard state.isConnected else { return .failure(.notDelivered) }
            guard state.requests.count < Self.requestsMax else { return .failure(.overloaded) }
            state.lastNumber += 1
            state.requests[state.lastNumber] = Request(deadline: deadline, takePart: takePart, completion: completion)
            if !state.isSweepScheduled { scheduleSweep(&state) }
            return .success(state.lastNumber)
        }
        switch added {
        case .failure(let failure): completion(.failure(failure))
        case .success(let number):
            let reply = (replyPrefix?(number) ?? inbox) + String(number)
            let message = Outgoing(subject: subject, data: data, headers: headers)
            enqueue { [self] in send(number, message, after: preceding, replyTo: reply, on: $0) }
        }
    }

    /// Calls that are queued together share one write to the socket.
    private func enqueue(_ call: @escaping @Sendable (NATSConnection?) -> Void) {
        queuedCalls.add(1, ordering: .relaxed)
        sender.async { [self] in
            let connection = state.withLock { $0.connection }
            call(connection)
            if queuedCalls.subtract(1, ordering: .relaxed).newValue == 0, isConnected { connection?.flush() }
        }
    }

    private func send(
        _ number: UInt64,
        _ message: Outgoing,
        after preceding: ArraySlice<Outgoing>,
        replyTo reply: String,
        on connection: NATSConnection?
    ) {
        // A request that has failed as not delivered must never be sent.
        let isPending = state.withLock { state in
            state.requests[number]?.isSent = true
            return state.requests[number] != nil
        }
        guard isPending else { return }
        func publish(_ message: Outgoing, replyTo reply: String?) -> Bool {
            connection?.publish(message.data, to: message.subject, replyTo: reply, headers: message.headers) == true
        }
        let isSent = preceding.allSatisfy { publish($0, replyTo: nil) } && publish(message, replyTo: reply)
        guard !isSent else { return }
        // NATS may have announced a lower limit, which the caller's next attempt then reports.
        updatePayloadLimit(of: connection)
        complete(number, .failure(.notDelivered))
    }

    /// Sends a message that may be lost.
    func publish(_ data: [UInt8], to subject: String) {
        enqueue { _ = $0?.publish(data, to: subject, replyTo: nil, headers: []) }
    }

    /// Subscribes to a subject. NATS handles the subscription before any later request of this client. A subscription
    /// may be skipped or lost, so callers repeat it.
    func subscribe(to subject: String, receive: @escaping NATSConnection.Receiver) {
        enqueue { [self] connection in
            subscriptions.withLock {
                guard $0.bySubject[subject] == nil, $0.bySubject.count < $0.countMax else { return }
                $0.bySubject[subject] = connection?.subscribe(to: subject, receive: receive)
            }
        }
    }

    func unsubscribe(from subject: String) {
        enqueue { [self] _ in subscriptions.withLock { $0.bySubject.removeValue(forKey: subject)?.cancel() } }
    }

    func complete(_ number: UInt64, _ result: Result<NATSMessage, Failure>) {
        state.withLock { $0.requests.removeValue(forKey: number) }?.completion(result)
    }

    private func failRequests(where isOver: (Request) -> Bool) {
        let failed = state.withLock { state in
            state.requests.filter { isOver($0.value) }.compactMap { state.requests.removeValue(forKey: $0.key) }
        }
        for request in failed { request.completion(.failure(request.isSent ? .noReply : .notDelivered)) }
    }

    private func scheduleSweep(_ state: inout State) {
        state.isSweepScheduled = !state.requests.isEmpty
        guard state.isSweepScheduled else { return }
        DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(100)) { [self] in
            let now = MonotonicInstant.now
            failRequests { $0.deadline <= now }
            self.state.withLock { scheduleSweep(&$0) }
        }
    }
}

extension NATSMessage {
    /// The request that this message replies to.
    var requestNumber: UInt64? {
        let subject = subject.utf8
        return subject.lastIndex(of: UInt8(ascii: ".")).flatMap { UInt64(Substring(subject[$0...].dropFirst())) }
    }
}
