package import Consumers
import HTTPAPI
package import HTTPServer
package import Messaging

/// The steps for protocols whose clients may use a lease again.
extension ConsumerAttempt {
    /// Finds the open message of each lease that is no longer valid, whichever lease that message has now.
    package func openMessages(
        for leases: [Lease],
        of name: ExactText,
        _ next: @escaping @Sendable ([Lease: OpenMessage]) throws -> Void
    ) {
        read { snapshot in
            let candidates: [(Lease, OpenMessage)] = leases.compactMap { lease in
                snapshot.open(name, after: lease.id - 1, limit: 1).first { $0.id == lease.id }.map { (lease, $0) }
            }
            messages(candidates.map { $0.0.id }, bytesMax: .max) { messages in
                // A restore can give the id to a new message, which is younger than the lease.
                let same = zip(candidates, messages).filter { candidate, message in
                    message.map { $0.hlc < candidate.0.stamp } ?? false
                }
                run { try next(Dictionary(same.map(\.0)) { first, _ in first }) }
            }
        }
    }

    /// Extends leases, and responds with their messages again. Calls `otherwise` if any of them is no longer valid.
    package func deliverAgain(
        _ leases: [(lease: Lease, attempt: Int)],
        of name: ExactText,
        for duration: Duration?,
        render: @escaping @Sendable ([LeasedMessage]) -> Response,
        otherwise: @escaping @Sendable () -> Void
    ) {
        let operation = ConsumerOperation.extend(leases.map(\.lease), duration: duration)
        perform(.consumer(name, operation, visible: caller.visibleFilters)) { result, _ in
            guard case .extended(let until) = result else { preconditionFailure("an extension returns its end") }
            messages(leases.map(\.lease.id), bytesMax: .max) { messages in
                let deliveries: [LeasedMessage] = zip(leases, messages).compactMap { held, message in
                    message.map { LeasedMessage(lease: held.lease, attempt: held.attempt, until: until, message: $0) }
                }
                deliver(deliveries, render: render)
            }
        } otherwise: { _ in
            otherwise()
        }
    }
}
