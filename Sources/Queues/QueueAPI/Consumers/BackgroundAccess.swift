package import TandemBroker
package import TandemConsumers
import TandemMessageQueries
import TandemNodeRuntime
import TandemReplica
import TandemSharedAPI

/// What an adapter's background work may do. Unlike a request, it is never forwarded to the primary.
package struct BackgroundAccess: Sendable {
    let replica: any QueueReplica
    let lifecycle: Lifecycle

    package var isStopping: Bool { lifecycle.isStopping }
    package var isPrimary: Bool { replica.status.role == .leader }
    package var now: Timestamp { replica.time }
    /// A state that may be slightly out of date.
    package var recentConsumers: ConsumerSnapshot { replica.recentConsumers }

    /// The state after a read barrier; nil if the cluster can't serve one now.
    package func currentConsumers() async throws -> ConsumerSnapshot? {
        if case .notAccepted = try await awaiting({ replica.read(hold: .zero, completion: $0) }) { return nil }
        return try await awaiting { replica.consumerSnapshot(completion: $0) }
    }

    /// Reads one page, and returns it with the last id that was checked.
    package func page(of filter: MessageFilter, after: UInt64, through: UInt64) async throws
        -> (messages: [Message], scannedThrough: UInt64, more: Bool)
    {
        let page = try await replica.page(.batch(filter, after: after, through: through))
        return (page.messages, page.scannedThrough, page.more)
    }

    /// Returns how many of the first messages are deleted. The caller can retry the others.
    package func delete(_ messages: [MessageDeletion], readAt: UInt64) async throws -> Int {
        let request = ConsumerRequest.deleteMessages(messages, readAt: readAt)
        let outcome = try await awaiting {
            replica.perform(request, key: nil, copies: 1, hold: .zero, next: nil, forwarder: nil, completion: $0)
        }
        guard case .success(.deleted(let count, _, _), _) = outcome else { return 0 }
        return count
    }
}
