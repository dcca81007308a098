import HTTPTypes
import Synchronization
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemHTTPTransport
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemSharedAPI

/// `GET /messages?consumer=NAME`: an ordinary read with the consumer's filter, starting at its position.
struct MailboxReader: QueueRouteHandler {
    let queues: QueueContext

    /// The consumer whose filter applies. Nil also for a link with `via` whose consumer has no other filter.
    func consumer(of read: inout MessageRead, for call: RoutedRequest) throws(Problem) -> String? {
        if let name = try MessageFilter.party("consumer", call.query) {
            try Self.refuse(MessageFilter.parameterNames + ["since", "via"], in: call)
            return name
        }
        guard let name = try MessageFilter.party("via", call.query) else { return nil }
        read.selection.via = name
        // Don't look up another application's consumer, or the read would reveal when it is created.
        guard call.caller.mayUse(name: ExactText(name)) else { return nil }
        let recent = replica.recentConsumers
        if let found = recent[ExactText(name)], found.filter != read.selection.filter { return name }
        read.filterWatch = watch(read.selection.filter, of: ExactText(name), in: recent, for: call)
        return nil
    }

    private func watch(
        _ filter: MessageFilter,
        of name: ExactText,
        in snapshot: ConsumerSnapshot,
        for call: RoutedRequest
    ) -> FilterWatch {
        let checkedVersion = Atomic(snapshot.state.definitionVersion)
        return FilterWatch { [replica] in
            let recent = replica.recentConsumers
            let version = recent.state.definitionVersion
            // Every event of a stream asks, so decode the consumer only if it may have changed.
            guard version > checkedVersion.load(ordering: .relaxed) else { return false }
            if let latest = recent[name], latest.filter != filter { return true }
            checkedVersion.store(version, ordering: .relaxed)
            return false
        } restart: { read in
            serve(read, of: name.text, for: call)
        }
    }

    func receive(_ read: MessageRead, of name: String, for call: RoutedRequest) throws(Problem) {
        var read = read
        read.exchange = try authorizer?.guardRead(call, staysOpen: read.staysOpen) ?? call.exchange
        messages.park(read.exchange, longer: read.wait)
        serve(read, of: name, for: call)
    }

    private func serve(_ read: MessageRead, of name: String, for call: RoutedRequest) {
        let stream = read.format
        let wait = read.wait
        let exchange = read.exchange
        let pending = PendingRequest(exchange, configuration: configuration, wait: wait, begun: read.begun) { pending in
            let step = ConsumerAttempt(queues: queues, pending: pending, caller: call.caller, copies: 1, wait: wait)
            let start: @Sendable (ConsumerSnapshot) throws -> Void = { snapshot in
                var read = read
                try select(from: ExactText(name), in: snapshot, for: call, &read)
                node.serveLocally(read)
            }
            if read.selection.consistency == .stale, replica.status.kind != .witness { return step.readStale(start) }
            guard let stream, !exchange.request.isForwarded else { return step.read(start) }
            replica.read(hold: pending.hold) { outcome in
                switch outcome {
                case .readable: step.readStale(start)
                case .notAccepted(.notPrimary(let primary)): relayStream(read, of: name, as: stream, from: primary)
                case .notAccepted(let reason): refuse(stream, of: exchange, because: reason)
                }
            }
        }.readingMessages()
        pending.attempt(pending)
    }

    private static func refuse(_ parameters: [String], in call: RoutedRequest) throws(Problem) {
        guard let other = parameters.first(where: { !call.query.all($0).isEmpty }) else { return }
        let detail = "The consumer sets the filter and the starting point. Remove \(other)."
        throw Problem(.conflictingParameters, detail, .init(parameter: other))
    }

    private func select(
        from name: ExactText,
        in snapshot: ConsumerSnapshot,
        for call: RoutedRequest,
        _ read: inout MessageRead
    ) throws {
        // A work scope is not enough, because a link can go back to messages that are no longer jobs.
        let readable = snapshot[name].flatMap { call.caller.mayView($0.settings.filter) ? $0 : nil }
        let found = call.caller.mayUse(name: name) ? readable : nil
        let isLink = call.query.all("consumer").isEmpty
        if found == nil, let hidden = snapshot[name] {
            try call.caller.requireUnrelated(hidden, toLink: isLink ? read.selection.filter : nil)
        }
        // The link of a removed consumer keeps its own filter.
        if isLink, found == nil {
            read.filterWatch = nil
            return try call.caller.requireRead(read.selection.filter)
        }
        guard let consumer = found else { throw Problem(ConsumerError.noSuchConsumer) }
        // The links of a draining consumer have `after` too.
        if !isLink, consumer.periods.isEmpty { try Self.refuse(["after"], in: call) }
        try consumer.settings.filter.requireFitsInURL()
        var position = isLink ? 0 : max(consumer.after, replica.status.forgottenThrough, try call.afterNumber())
        if isLink, case .after(let id) = read.selection.start { position = id }
        let start = read.resumed?.message ?? position
        try call.caller.requireEarlierFilters(of: consumer, after: start)
        read.filterWatch = watch(consumer.filter, of: name, in: snapshot, for: call)
        read.selection.via = name.text
        read.selection.filter = consumer.filter
        guard !isLink else { return }
        // The link of a draining consumer resumes from an id, so it reports gaps like any other link.
        read.selection.startsAtConsumer = try call.afterNumber() == 0
        // A page finds its gap as it reads. `consumer.gap` would also count the losses of other recipients.
        if read.selection.startsAtConsumer, read.format == nil { position = consumer.after }
        read.selection.start = .after(min(position, (read.selection.before ?? .max) - 1))
    }

    /// Asks the primary for the consumer first, because a stream that has started can't report a 403 or a 404.
    private func relayStream(_ read: MessageRead, of name: String, as stream: StreamFormat, from primary: Primary) {
        let relayed = RelayedStream(node: node, request: read.exchange.request, format: stream)
        guard read.selection.via == nil else { return relayed.startLink(read, from: primary) }
        let exchange = read.exchange
        relayed.probe("/messages?before=1&consumer=\(name.percentEncoded())", after: read.resumed, on: primary) {
            guard let response = $0, response.status.code <= 404 else {
                return refuse(stream, of: exchange, because: .noPrimary)
            }
            guard response.status == .ok else { return exchange.respond(response) }
            relayed.forwardChunks(after: read.resumed, to: exchange)
        }
    }

    /// Refuses by ending the stream, because browsers reconnect after a stream ends but never after a 503.
    private func refuse(_ stream: StreamFormat, of exchange: any Responder, because reason: NotAccepted) {
        guard stream != .events else { return exchange.respond(StreamFormat.retryLater) }
        exchange.refuse(Problem(reason).suggestingStaleRead(from: replica.status))
    }
}
