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
        let messages = zip(zip(ids, stamps), body.drafts).map { place, draft in
            Message(draft, id: place.0, hlc: place.1)
        }
        return response(messages, copies: copies)
    }

    /// - Parameter messages: at least one, with contiguous ids.
    func response(_ messages: [Message], copies: Int) -> Response {
        let (first, last) = (messages[0].id, messages[messages.count - 1].id)
        var headers: HTTPFields = [
            .contentType: MediaType.json,
            .location: body.isBatch ? "/messages?after=\(first - 1)&before=\(last + 1)" : "/messages/\(first)",
            .durability: "fsync; copies=\(copies)",
        ]
        if let preference { headers[.preferenceApplied] = "return=\(preference.rawValue)" }
        var text: [UInt8] = []
        if body.isBatch { text.append("[") }
        for message in messages {
            if message.id > first { text.append(",") }
            if preference == .minimal {
                text.append("{\"id\":")
                text.append(decimal: message.id)
                text.append("}")
            } else {
                text.append(json: message)
            }
        }
        if body.isBatch { text.append("]") }
        return Response(status: .created, headers: headers, body: text)
    }
}
