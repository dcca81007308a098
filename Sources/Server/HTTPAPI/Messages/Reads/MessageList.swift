import Coding
import HTTPServer
import HTTPTypes
import MessageQueries
import Messaging

/// The response with one page of messages.
struct MessageList: Sendable {
    let page: QueryResult
    /// The path to the next page.
    let next: String
    private let previous: String?
    private let comesAsLines: Bool
    private let embedsJSON: Bool
    private let previewBytes: Int?

    /// With a longer filter, `Link` omits the previous page, because proxies limit a response's headers to about 4 KiB.
    private static let linkedTwiceBytesMax: Int = 1800

    init(_ page: QueryResult, of selection: MessageSelection) {
        self.page = page
        next = selection.next(after: page)
        previous = next.utf8.count <= Self.linkedTwiceBytesMax ? selection.previous(before: page) : nil
        comesAsLines = selection.comesAsLines
        embedsJSON = selection.embedsJSON
        previewBytes = selection.previewBytes
    }

    /// - Parameter body: a `body` that is shared with other responses.
    func response(_ consistency: ConsistencyReport, body: [UInt8]? = nil, holding reservation: MemoryReservation? = nil)
        -> Response
    {
        // Omit the link to the previous page for an engine with prefix consistency, which can't read backwards.
        let back = previous.flatMap { consistency == .prefix ? nil : ", <\($0)>; rel=\"prev\"" } ?? ""
        return Response(
            status: .ok,
            headers: [
                .contentType: comesAsLines ? MediaType.lines : MediaType.json,
                .cacheControl: "no-store",
                .vary: "Accept",
                .consistency: consistency.fieldValue,
                .link: "<\(next)>; rel=\"next\"" + back,
            ],
            body: body ?? self.body,
            reservation: reservation
        )
    }

    var body: [UInt8] {
        var body: [UInt8] = []
        if previewBytes == nil { body.reserveCapacity(page.messages.approximateBytes + 1024) }
        if comesAsLines {
            for message in page.messages {
                body.append(json: message, previewBytes: previewBytes, embeddingJSON: embedsJSON)
                body.append("\n")
            }
            return body
        }
        body.append("{\"messages\":[")
        for (position, message) in page.messages.enumerated() {
            if position > 0 { body.append(",") }
            body.append(json: message, previewBytes: previewBytes, embeddingJSON: embedsJSON)
        }
        body.append("],\"next\":")
        body.append(json: next)
        body.append(page.more ? ",\"more\":true}" : ",\"more\":false}")
        return body
    }
}
