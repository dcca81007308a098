package import HTTPTypes
import Synchronization
package import TandemSharedAPI

@testable package import TandemHTTPServer

/// An exchange without a connection. It records the first response.
package final class FakeExchange: Responder {
    private struct State {
        var response: Response?
        var limit: Duration?
        var otherwise: (@Sendable () -> Response)?
        var tag: String?
        var observer: (any ResponseObserver)?
        var onHangUp: (@Sendable () -> Void)?
        var stream: FakeStream?
    }

    package let request: Request
    private let begun = ContinuousClock.now
    private let state = Mutex(State())

    package init(_ request: Request) { self.request = request }

    /// The recorded response, if any.
    package var response: Response? { state.withLock { $0.response } }
    /// The timeout that was passed to `park`.
    package var limit: Duration? { state.withLock { $0.limit } }
    package var tag: String? { state.withLock { $0.tag } }

    package func respond(_ response: Response) {
        state.withLock { state in
            guard state.response == nil else { return }
            state.response = response
            response.receipt?.confirm()
            state.observer?.sending(status: response.status.code, after: .now - begun)
        }
    }

    package func respond(with render: @escaping @Sendable () -> Response) { respond(render()) }

    package func park(until limit: Duration, otherwise: @escaping @Sendable () -> Response) {
        state.withLock { ($0.limit, $0.otherwise) = (limit, otherwise) }
    }

    package func onHangUp(_ body: @escaping @Sendable () -> Void) { state.withLock { $0.onHangUp = body } }

    /// Simulates a client disconnect.
    package func hangUp() {
        let body = state.withLock { $0.onHangUp }
        body?()
    }

    /// The streamed body, if the response has one.
    package var stream: FakeStream? { state.withLock { $0.stream } }

    package func respondStreaming(
        _ head: Response,
        heartbeat: [UInt8],
        every interval: Duration
    ) -> any StreamWriting {
        let stream = FakeStream(head.body, heartbeatInterval: interval)
        state.withLock { state in
            guard state.response == nil else { return }
            (state.response, state.stream) = (head, stream)
            state.observer?.sending(status: head.status.code, after: .now - begun)
        }
        return stream
    }

    package func observe(with observer: any ResponseObserver) { state.withLock { $0.observer = observer } }

    package func tagConnection(_ tag: String) { state.withLock { $0.tag = tag } }

    /// Simulates the expiry of the `park` timeout.
    package func expire() {
        if let otherwise = state.withLock({ $0.otherwise }) { respond(with: otherwise) }
    }
}

/// A stream without a connection. It records the written bytes.
package final class FakeStream: StreamWriting {
    private struct State {
        var text: [UInt8]
        var waiting = 0
        var reservations: [MemoryReservation?] = []
        var isTaken = true
        var isFinished = false
        var onEnd: (@Sendable () -> Void)?
        var onDrained: (@Sendable () -> Void)?
    }

    package let heartbeatInterval: Duration
    private let state: Mutex<State>

    init(_ first: [UInt8], heartbeatInterval: Duration) {
        self.heartbeatInterval = heartbeatInterval
        state = Mutex(State(text: first))
    }

    package var text: String { state.withLock { String(decoding: $0.text, as: UTF8.self) } }
    package var isFinished: Bool { state.withLock { $0.isFinished } }

    /// Simulates a client that stops reading, so that writes are buffered.
    package func stall() { state.withLock { $0.isTaken = false } }

    /// Simulates a client that reads all buffered bytes.
    package func drain() {
        let body = state.withLock { state in
            (state.waiting, state.isTaken, state.reservations) = (0, true, [])
            defer { state.onDrained = nil }
            return state.onDrained
        }
        body?()
    }

    package func cut() { end() }

    /// Simulates a client disconnect.
    package func end() {
        let body = state.withLock { state in
            state.isFinished = true
            return state.onEnd
        }
        body?()
    }

    package func write(_ bytes: [UInt8], holding reservation: MemoryReservation?) -> Bool {
        state.withLock { state in
            guard !state.isFinished else { return false }
            state.text += bytes
            if !state.isTaken {
                state.waiting += bytes.count
                state.reservations.append(reservation)
            }
            return true
        }
    }

    package func finish() { state.withLock { $0.isFinished = true } }

    package func onEnd(_ body: @escaping @Sendable () -> Void) { state.withLock { $0.onEnd = body } }

    package var bufferedBytes: Int { state.withLock { $0.waiting } }

    package func whenDrained(_ body: @escaping @Sendable () -> Void) {
        let isDrained = state.withLock { state in
            if state.waiting > 0 { state.onDrained = body }
            return state.waiting == 0
        }
        if isDrained { body() }
    }
}

extension Request {
    /// A request as the server would have read it from a connection.
    package static func reading(
        _ method: HTTPRequest.Method,
        _ target: String,
        headers: HTTPFields,
        body: [UInt8],
        transport: Transport = .plain
    ) throws -> Request {
        let target = try RequestTarget(Array(target.utf8))
        let head = RequestHead(method: method, target: target, headers: HeaderBlock(headers))
        return Request(head: head, body: body, transport: transport)
    }
}
