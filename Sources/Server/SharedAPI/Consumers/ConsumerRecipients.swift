import TandemAPI
package import TandemBroker
import TandemConsumers
package import TandemHTTPServer
import TandemSecurity

extension Caller {
    /// The response to `GET /consumers/NAME/recipients`. It tells a sender how a job reaches the queue, and no more.
    ///
    /// - Parameters:
    ///   - filter: the consumer's filter, or nil if the consumer does not exist.
    ///   - former: the filter of a removed queue with this name, whose jobs another queue now gets.
    package func recipients(of name: ExactText, filter: MessageFilter?, former: MessageFilter? = nil) throws(Problem)
        -> Response
    {
        guard let recipients = visibleRecipients(of: name, filter) else {
            var problem = Problem(ConsumerError.noSuchConsumer)
            problem.members.formerFilter = visibleRecipients(of: name, former)
            throw problem
        }
        return .json(recipients)
    }

    private func visibleRecipients(of name: ExactText, _ filter: MessageFilter?) -> QueueRecipients? {
        guard let filter, mayView(name, with: filter) || mayEnqueue(to: name, filter) else { return nil }
        return QueueRecipients(
            recipient: filter.recipient?.text,
            recipients: filter.recipients.isEmpty ? nil : filter.recipients.map(\.text),
            recipientPrefix: filter.recipientPrefix?.text,
            sender: filter.sender?.text
        )
    }

    /// A confined caller must not learn of a queue that reads outside its prefix.
    private func mayEnqueue(to name: ExactText, _ filter: MessageFilter) -> Bool {
        // Not `post`, although it includes `append`: the users of web pages choose their names.
        let isSender = has(.send(name)) || token?.claims.scopes.contains(.append(name)) == true
        return isSender && mayUse(name: name) && isInsidePrefix(filter)
    }
}
