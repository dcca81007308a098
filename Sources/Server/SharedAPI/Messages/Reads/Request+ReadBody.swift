import TandemCoding
package import TandemHTTPServer

extension Request {
    /// What HTTP libraries send for a body that is not set.
    private static let placeholders: [[UInt8]] = ["", "{}", "null"].map { Array($0.utf8) }

    /// Refuses a body where ignoring it would do harm. Some senders default to GET, and would take the 200 of a list
    /// for a stored message. A deletion would remove more than a filter in its body selects.
    package func requireNoBody(advice: String = "Put the filter in the URL.") throws(Problem) {
        guard !body.isEmpty else { return }
        let isComplete = body.count < Self.discardedBodyStartBytes
        if isComplete, Self.placeholders.contains(body.filter { !$0.isJSONWhitespace }) { return }
        throw Problem(.badRequest, "\(method) \(path) accepts no body. \(advice)")
    }
}
