import HTTPTypes
package import TandemBroker
import TandemCoding
package import TandemHTTPServer

/// How safely a write is stored: the header field `Durability`.
package enum Durability: Sendable {
    case synced(copies: Int)
    /// A majority of an external engine's servers has the write, but not necessarily on disk.
    case replicated

    /// Cached by number of copies, to avoid validating the same header values for each response.
    private static let usualHeaders: [HTTPFields] = (0...7).map { headers("fsync; copies=\($0)") }
    private static let replicatedHeaders = headers("replicated")

    private static func headers(_ value: String) -> HTTPFields { [.contentType: MediaType.json, .durability: value] }

    fileprivate var headers: HTTPFields {
        guard case .synced(let copies) = self else { return Self.replicatedHeaders }
        return copies < Self.usualHeaders.count ? Self.usualHeaders[copies] : Self.headers("fsync; copies=\(copies)")
    }
}

/// The response to a successful `POST /messages`.
package struct SendResponse: Sendable {
    package let body: MessageBody
    let preference: Preferences.Return?
    /// Keeps the memory of an expanded body reserved until the write ends.
    let reservation: MemoryReservation?

    package init(body: MessageBody, preference: Preferences.Return?, reservation: MemoryReservation?) {
        self.body = body
        self.preference = preference
        self.reservation = reservation
    }

    /// - Parameter stamp: the clock reading of the message at a position in the body.
    package func response(ids: ClosedRange<UInt64>, _ durability: Durability, stamp: (Int) -> HybridTimestamp)
        -> Response
    {
        response(ids: ids, step: 1, durability, stamp: stamp)
    }

    /// - Parameter step: the difference between the ids of neighboring messages.
    func response(ids: ClosedRange<UInt64>, step: UInt64, _ durability: Durability, stamp: (Int) -> HybridTimestamp)
        -> Response
    {
        response(ids: ids, step: step, durability) { text, index in
            text.append(jsonOfOwn: body.payloads[index], id: ids.lowerBound + UInt64(index) * step, hlc: stamp(index))
        }
    }

    /// - Parameter messages: at least one, with evenly spaced ids.
    func response(_ messages: [Message], _ durability: Durability) -> Response {
        let ids = messages[0].id...messages[messages.count - 1].id
        let step = messages.count > 1 ? messages[1].id - messages[0].id : 1
        return response(ids: ids, step: step, durability) { $0.append(json: messages[$1]) }
    }

    private func location(of ids: ClosedRange<UInt64>, _ durability: Durability) -> String {
        // Link to the range of ids, except on an external engine, which can list only one recipient at a time.
        if body.isBatch, case .synced = durability {
            return "/messages?after=\(ids.lowerBound - 1)&before=\(ids.upperBound + 1)"
        }
        return String(capacity: 32) { path in
            path.write("/messages/")
            path.write(decimal: ids.lowerBound)
        }
    }

    /// For a batch whose messages have their own keys, and may have been stored at different times.
    ///
    /// - Parameter stored: the id and the clock reading of each message.
    package func response(_ stored: [(id: UInt64, hlc: HybridTimestamp)], isReplay: Bool, _ durability: Durability)
        -> Response
    {
        let (first, last) = (stored[0].id, stored[stored.count - 1].id)
        let isRange = zip(stored, first...).allSatisfy { $0.id == $1 }
        let location = isRange ? location(of: first...last, durability) : "/messages/\(first)"
        var response = response(count: stored.count, at: location, durability) {
            stored[$0].id
        } appendMessage: { text, index in
            text.append(jsonOfOwn: body.payloads[index], id: stored[index].id, hlc: stored[index].hlc)
        }
        if isReplay { response.headers[.idempotencyReplayed] = "true" }
        return response
    }

    private func response(
        ids: ClosedRange<UInt64>,
        step: UInt64,
        _ durability: Durability,
        appendMessage: (inout [UInt8], Int) -> Void
    )
        -> Response
    {
        response(
            count: Int((ids.upperBound - ids.lowerBound) / step) + 1,
            at: location(of: ids, durability),
            durability,
            id: { ids.lowerBound + UInt64($0) * step },
            appendMessage: appendMessage
        )
    }

    @inline(__always) private func response(
        count: Int,
        at location: String,
        _ durability: Durability,
        id: (Int) -> UInt64,
        appendMessage: (inout [UInt8], Int) -> Void
    )
        -> Response
    {
        var headers = durability.headers
        if let preference { headers[.preferenceApplied] = "return=\(preference.rawValue)" }
        var text: [UInt8] = []
        if preference != .minimal {
            // Escaping its quotes makes JSON content about a quarter longer.
            text.reserveCapacity(body.payloadBytes + body.payloadBytes / 4 + 112 * body.payloads.count)
        }
        if body.isBatch { text.append("[") }
        for position in 0..<count {
            if position > 0 { text.append(UInt8(ascii: ",")) }
            if preference == .minimal {
                text.append("{\"id\":")
                text.append(decimal: id(position))
                text.append("}")
            } else {
                appendMessage(&text, position)
            }
        }
        if body.isBatch { text.append("]") }
        return Response(status: .created, location: location, headers: headers, body: text)
    }
}
