import TandemCoding
import TandemHTTPServer

extension Request {
    /// What HTTP libraries send for a body that is not set.
    private static let placeholders: [[UInt8]] = ["", "{}", "null"].map { Array($0.utf8) }

    /// Some senders default to GET, and would take the 200 of a list for a stored message.
    func requireNoMessageInBody() throws(Problem) {
        guard !body.isEmpty else { return }
        let isComplete = body.count < Self.discardedBodyStartBytes
        if isComplete, Self.placeholders.contains(body.filter { !$0.isJSONWhitespace }) { return }
        throw Problem(
            .badRequest,
            "\(method) /messages lists messages, and accepts no body. To send a message, use POST. To filter the list, "
                + "use parameters in the URL."
        )
    }
}
