package import TandemBroker
package import TandemConsumers
package import TandemHTTPServer
import TandemHTTPTransport

extension RoutedRequest {
    package func consumerName() throws(Problem) -> ExactText { try name(of: "consumer") }

    package func name(of kind: String) throws(Problem) -> ExactText {
        let name = pathValues["name"] ?? ""
        if let rule = Draft.partyViolation(name) {
            throw Problem(.invalidParameter, "The \(kind)'s name \(rule).", .init(parameter: "name"))
        }
        try caller.requireInsidePrefix(ExactText(name))
        return ExactText(name)
    }

    /// Evaluates `If-Match: *` and `If-None-Match: *` for a `PUT`.
    package func checkPreconditions(of name: ExactText, from current: ConsumerSettings?, to new: ConsumerSettings)
        throws(Problem)
    {
        do throws(Problem) {
            try checkPreconditions(of: "consumer", exists: current != nil)
        } catch {
            if let current, caller.isWorker(of: name, with: current.filter) { throw error }
            // A missing scope takes precedence, so that the error does not reveal another user's consumer.
            try caller.requireChange(of: name, from: current, to: new)
            throw error
        }
    }

    /// How long a long poll waits.
    package func wait() throws(Problem) -> Duration {
        min(try query.duration("wait", atMost: MessageSelection.waitMax) ?? .zero, MessageSelection.effectiveWaitMax)
    }

    package func afterNumber() throws(Problem) -> UInt64 { try query.number("after", in: 0...UInt64(Int64.max)) ?? 0 }

    /// A page whose `next` link repeats this request with another `after`.
    package func page(after: String, more: Bool, items: (inout [UInt8]) -> Void) -> Response {
        page(next: ("after", after), more: more, items: items)
    }

    /// - Parameter cursor: the one parameter that is different in the link to the next page.
    func page(next cursor: (name: String, value: String), more: Bool, items: (inout [UInt8]) -> Void) -> Response {
        let parameters = exchange.request.query.filter { $0.name != cursor.name && $0.name != "pretty" } + [cursor]
        let query = parameters.map { "\($0.name)=\($0.value.percentEncoded())" }.joined(separator: "&")
        return .object { json in
            items(&json)
            json.add("next", "\(exchange.request.encodedPath)?\(query)")
            json.add("more", more)
        }
    }
}
