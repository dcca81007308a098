import HTTPTypes
import Synchronization
import TandemHTTPServer

/// Limits the requests whose signature this node could not verify. Each costs a round trip between the nodes, because
/// only the primary is sure to have the current secrets.
package final class UnverifiedRate: Sendable {
    package static let perSecond: UInt64 = 20

    private let limiter: Mutex<RateLimiter> = Mutex(RateLimiter())
    private let startedAt: ContinuousClock.Instant = .now

    package init() {}

    /// Charges a request.
    ///
    /// - Returns: a responder that refunds the charge if the request succeeds after all.
    package func charge(_ exchange: any Responder) throws(Problem) -> any Responder {
        let cost = RateLimiter.cost(bodyBytes: exchange.request.body.count)
        do throws(Problem) {
            try limiter.withLock { limiter throws(Problem) in
                try limiter.charge(cost, to: "", rate: Self.perSecond, now: .now - startedAt)
            }
        } catch {
            var problem = error
            problem.detail = "This node gets too many requests without a valid signature. Check the hook's secret."
            throw problem
        }
        return TransformingResponder(exchange: exchange) { [self] response in
            guard response.status.kind == .successful else { return }
            limiter.withLock { _ = $0.addDebt(-cost, to: "", rate: Self.perSecond, now: .now - startedAt) }
        }
    }
}
