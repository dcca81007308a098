import TandemMessageQueries

/// Where a stream begins.
package struct StreamStart: Sendable {
    package var after: EventID
    /// Whether the client's last message was lost, so that the stream must begin with a gap event.
    package var isAfterLoss = false
    /// Earlier losses up to this id are no gap, because a client that starts at the oldest message has missed nothing.
    var ignoresGapsThrough: UInt64?
}

extension MessageRead {
    /// Whether the client may be an `EventSource`, which must get ``StreamFormat/retryLater`` instead of a 503.
    package var reconnectsOnlyAfterEnd: Bool { format == .events && !exchange.request.isForwarded }
}

/// Streams of messages: `GET /messages` as server-sent events, or as lines with `follow=true`.
extension MessageHandler {
    package static let heartbeatInterval = Duration.seconds(15)
    /// A client with more than this many unsent bytes gets no further messages until it has read them.
    private static let bufferedBytesMax = 256 << 10

    package func findStart(
        of read: MessageRead,
        as form: StreamFormat,
        _ begin: @escaping @Sendable (StreamStart) -> Void
    ) {
        let fail: @Sendable (ReadFailure) -> Void = { [self] failure in
            if read.reconnectsOnlyAfterEnd {
                read.exchange.respond(StreamFormat.retryLater)
            } else {
                refuse(read.exchange, failure)
            }
        }
        let start = read.selection.start
        let after: UInt64? = if case .after(let id) = start { id } else { nil }
        let target = LogRead.Target.stream(read.selection.filter, after: read.resumed?.message ?? after)
        let logRead = LogRead(target: target, exchange: read.exchange, begun: read.begun, stream: read)
        log.beginRead(logRead) { [self] result in
            let view: LogView
            do throws(ReadFailure) { view = try result.get() } catch { return fail(error) }
            // A client that starts at the beginning gets no gap event for messages that were already removed.
            if let id = read.resumed?.place(in: form, of: view) ?? (after == 0 ? view.forgottenThrough : after) {
                let isLost = view.isUnassigned(id)
                let place = EventID(isLost ? view.lastCertain : id, epoch: view.epoch)
                let skipsGaps = (after == 0 || read.selection.skipsGaps) && read.resumed == nil
                let ignored = skipsGaps ? view.through : nil
                return begin(StreamStart(after: place, isAfterLoss: isLost, ignoresGapsThrough: ignored))
            }
            guard case .since(let moment) = start else {
                return begin(StreamStart(after: EventID(view.through, epoch: view.epoch)))
            }
            source.place(before: moment, through: view.through) { result in
                switch result {
                case .success(let place):
                    begin(StreamStart(after: EventID(place, epoch: view.epoch), ignoresGapsThrough: view.through))
                case .failure(let failure): fail(failure)
                }
            }
        }
    }

    func stream(_ read: MessageRead, as form: StreamFormat, from start: StreamStart) {
        let exchange = read.exchange
        let epoch = start.after.epoch
        let embedsJSON = read.selection.embedsJSON
        let key = "\(form.rawValue)\(epoch)\(embedsJSON)"
        let gap = start.isAfterLoss ? form.gap(through: start.after) : []
        let stream = form.respond(to: exchange, at: start.after, followedBy: gap)
        let origin = start.ignoresGapsThrough.map { StreamOrigin(through: $0) }
        let follower = SubscriptionCursor(for: read, in: self, after: start.after.message, origin: origin) {
            (follower, event) in
            switch event {
            case .messages(let batch, let isLive):
                let text = follower.encode(batch, key: key) {
                    form.text(of: batch.messages, epoch: epoch, embeddingJSON: embedsJSON)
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
