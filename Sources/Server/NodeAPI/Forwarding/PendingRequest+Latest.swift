import HTTPTypes
import TandemHTTPServer
import TandemSharedAPI

// A long poll with `after=latest` is forwarded in two steps: without `wait`, to get the position, and then with
// `after=ID`. Otherwise the next primary would start at its own latest message, and skip those stored meanwhile.
extension PendingRequest {
    /// Whether the first step is due.
    var needsPosition: Bool {
        let request = exchange.request
        return readsMessages && latestAtArrival == nil && request.query.contains { $0 == ("after", "latest") }
            && request.query.contains { $0.name == "wait" }
    }

    /// The request to send to the primary now.
    var outgoing: Request {
        let request = rewritten?() ?? exchange.request
        if needsPosition { return request.replacingQuery(request.query.filter { $0.name != "wait" }) }
        guard let id = latestAtArrival else { return request }
        return request.replacingQuery(request.query.map { $0.name == "after" ? ($0.name, "\(id)") : $0 })
    }
}

extension Request {
    fileprivate func replacingQuery(_ query: [(name: String, value: String)]) -> Request {
        replacing(target: originForm(with: query), query: query, body: [])
    }
}

extension Response {
    /// The `after` of an empty page's `next` link. In JSON, only the body has that link.
    var positionOfEmptyPage: UInt64? {
        let link = headers[.link] ?? String(decoding: body, as: UTF8.self)
        let parameter = link.split { $0 == "?" || $0 == "&" }.first { $0.hasPrefix("after=") }
        return parameter.flatMap { UInt64($0.dropFirst("after=".count).prefix(while: \.isNumber)) }
    }
}
