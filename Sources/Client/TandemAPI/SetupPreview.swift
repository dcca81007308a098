/// What changes to queues, rules and the policy would do to messages: the response of `POST /preview`.
package struct SetupPreview: Codable, Sendable {
    /// The messages of one queue or recipient that are affected in one way.
    package struct Effect: Codable, Sendable {
        /// A name of `Kind`. A later release may add others.
        package let kind: String
        package let count: Int
        package let detail: String
        package var consumer: String?
        /// For `repeated`, the queue that has had the jobs. For `undelivered`, one that still awaits their messages.
        package var other: String?
        package var recipient: String?

        package init(_ kind: Kind, count: Int, detail: String) {
            self.kind = kind.rawValue
            self.count = count
            self.detail = detail
        }
    }

    package enum Kind: String, CaseIterable, Sendable {
        /// A queue gives up unhandled jobs, and no other queue takes them over.
        case undelivered
        /// A queue takes over jobs that have already run.
        case repeated
        /// A limit or a cleanup can remove messages that are safe from it now.
        case unprotected
    }

    /// A consequence that loses no stored message.
    package struct Notice: Codable, Sendable {
        // The names on which `tandem apply` acts.
        package static let oldMessages: String = "old-messages"
        package static let orderedBacklog: String = "ordered-backlog"
        package static let storedMessages: String = "stored-messages"
        package static let unservedRecipient: String = "unserved-recipient"
        package static let workersPolling: String = "workers-polling"

        package let name: String
        package let detail: String
        package let consumer: String?

        package init(_ name: String, _ detail: String, consumer: String? = nil) {
            self.name = name
            self.detail = detail
            self.consumer = consumer
        }
    }

    package var undelivered = 0
    package var repeated = 0
    package var unprotected = 0
    /// Whether the count ended early. A zero then proves nothing.
    package var isLowerBound = false
    /// The largest effects of each kind.
    package var effects: [Effect] = []
    package var notices: [Notice] = []
    /// The id of the last message that was stored at the time of the count.
    package var lastMessage: UInt64?

    package init() {}
}
