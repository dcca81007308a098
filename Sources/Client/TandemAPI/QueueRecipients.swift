/// The parts of a queue's filter that a sender needs to address a job. A token that can only send may read them.
package struct QueueRecipients: Hashable, Codable, Sendable {
    package let recipient: String?
    package let recipients: [String]?
    package let recipientPrefix: String?
    package let sender: String?

    package init(recipient: String?, recipients: [String]?, recipientPrefix: String?, sender: String?) {
        self.recipient = recipient
        self.recipients = recipients
        self.recipientPrefix = recipientPrefix
        self.sender = sender
    }
}
