import Dispatch
import HTTPTypes
import Synchronization
import TandemHTTPServer

/// Wraps the responder and the stream of a read, and ends the read once its token is invalid. A waiting request gets
/// 401, and a message stream ends with the event `unauthorized`. A download has no events, so its connection is closed.
final class GuardedRead: Responder, StreamWriting {
    /// Charges the bytes of a stream, and returns how long the stream should pause.
    typealias Meter = @Sendable (Int) -> Duration

    private struct State {
        var unchargedBytes = 0
        var pausedUntil: ContinuousClock.Instant?
        var isAnswered = false
        var isClosed = false
        var stream: (any StreamWriting)?
        /// Nil for a download.
        var format: StreamFormat? = .lines
        /// The handler's callback for a hang-up or for the end of the stream.
        var onClose: (@Sendable () -> Void)?
    }

    private let exchange: any Responder
    private let registry: OpenReads?
    private let meter: Meter?
    private let denial: @Sendable () -> Problem?
    private let state = Mutex(State())

    /// - Parameter denial: returns a problem if the token is no longer valid.
    init(_ exchange: any Responder, registry: OpenReads?, meter: Meter?, denial: @escaping @Sendable () -> Problem?) {
        self.meter = meter
        self.exchange = exchange
        self.registry = registry
        self.denial = denial
    }

    /// Ends the read and returns false if its token is no longer valid.
    @discardableResult
    func recheck() -> Bool {
        guard let response = denial()?.response(to: request) else { return true }
        if claimResponse() {
            close(notifying: true)
            exchange.respond(response)
        } else if let format = state.withLock({ $0.format }) {
            // Report only a 401. After any other problem, the client resumes on another node with the same token.
            finish(with: response.status == .unauthorized ? format.unauthorized(response) : [])
        } else {
            cut()
        }
        return false
    }

    func close(notifying: Bool) {
        let onClose = state.withLock { state in
            state.isClosed = true
            return state.onClose.take()
        }
        registry?.remove(self)
        if notifying { onClose?() }
    }

    /// Returns true only for the first response, so that a later one does not unregister a running stream.
    private func claimResponse() -> Bool {
        state.withLock { state in
            defer { state.isAnswered = true }
            return !state.isAnswered
        }
    }

    // MARK: Responder

    var request: Request { exchange.request }

    func respond(_ response: Response) { respond { response } }

    func respond(with render: @escaping @Sendable () -> Response) {
        guard claimResponse() else { return }
        close(notifying: false)
        // Check the token again: a backup may have learned of a revocation while it caught up for this read.
        exchange.respond { [self] in denial()?.response(to: request) ?? render() }
    }

    func park(until limit: Duration, otherwise: @escaping @Sendable () -> Response) {
        exchange.park(until: limit) { [self] in
            close(notifying: false)
            let response = otherwise()
            return denial()?.response(to: request) ?? response
        }
    }

    func onHangUp(_ body: @escaping @Sendable () -> Void) { onEnd(body) }

    func respondStreaming(_ head: Response, heartbeat: [UInt8], every interval: Duration) -> any StreamWriting {
        guard claimResponse() else { return self }
        let stream = exchange.respondStreaming(head, heartbeat: heartbeat, every: interval)
        let isDownload = head.headers[.contentDisposition] != nil
        let format: StreamFormat? = isDownload ? nil : head.headers[.contentType] == MediaType.lines ? .lines : .events
        state.withLock { ($0.stream, $0.format) = (stream, format) }
        stream.onEnd { [self] in close(notifying: true) }
        return self
    }

    func observe(with observer: any ResponseObserver) { exchange.observe(with: observer) }

    func tagConnection(_ tag: String) { exchange.tagConnection(tag) }

    // MARK: StreamWriting

    func write(_ bytes: [UInt8], holding reservation: MemoryReservation?) -> Bool {
        guard recheck() else { return false }
        if let meter { charge(bytes.count, to: meter) }
        return state.withLock { $0.stream?.write(bytes, holding: reservation) ?? false }
    }

    /// Charges only whole units, so that most small writes take no shared lock.
    private func charge(_ count: Int, to meter: Meter) {
        let due = state.withLock { state in
            let total = state.unchargedBytes + count
            state.unchargedBytes = total % RateLimiter.readBytesPerUnit
            return total - state.unchargedBytes
        }
        guard due > 0 else { return }
        let pause = meter(due)
        state.withLock { $0.pausedUntil = pause > .zero ? ContinuousClock.now + pause : nil }
    }

    func finish() { finish(with: []) }

    /// Remove the stream from the state, so that nothing is written after `bytes`.
    func finish(with bytes: [UInt8]) { state.withLock { $0.stream.take() }?.finish(with: bytes) }

    func cut() { state.withLock { $0.stream.take() }?.cut() }

    func onEnd(_ body: @escaping @Sendable () -> Void) {
        let isClosed = state.withLock { state in
            if !state.isClosed { state.onClose = body }
            return state.isClosed
        }
        if isClosed { body() }
    }

    /// A stream whose subject is in debt appears congested, so that its writer waits for `whenDrained`.
    var bufferedBytes: Int {
        let (stream, isPaused) = state.withLock { ($0.stream, $0.pausedUntil != nil) }
        return isPaused ? .max : stream?.bufferedBytes ?? 0
    }

    func whenDrained(_ body: @escaping @Sendable () -> Void) {
        let (stream, pausedUntil) = state.withLock { ($0.stream, $0.pausedUntil.take()) }
        guard let stream else { return body() }
        guard let pausedUntil else { return stream.whenDrained(body) }
        let seconds = (pausedUntil - ContinuousClock.now) / .seconds(1)
        DispatchQueue.global().asyncAfter(deadline: .now() + max(0, seconds)) { [self] in whenDrained(body) }
    }
}
