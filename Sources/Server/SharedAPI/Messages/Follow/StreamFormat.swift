import HTTPTypes
package import TandemBroker
import TandemCoding
package import TandemHTTPServer
import TandemMessageQueries

/// The output formats of a message stream.
package enum StreamFormat: String, Sendable {
    /// Server-sent events (WHATWG HTML §9.2).
    case events
    /// One JSON object per line.
    case lines
    /// Like `lines`, plus lines that report the position. Released clients don't expect those, so they are opt-in.
    case linesWithPositions

    package var mediaType: String { self == .events ? MediaType.events : MediaType.lines }

    /// Sent on an idle stream, so that proxies keep it open and a lost client is noticed. It has no trailing blank
    /// line, which some SSE libraries would report as an empty event.
    private var heartbeat: [UInt8] { Array((self == .events ? ":\n" : "\n").utf8) }

    private static let retry = Array("retry: 1000\n".utf8)

    /// A comment line of 512 bytes. Apple's URLSession and some proxies hold back that many to guess the media type.
    private static let padding = Array(":\(String(repeating: " ", count: 510))\n".utf8)

    /// An empty event stream. `EventSource` reconnects after a stream ends, but never after an error status.
    package static var retryLater: Response { events.emptyStream }

    /// A stream that ends before it has a position.
    package var emptyStream: Response { head(at: nil, followedBy: self == .events ? Self.retry : []) }

    /// Starts a stream, with keep-alives at the interval that the client prefers.
    ///
    /// - Parameter id: the position, if it is known yet.
    package func respond(to exchange: any Responder, at id: EventID?, followedBy text: [UInt8] = [])
        -> any StreamWriting
    {
        var response = head(at: id, followedBy: text)
        var interval = MessageHandler.heartbeatInterval
        if let seconds = Preferences(exchange.request.header(.prefer)).keepAliveSeconds {
            interval = .seconds(seconds)
            response.headers[.preferenceApplied] = "keep-alive=\(seconds)"
        }
        return exchange.respondStreaming(response, heartbeat: heartbeat, every: interval)
    }

    private func head(at id: EventID?, followedBy text: [UInt8]) -> Response {
        var headers: HTTPFields = [
            .contentType: self == .events ? MediaType.eventsInUTF8 : mediaType,
            .vary: "Accept", .consistency: "prefix",
            // Without no-transform, a compressing proxy would hold events back.
            .cacheControl: "no-store, no-transform",
            // Disable buffering in nginx, which would hold events back until it has 4 KiB.
            .accelBuffering: "no",
        ]
        headers[.lastEventID] = id?.description
        guard self == .events else {
            return Response(status: .ok, headers: headers, body: (id.map(beginning) ?? heartbeat) + text)
        }
        headers[.xContentTypeOptions] = "nosniff"
        return Response(status: .ok, headers: headers, body: Self.padding + (id.map(beginning) ?? []) + text)
    }

    /// The first fields of a stream: how soon to reconnect, and where to resume if no message arrives.
    private func beginning(at id: EventID) -> [UInt8] { (self == .events ? Self.retry : []) + place(id) }

    /// Tells a client where to resume, without a message.
    package func place(_ id: EventID) -> [UInt8] {
        switch self {
        case .events: Array("id: \(id)\n\n".utf8)
        case .lines: []
        case .linesWithPositions: Array("{\"position\":{\"through\":\(id.message)}}\n".utf8)
        }
    }

    package func text(of messages: [Message], epoch: UInt64, embeddingJSON: Bool = false) -> [UInt8] {
        var text: [UInt8] = []
        text.reserveCapacity(messages.approximateBytes + 64 * messages.count)
        for message in messages {
            if self == .events {
                text.append("id: \(EventID(message.id, epoch: epoch))\nevent: message\ndata: ")
                text.append(json: message, embeddingJSON: embeddingJSON)
                text.append("\n\n")
            } else {
                text.append(json: message, embeddingJSON: embeddingJSON)
                text.append("\n")
            }
        }
        return text
    }

    /// Tells a client that the messages up to an id were deleted.
    package func gap(through id: EventID) -> [UInt8] {
        switch self {
        case .events: Array("id: \(id)\nevent: gap\ndata: {\"through\":\(id.message)}\n\n".utf8)
        case .lines, .linesWithPositions: Array("{\"gap\":{\"through\":\(id.message)}}\n".utf8)
        }
    }

    /// The last event of a stream whose token is no longer valid. Its data is the problem in a 401 response.
    package func unauthorized(_ response: Response) -> [UInt8] {
        let (start, end) = self == .events ? ("event: unauthorized\ndata: ", "\n\n") : ("{\"unauthorized\":", "}\n")
        return Array(start.utf8) + response.body + Array(end.utf8)
    }
}
