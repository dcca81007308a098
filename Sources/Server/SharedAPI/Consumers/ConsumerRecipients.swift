package import TandemBroker
import TandemConsumers
package import TandemHTTPServer
import TandemSecurity

extension Caller {
    /// The response to `GET /consumers/NAME/recipients`. It tells a sender how a job reaches the queue, and no more.
    ///
    /// - Parameter filter: the consumer's filter, or nil if the consumer does not exist.
    package func recipients(of name: ExactText, filter: MessageFilter?) throws(Problem) -> Response {
        guard let filter, mayUse(name: name), mayView(filter) || mayEnqueue(to: name, filter) else {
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
        let names = filter.recipientPrefix.map { [$0] } ?? filter.recipientNames
        let isInsidePrefix = prefix == nil || (!names.isEmpty && names.allSatisfy { mayUse(name: $0) })
        return has(.send(name)) && isInsidePrefix
    }
}
