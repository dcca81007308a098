/// Decides which queues get a `removeHandled` that their creator has not chosen.
///
/// A cleanup replaces the retention policy for the queue's messages. So only a queue that owns its messages has a
/// default, and any other could shorten a history that others read.
package enum DefaultCleanup {
    package static let age: Duration = .seconds(86_400)

    /// Whether the queue is named after its one recipient.
    package static func applies(to queue: String, recipients: [String]) -> Bool {
        !recipients.isEmpty && recipients.allSatisfy { $0.utf8.elementsEqual(queue.utf8) }
    }

    /// Whether the queue has the default. The cluster does not record whether a user has chosen the same age.
    package static func isUsed(by queue: String, recipients: [String], removeHandled: Duration?) -> Bool {
        removeHandled == age && applies(to: queue, recipients: recipients)
    }
}
