import HTTPServer
import HTTPTypes
import Messaging
import Node
import Raft
import Replica

/// Streams of messages: `GET /messages` as server-sent events, or as lines with `follow=true`.
extension ClientHandler {
    static let heartbeatInterval = Duration.seconds(15)
    /// A client with more unsent bytes gets no further messages until it has read them.
    private static let bufferedBytesMax = 256 << 10

    /// - Parameter resumed: the last event that the client got.
    func follow(
        _ selection: MessageSelection,
        after resumed: EventID?,
        as form: StreamFormat,
        for exchange: any Responder
    ) {
        let filter = selection.filter
        let begin: @Sendable (UInt64) -> Void = { [self] place in
            guard exchange.request.isForwarded else { return stream(filter, as: form, after: place, for: exchange) }
            // The node that forwards the request passes the stream on in pieces. The first one says where it begins.
            guard resumed != nil else {
                return exchange.respond(form.piece([], through: EventID(place, epoch: replica.status.epoch)))
            }
            sendChunk(filter, as: form, after: place, to: exchange)
        }
        if let resumed {
            return requireGiven(resumed.place(in: form, on: replica.status), filter, as: form, for: exchange, begin)
        }
        switch selection.start {
        // A client that begins at the start misses nothing of what was removed before.
        case .after(0): begin(replica.status.forgottenThrough)
        case .after(let id): requireGiven(id, filter, as: form, for: exchange, begin)
        case .latest, .since:
            park(exchange)
            replica.read(hold: configuration.hold) { [self] outcome in
                // Without a primary, what is known to be committed counts: the rest of the log may be replaced.
                let latest = if case .readable(let index) = outcome { index } else { replica.status.commitIndex }
                guard case .since(let moment) = selection.start else { return begin(latest) }
                replica.place(before: moment, through: latest) { [self] result in
                    switch result {
                    case .success(let place): begin(place)
                    case .failure where form == .events && !exchange.request.isForwarded:
                        exchange.respond(StreamFormat.retryLater)
                    case .failure(let failure): refuse(exchange, failure)
                    }
                }
            }
        }
    }

    /// Begins after an id, if it was ever given. Otherwise messages were lost, and new ones get their ids: the stream
    /// begins with a gap that leads back to where the client can go on.
    private func requireGiven(
        _ id: UInt64,
        _ filter: MessageFilter,
        as form: StreamFormat,
        for exchange: any Responder,
        _ begin: @escaping @Sendable (UInt64) -> Void
    ) {
        // What this node still has to apply was given too.
        guard id > replica.status.lastIndex else { return begin(id) }
        park(exchange)
        replica.read(hold: configuration.hold) { [self] outcome in
            guard case .readable(let index) = outcome, id > index else { return begin(id) }
            let status = replica.status
            let place = EventID(status.lastCertain, epoch: status.epoch)
            guard !exchange.request.isForwarded else {
                return exchange.respond(form.piece(form.gap(through: place), through: place))
            }
            stream(filter, as: form, after: place.message, beginning: form.gap(through: place), for: exchange)
        }
    }

    /// `EventSource` polyfills resume with a parameter instead of the header.
    func lastEventID(_ call: RoutedRequest) throws(Problem) -> EventID? {
        func parse(_ name: String, _ text: String?) throws(Problem) -> EventID? {
            guard let text, !text.isEmpty else { return nil }
            guard let id = EventID(text) else { throw Query.invalid(name, text, "an event id such as 1042") }
            return id
        }
        let parameter = try parse("lastEventId", call.query.one("lastEventId"))
        return try parse("Last-Event-ID", call.exchange.request.header(.lastEventID)) ?? parameter
    }

    private func stream(
        _ filter: MessageFilter,
        as form: StreamFormat,
        after place: UInt64,
        beginning text: [UInt8] = [],
        for exchange: any Responder
    ) {
        let (epoch, embedsJSON) = (replica.status.epoch, exchange.request.embedsJSON)
        let key = "\(form.rawValue)\(epoch)\(embedsJSON)"
        let stream = exchange.respondStreaming(
            form.head(at: EventID(place, epoch: epoch), followedBy: text),
            heartbeat: form.heartbeat,
            every: Self.heartbeatInterval
        )
        let follower = SubscriptionCursor(
            replica: replica,
            memory: configuration.server.memory,
            filter: filter,
            after: place,
            pageLimit: configuration.listLimitMax
        ) { follower, event in
            switch event {
            case .messages(let news, let isLive):
                let text = follower.encode(news, key: key) {
                    form.text(of: news.messages, epoch: epoch, embeddingJSON: embedsJSON)
                }
                guard let text else { return .pause }
                guard stream.write(text.bytes, holding: text.reservation) else { return .stop }
                if isLive, text.reservation != nil, stream.bufferedBytes <= Self.bufferedBytesMax { return .proceed }
                stream.whenDrained { follower.resume() }
                return .pause
            case .passed(let index):
                return stream.write(form.place(EventID(index, epoch: epoch)), holding: nil) ? .proceed : .stop
            case .forgotten(let index):
                return stream.write(form.gap(through: EventID(index, epoch: epoch)), holding: nil) ? .proceed : .stop
            case .ended:
                stream.finish()
                return .stop
            }
        }
        stream.onEnd { follower.stop() }
        follower.start()
    }
}
