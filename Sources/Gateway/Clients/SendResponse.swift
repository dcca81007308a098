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
        response(ids: ids, copies: copies) { text, index in
            text.append(jsonOfOwn: body.payloads[index], id: ids.lowerBound + UInt64(index), hlc: stamps[index])
        }
    }

    /// - Parameter messages: at least one, with contiguous ids.
    func response(_ messages: [Message], copies: Int) -> Response {
        response(ids: messages[0].id...messages[messages.count - 1].id, copies: copies) {
            $0.append(json: messages[$1])
        }
    }

    /// By the number of copies. Validating the same values for each response would be wasted work.
    private static let usualHeaders: [HTTPFields] = (0...7).map(headers)

    private static func headers(copies: Int) -> HTTPFields {
        [.contentType: MediaType.json, .durability: "fsync; copies=\(copies)"]
    }

    private func location(of ids: ClosedRange<UInt64>) -> String {
        if body.isBatch { return "/messages?after=\(ids.lowerBound - 1)&before=\(ids.upperBound + 1)" }
        return String(capacity: 32) { path in
            path.write("/messages/")
            path.write(decimal: ids.lowerBound)
        }
    }

    private func response(ids: ClosedRange<UInt64>, copies: Int, appendMessage: (inout [UInt8], Int) -> Void)
        -> Response
    {
        let (first, last) = (ids.lowerBound, ids.upperBound)
        var headers = copies < Self.usualHeaders.count ? Self.usualHeaders[copies] : Self.headers(copies: copies)
        if let preference { headers[.preferenceApplied] = "return=\(preference.rawValue)" }
        var text: [UInt8] = []
        if preference != .minimal {
            text.reserveCapacity(body.payloadBytes + 112 * body.payloads.count)
        }
        if body.isBatch { text.append("[") }
        for position in 0...Int(last - first) {
            if position > 0 { text.append(UInt8(ascii: ",")) }
            if preference == .minimal {
                text.append("{\"id\":")
                text.append(decimal: first + UInt64(position))
                text.append("}")
            } else {
                appendMessage(&text, position)
            }
        }
        if body.isBatch { text.append("]") }
        return Response(status: .created, location: location(of: ids), headers: headers, body: text)
    }
}
