package import TandemBroker
import TandemConsumers
package import TandemHTTPServer
import TandemSecurity

extension Caller {
    /// The response to `GET /consumers/NAME/recipients`. It tells a sender how a job reaches the queue, and no more.
    ///
    /// - Parameter filter: the consumer's filter, or nil if the consumer does not exist.
    package func recipients(of name: ExactText, filter: MessageFilter?) throws(Problem) -> Response {
        guard let filter, mayView(name, with: filter) || mayEnqueue(to: name, filter) else {
            throw Problem(ConsumerError.noSuchConsumer)
        }
        return .json(
            text: .object { json in
                json.add("recipient", filter.recipient?.text)
                if !filter.recipients.isEmpty { json.add("recipients", filter.recipients.map(\.text)) }
                json.add("recipientPrefix", filter.recipientPrefix?.text)
                json.add("sender", filter.sender?.text)
            }
        )
    }

    /// A confined caller must not learn of a queue that reads outside its prefix.
    private func mayEnqueue(to name: ExactText, _ filter: MessageFilter) -> Bool {
        // Not `post`, although it includes `append`: the users of web pages choose their names.
        let isSender = has(.send(name)) || token?.claims.scopes.contains(.append(name)) == true
        return isSender && mayUse(name: name) && isInsidePrefix(filter)
    }
}
