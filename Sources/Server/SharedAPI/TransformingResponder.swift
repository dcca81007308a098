package import TandemHTTPServer

/// A responder that modifies each response before sending it.
package final class TransformingResponder: Responder {
    let exchange: any Responder
    let replacement: Request?
    let amend: @Sendable (inout Response) -> Void

    package init(
        exchange: any Responder,
        replacement: Request? = nil,
        amend: @escaping @Sendable (inout Response) -> Void
    ) {
        self.exchange = exchange
        self.replacement = replacement
        self.amend = amend
    }

    package var request: Request { replacement ?? exchange.request }

    package func respond(_ response: Response) { exchange.respond(amended(response)) }

    package func respond(with render: @escaping @Sendable () -> Response) {
        exchange.respond { [self] in amended(render()) }
    }

    package func park(until limit: Duration, otherwise: @escaping @Sendable () -> Response) {
        exchange.park(until: limit) { [self] in amended(otherwise()) }
    }

    package func onHangUp(_ body: @escaping @Sendable () -> Void) { exchange.onHangUp(body) }

    package func respondStreaming(_ head: Response, heartbeat: [UInt8], every interval: Duration) -> any StreamWriting {
        exchange.respondStreaming(amended(head), heartbeat: heartbeat, every: interval)
    }

    package func observe(with observer: any ResponseObserver) { exchange.observe(with: observer) }

    package func tagConnection(_ tag: String) { exchange.tagConnection(tag) }

    private func amended(_ response: Response) -> Response {
        var response = response
        amend(&response)
        return response
    }
}
