import HTTPServer

/// A responder that modifies each response before sending it.
struct TransformingResponder: Responder {
    let exchange: any Responder
    var replacement: Request?
    let amend: @Sendable (inout Response) -> Void

    var request: Request { replacement ?? exchange.request }

    func respond(_ response: Response) { exchange.respond(amended(response)) }

    func respond(with render: @escaping @Sendable () -> Response) { exchange.respond { amended(render()) } }

    func park(until limit: Duration, otherwise: @escaping @Sendable () -> Response) {
        exchange.park(until: limit) { amended(otherwise()) }
    }

    func onHangUp(_ body: @escaping @Sendable () -> Void) { exchange.onHangUp(body) }

    func respondStreaming(_ head: Response, heartbeat: [UInt8], every interval: Duration) -> any StreamWriting {
        exchange.respondStreaming(amended(head), heartbeat: heartbeat, every: interval)
    }

    func tagConnection(_ tag: String) { exchange.tagConnection(tag) }

    private func amended(_ response: Response) -> Response {
        var response = response
        amend(&response)
        return response
    }
}
