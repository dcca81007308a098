package import TandemHTTPServer

/// A handler's interface to an `Exchange`. The first response is sent, and later ones are dropped.
package protocol Responder: AnyObject, Sendable {
    var request: Request { get }
    /// Sends the response. Can be called from any thread, at any time.
    func respond(_ response: Response)
    /// Sends the response that `render` builds on the connection's thread. For callers that must not be delayed, such
    /// as the replica's turns.
    func respond(with render: @escaping @Sendable () -> Response)
    /// Responds with `otherwise` if no other response is sent within `limit`.
    func park(until limit: Duration, otherwise: @escaping @Sendable () -> Response)
    /// Calls `body` if the client disconnects before the response.
    func onHangUp(_ body: @escaping @Sendable () -> Void)
    /// Responds with `head`, and returns a writer for the streamed body.
    func respondStreaming(_ head: Response, heartbeat: [UInt8], every interval: Duration) -> any StreamWriting
    /// Reports the response to `observer` when it is sent. Only the latest observer is kept.
    func observe(with observer: any ResponseObserver)
    /// Tags the connection, so that its closing is reported.
    func tagConnection(_ tag: String)
}

/// A handler's interface to a `ResponseStream`.
package protocol StreamWriting: Sendable {
    /// Returns false if the stream has ended. The stream keeps `reservation` until the bytes are sent.
    @discardableResult func write(_ bytes: [UInt8], holding reservation: MemoryReservation?) -> Bool
    /// Ends the body after the bytes already written.
    func finish()
    /// Writes the last bytes, and ends the body.
    func finish(with bytes: [UInt8])
    /// Closes the connection without ending the body.
    func cut()
    /// Calls `body` once the stream has ended, for whatever reason.
    func onEnd(_ body: @escaping @Sendable () -> Void)
    /// How many written bytes are not sent yet.
    var bufferedBytes: Int { get }
    /// Calls `body` once all written bytes are being sent, so that writers can apply backpressure.
    func whenDrained(_ body: @escaping @Sendable () -> Void)
}

extension StreamWriting {
    package func finish(with bytes: [UInt8]) {
        write(bytes, holding: nil)
        finish()
    }
}

extension ResponseStream: StreamWriting {}

extension Exchange: Responder {
    package func respondStreaming(
        _ head: Response,
        heartbeat: [UInt8],
        every interval: Duration
    ) -> any StreamWriting {
        // No buffer limit is needed: writers queue at most one large chunk at a time.
        respondStreaming(head, options: .init(heartbeat: (interval, heartbeat), bufferBytesMax: .max))
    }
}

extension Responder {
    package func refuse(_ problem: Problem) {
        respond { [self] in problem.response(to: request) }
    }
}
