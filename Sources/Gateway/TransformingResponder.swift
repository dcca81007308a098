import HTTPServer

/// A responder that modifies each response before sending it.
final class TransformingResponder: Responder {
    let exchange: any Responder
    let replacement: Request?
    let amend: @Sendable (inout Response) -> Void

    init(exchange: any Responder, replacement: Request? = nil, amend: @escaping @Sendable (inout Response) -> Void) {
        self.exchange = exchange
        self.replacement = replacement
        self.amend = amend
    }

    var request: Request { replacement ?? exchange.request }

    func respond(_ response: Response) { exchange.respond(amended(response)) }

    func respond(with render: @escaping @Sendable () -> Response) { exchange.respond { [self] in amended(render()) } }

    func park(until limit: Duration, otherwise: @escaping @Sendable () -> Response) {
        exchange.park(until: limit) { [self] in amended(otherwise()) }
    }

    func onHangUp(_ body: @escaping @Sendable () -> Void) { exchange.onHangUp(body) }

    func respondStreaming(_ head: Response, heartbeat: [UInt8], every interval: Duration) -> any StreamWriting {
        exchange.respondStreaming(amended(head), heartbeat: heartbeat, every: interval)
    }

    func observe(with observer: any ResponseObserver) { exchange.observe(with: observer) }

    func tagConnection(_ tag: String) { exchange.tagConnection(tag) }

    private func amended(_ response: Response) -> Response {
        var response = response
        amend(&response)
        return response
    }
}
