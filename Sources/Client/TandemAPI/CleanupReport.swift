import Messaging

/// The queues with `removeHandled`, compared with the policy's `maxAge`: `GET /retention/cleanups`.
package struct CleanupReport: Hashable, Codable, Sendable {
    package struct Queue: Hashable, Codable, Sendable {
        package var name: String
        package var removeHandled: String
    }

    /// The first queues in the order of their names, and the number of all.
    package struct Queues: Hashable, Codable, Sendable {
        package static let listedMax: Int = 20

        package private(set) var queues: [Queue] = []
        package private(set) var count: Int = 0

        package init() {}

        package mutating func append(_ name: String, removeHandled: Duration) {
            if count < Self.listedMax { queues.append(Queue(name: name, removeHandled: removeHandled.shortForm)) }
            count += 1
        }
    }

    /// Nil from a node of 0.18.0.
    package var all: Queues?
    package var shorter = Queues()
    package var longer = Queues()

    package init() {}
}
