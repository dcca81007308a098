import Coding
import HTTPServer
import HTTPTypes
import Messaging

/// The response to a successful `POST /messages`.
struct SendResponse: Sendable {
    let body: MessageBody
    let preference: Preferences.Return?
    /// Keeps the memory of an expanded body reserved until the write ends.
    let reservation: MemoryReservation?

    func response(ids: ClosedRange<UInt64>, stamps: [HybridTimestamp], copies: Int) -> Response {
        response(ids: ids, copies: copies) {
            Message(body.drafts[$0], id: ids.lowerBound + UInt64($0), hlc: stamps[$0])
        }
    }

    /// - Parameter messages: at least one, with contiguous ids.
    func response(_ messages: [Message], copies: Int) -> Response {
        response(ids: messages[0].id...messages[messages.count - 1].id, copies: copies) { messages[$0] }
    }

    private static let contentType = HTTPField(name: .contentType, value: MediaType.json)
    private static let usualDurabilities: [HTTPField] = (0...7).map(durability)

    private static func durability(copies: Int) -> HTTPField {
        HTTPField(name: .durability, value: "fsync; copies=\(copies)")
    }

    private func response(ids: ClosedRange<UInt64>, copies: Int, message: (_ position: Int) -> Message) -> Response {
        let (first, last) = (ids.lowerBound, ids.upperBound)
        let location = body.isBatch ? "/messages?after=\(first - 1)&before=\(last + 1)" : "/messages/\(first)"
        var headers = HTTPFields()
        headers.reserveCapacity(3)
        headers.append(Self.contentType)
        headers.append(HTTPField(name: .location, value: location))
        headers.append(
            copies < Self.usualDurabilities.count ? Self.usualDurabilities[copies] : Self.durability(copies: copies)
        )
        if let preference { headers[.preferenceApplied] = "return=\(preference.rawValue)" }
        var text: [UInt8] = []
        if preference != .minimal {
            text.reserveCapacity(body.drafts.indices.reduce(0) { $0 + 160 + body.drafts[$1].content.utf8.count })
        }
        if body.isBatch { text.append("[") }
        for position in 0...Int(last - first) {
            if position > 0 { text.append(UInt8(ascii: ",")) }
            if preference == .minimal {
                text.append("{\"id\":")
                text.append(decimal: first + UInt64(position))
                text.append("}")
            } else {
                text.append(json: message(position))
            }
        }
        if body.isBatch { text.append("]") }
        return Response(status: .created, headers: headers, body: text)
    }
}
