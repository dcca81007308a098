import HTTPServer
import HTTPTypes
import Synchronization

/// A responder that records metrics for the first response, which is the one the client receives.
final class MeteredResponder: Responder {
    private let exchange: any Responder
    private let metrics: RouteMetrics
    private let begun = ContinuousClock.now
    private let isCounted = Atomic(false)
    private let isLongPoll = Atomic(false)

    init(_ exchange: any Responder, _ metrics: RouteMetrics) {
        self.exchange = exchange
        self.metrics = metrics
    }

    /// A long poll's duration is mostly idle time, so it is kept out of the latency histogram.
    func markAsLongPoll() { isLongPoll.store(true, ordering: .relaxed) }

    var request: Request { exchange.request }

    func respond(_ response: Response) { exchange.respond(counted(response)) }

    func respond(with render: @escaping @Sendable () -> Response) {
        exchange.respond { [self] in counted(render()) }
    }

    func park(until limit: Duration, otherwise: @escaping @Sendable () -> Response) {
        exchange.park(until: limit) { [self] in counted(otherwise()) }
    }

    func onHangUp(_ body: @escaping @Sendable () -> Void) { exchange.onHangUp(body) }

    func respondStreaming(_ head: Response, heartbeat: [UInt8], every interval: Duration) -> any StreamWriting {
        exchange.respondStreaming(counted(head), heartbeat: heartbeat, every: interval)
    }

    func tagConnection(_ tag: String) { exchange.tagConnection(tag) }

    private func counted(_ response: Response) -> Response {
        if !isCounted.exchange(true, ordering: .relaxed) {
            metrics.count(
                status: response.status.code,
                after: ContinuousClock.now - begun,
                isLongPoll: isLongPoll.load(ordering: .relaxed)
            )
        }
        return response
    }
}
