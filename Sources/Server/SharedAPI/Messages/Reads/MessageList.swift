import HTTPTypes
import TandemBroker
import TandemCoding
import TandemHTTPServer
import TandemMessageQueries

/// The response with one page of messages.
struct MessageList: Sendable {
    let page: QueryResult
    /// The path to the next page.
    let next: String
    private let previous: String?
    /// The ID up to which a consumer may have lost unread messages.
    let gap: UInt64?
    private let comesAsLines: Bool
    private let embedsJSON: Bool
    private let previewBytes: Int?

    /// With a longer filter, `Link` omits the previous page, because proxies limit a response's headers to about 4 KiB.
    private static let linkedTwiceBytesMax: Int = 1800
    /// The space for the other headers of a page, including those for CORS.
    private static let otherHeaderBytes: Int = 1024
    /// How much larger a client's request may be than its forwarded copy, to which only some headers are passed on.
    private static let unforwardedBytes: Int = 2048
    private static let jsonType = HTTPField(name: .contentType, value: MediaType.json)
    private static let linesType = HTTPField(name: .contentType, value: MediaType.lines)
    private static let noStore = HTTPField(name: .cacheControl, value: "no-store")
    private static let varyByAccept = HTTPField(name: .vary, value: "Accept")

    init(_ page: QueryResult, of selection: MessageSelection) {
        self.page = page
        next = selection.next(after: page)
        previous = next.utf8.count <= Self.linkedTwiceBytesMax ? selection.previous(before: page) : nil
        gap = selection.gap(in: page)
        comesAsLines = selection.comesAsLines
        embedsJSON = selection.embedsJSON
        previewBytes = selection.previewBytes
    }

    /// - Parameter body: a `body` that is shared with other responses.
    func response(
        to request: Request,
        _ consistency: ConsistencyReport,
        body: [UInt8]? = nil,
        holding reservation: MemoryReservation? = nil
    ) -> Response {
        var headers = HTTPFields()
        headers.reserveCapacity(5)
        headers.append(comesAsLines ? Self.linesType : Self.jsonType)
        headers.append(Self.noStore)
        headers.append(Self.varyByAccept)
        headers.append(HTTPField(name: .consistency, value: consistency.fieldValue))
        let link = self.link
        let reservedBytes = Self.otherHeaderBytes + (request.isForwarded ? Self.unforwardedBytes : 0)
        if !link.isEmpty, link.count + reservedBytes <= request.responseHeaderBytesMax {
            headers.append(HTTPField(name: .link, value: String(decoding: link, as: UTF8.self)))
        } else if comesAsLines {
            // Unlike JSON, lines have no other place for `next`.
            let detail =
                "The URL and the headers leave no space for the Link header of the response. Shorten the filter or the "
                + "token, or accept application/json."
            return Problem(.headersTooLarge, detail).response(to: request)
        }
        return Response(status: .ok, headers: headers, body: body ?? self.body, reservation: reservation)
    }

    private var link: [UInt8] {
        var link: [UInt8] = []
        // Generic clients follow `next` until a page has none. Lines need it to continue later.
        if page.more || comesAsLines { link.append("<\(next)>; rel=\"next\"") }
        if let previous { link.append("\(link.isEmpty ? "" : ", ")<\(previous)>; rel=\"prev\"") }
        return link
    }

    var body: [UInt8] {
        var body: [UInt8] = []
        if previewBytes == nil { body.reserveCapacity(page.approximateBytes + 1024) }
        if comesAsLines {
            for position in 0..<page.count {
                appendMessage(at: position, to: &body)
                body.append("\n")
            }
            return body
        }
        body.append("{\"messages\":[")
        for position in 0..<page.count {
            if position > 0 { body.append(UInt8(ascii: ",")) }
            appendMessage(at: position, to: &body)
        }
        body.append("],\"next\":")
        body.append(json: next)
        if let gap { body.append(contentsOf: ",\"gap\":{\"through\":\(gap)}".utf8) }
        body.append(page.more ? ",\"more\":true}" : ",\"more\":false}")
        return body
    }

    private func appendMessage(at position: Int, to body: inout [UInt8]) {
        guard page.encoded.isEmpty else { return body.append(json: page.encoded[position]) }
        body.append(json: page.messages[position], previewBytes: previewBytes, embeddingJSON: embedsJSON)
    }
}
