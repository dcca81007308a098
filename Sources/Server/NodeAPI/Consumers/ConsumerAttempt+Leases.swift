package import Consumers
import HTTPAPI
package import HTTPServer
package import Messaging

/// The steps for protocols whose clients may use a lease again.
extension ConsumerAttempt {
    /// Finds the open message of each lease that is no longer valid, whichever lease that message has now.
    package func openMessages(for leases: [Lease], of name: ExactText) async throws -> [Lease: OpenMessage] {
        let snapshot = try await snapshot()
        var found: [Lease: OpenMessage] = [:]
        for lease in leases {
            guard let open = snapshot.open(name, after: lease.id - 1, limit: 1).first, open.id == lease.id else {
                continue
            }
            // A restore can give the id to a new message, which is younger than the lease.
            if let message = try await messages([lease.id])[0], message.hlc < lease.stamp { found[lease] = open }
        }
        return found
    }

    /// Extends leases, and responds with their messages again. Calls `otherwise` if any of them is no longer valid.
    package func deliverAgain(
        _ leases: [(lease: Lease, attempt: Int)],
        of name: ExactText,
        for duration: Duration?,
        render: @escaping @Sendable ([LeasedMessage]) -> Response,
        otherwise: @escaping @Sendable () -> Void
    ) {
        let operation = TypedOperation.extending(.extend(leases.map(\.lease), duration: duration))
        perform(.consumer(name, operation, visible: caller.visibleFilters)) { until, _ in
            let extended = leases.map { (lease: $0.lease, attempt: $0.attempt, until: until) }
            runAsync { deliver(try await readAgain(extended, bytesMax: .max), render: render) }
        } otherwise: { _ in
            otherwise()
        }
    }
}
