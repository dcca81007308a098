import Messaging
import TandemHTTPTransport

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

#if ServiceLifecycle
    import ServiceLifecycle
#endif

/// Delivers messages in order from a node's stream, and reconnects to another node after a failure.
actor StreamSubscriber {
    /// An idle stream carries a keep-alive every 15 s.
    static let streaming = HTTPClientRequest.Streaming(mediaType: "text/event-stream", silenceMax: .seconds(20))

    private let client: TandemClient
    private let decoder = JSONDecoder()
    private let filter: ReadFilter
    /// The id of the last fetched message.
    private var after: UInt64
    /// The id of the last event, from which any node can continue.
    private var lastEvent: String?
    private var connection: (stream: HTTPClientStream, node: String)?
    private var events = EventReader()
    /// Whether the current stream has delivered a message.
    private var hasDelivered = false
    private var fetched: ArraySlice<Message> = []
    /// The error to throw once the fetched messages are delivered.
    private var failure: TandemError?
    private var clusterTime = ClusterTimeEstimate()
    /// A node has confirmed that the undelivered messages up to this id have expired.
    private var expiredThrough: UInt64 = 0

    init(client: TandemClient, filter: ReadFilter, after: UInt64) {
        self.client = client
        self.filter = filter
        self.after = after
    }

    /// The next message; nil if the task is cancelled, or its `ServiceGroup` shuts down.
    func next() async throws -> Message? {
        do {
            while !isShuttingDown {
                if let message = fetched.first {
                    let isExpired = try await hasExpired(message)
                    fetched = fetched.dropFirst()
                    if isExpired { continue }
                    return message
                }
                if let failure { throw failure }
                try await fetchUntilShutdown()
                if let newest = fetched.last { clusterTime.advance(to: newest.timestamp) }
            }
            return nil
        } catch let error as TandemError where error.code == .cancelled {
            return nil
        } catch is CancellationError {
            return nil
        }
    }

    /// Whether a message expired while it was buffered. A node confirms the expiry, so that a wrong local clock can't
    /// drop a live message.
    private func hasExpired(_ message: Message) async throws -> Bool {
        guard let expires = message.expires else { return false }
        guard message.id > expiredThrough else { return true }
        guard clusterTime.hasReached(expires) else { return false }
        let live = try? await client.messages(
            matching: filter,
            after: message.id - 1,
            limit: 1,
            consistency: .stale
        )
        try Task.checkCancellation()
        // If the check fails (an outage, or a 410), deliver the message. Throwing would lose the buffer.
        if let live { expiredThrough = live.start }
        guard message.id > expiredThrough else { return true }
        clusterTime.rewind(before: expires)
        return false
    }

    #if ServiceLifecycle
        private var isShuttingDown: Bool { Task.isShuttingDownGracefully }

        private func fetchUntilShutdown() async throws {
            try await cancelWhenGracefulShutdown { try await self.fetch() }
        }
    #else
        private var isShuttingDown: Bool { false }

        private func fetchUntilShutdown() async throws { try await fetch() }
    #endif

    private func fetch() async throws {
        guard let (stream, node) = connection else { return try await begin() }
        let hang = CancellationToken()
        hang.onCancel { stream.cancel() }
        let watch = client.hangs?.watch(node, for: hang)
        let piece = await stream.next()
        watch?.end(hasResponded: piece != nil)
        if let piece { return try handle(events.read(piece)) }
        connection = nil
        try Task.checkCancellation()
        // After a hang, the client already prefers another node.
        guard !hasDelivered, !hang.isCancelled else { return }
        // The node can't serve a stream now, for example because it is stopping or has no primary. Try another one.
        // This read waits until the cluster is available, or throws.
        client.nodes.turnAway()
        try await client.sleep(CallPlan.firstPause, because: "the node closed the stream")
        let page = try await client.messages(matching: filter, after: after)
        // Prefer resuming by event id. After a forced promotion, an event id resumes where the old and new logs
        // diverge, and a message id does not.
        guard lastEvent == nil, !page.messages.isEmpty else { return }
        after = page.next
        fetched = page.messages[...]
    }

    private func begin() async throws {
        let feed = try await client.openFeed(filter, after: after, lastEvent: lastEvent)
        // Reset this, because a forced promotion ends all streams and can reuse ids.
        expiredThrough = 0
        switch feed {
        case .stream(let stream, let node):
            connection = (stream, node)
            events = EventReader()
            hasDelivered = false
        case .page(let page):
            let isStuck = page.next == after || !page.hasMore
            (after, lastEvent) = (page.next, nil)
            fetched = page.messages[...]
            if page.messages.isEmpty, isStuck { try await Task.sleep(for: client.configuration.pollInterval) }
        }
    }

    private func handle(_ events: [EventReader.Event]) throws {
        for event in events {
            if let id = event.id {
                lastEvent = id
                after = UInt64(id.prefix { $0 != "." }) ?? after
            }
            guard !event.data.isEmpty else { continue }
            switch event.name {
            case "message":
                fetched.append(try decode(event))
                hasDelivered = true
            case "gap": return fail(with: ProblemDetails(firstKept: after &+ 1))
            // With a token provider, reconnect instead, which fetches a new token.
            case "unauthorized" where client.configuration.tokenProvider == nil: return fail(with: try decode(event))
            // Ignore unknown events, which later releases may send.
            default: break
            }
        }
    }

    private func decode<Value: Decodable>(_ event: EventReader.Event) throws -> Value {
        do {
            return try decoder.decode(Value.self, from: Data(event.data))
        } catch {
            throw TandemError(.invalidResponse, "failed to decode a stream event: \(error)")
        }
    }

    private func fail(with problem: ProblemDetails) {
        failure = TandemError(.rejected, "\(problem.title): \(problem.detail ?? "")", problem: problem)
    }
}
