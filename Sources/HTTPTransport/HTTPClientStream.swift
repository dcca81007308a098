import Synchronization

/// The body of a response, read while it comes: see `HTTPClientRequest.streaming`.
///
/// If nobody holds the stream any more, the request is given up.
package final class HTTPClientStream: Sendable {
    private let buffer: StreamBuffer
    private let call: any StreamSource

    package init(_ buffer: StreamBuffer, of call: any StreamSource) {
        self.buffer = buffer
        self.call = call
    }

    deinit {
        call.cancel()
    }

    /// The next bytes. Nil when the stream is over: the response or its connection ended, no byte came for too long, or
    /// the task was cancelled. Only one task may read a stream.
    package func next() async -> [UInt8]? {
        await withTaskCancellationHandler {
            let bytes = await buffer.next()
            if buffer.makeRoom() { call.resume() }
            return bytes
        } onCancel: {
            call.cancel()
        }
    }
}

/// The transfer that fills a stream's buffer.
package protocol StreamSource: Sendable {
    func cancel()
    /// Called when a full buffer has room again.
    func resume()
}

/// Holds the bytes of a stream between the client's thread and the task that reads them.
package final class StreamBuffer: Sendable {
    private struct State {
        var bytes: [UInt8] = []
        var isOver = false
        /// Whether a piece was turned away, and the transfer waits.
        var isFull = false
        var reader: CheckedContinuation<[UInt8]?, Never>?
    }

    /// From so many bytes on, nothing more is taken for a reader that is busy.
    private static let bytesMax = 1 << 20

    private let state = Mutex(State())

    package init() {}

    /// Adds a piece. Returns false if the reader must first take what is there: then the piece comes again.
    package func take(_ piece: some Collection<UInt8>) -> Bool {
        let (reader, isTaken) = state.withLock { state -> (CheckedContinuation<[UInt8]?, Never>?, Bool) in
            if let reader = state.reader {
                state.reader = nil
                return (reader, true)
            }
            state.isFull = state.bytes.count >= Self.bytesMax
            if !state.isFull { state.bytes.append(contentsOf: piece) }
            return (nil, !state.isFull)
        }
        reader?.resume(returning: Array(piece))
        return isTaken
    }

    package var isFull: Bool { state.withLock { $0.isFull } }

    /// Returns whether the transfer waits for room and can go on, because the reader has taken everything.
    func makeRoom() -> Bool {
        state.withLock { state in
            defer { state.isFull = false }
            return state.isFull
        }
    }

    /// - Parameter rest: the last bytes, which are accepted even if the buffer is full.
    package func end(after rest: [UInt8] = []) {
        let reader = state.withLock { state in
            state.isOver = true
            state.bytes += rest
            defer { state.reader = nil }
            return state.reader
        }
        reader?.resume(returning: take())
    }

    func next() async -> [UInt8]? {
        await withCheckedContinuation { continuation in
            let isReady = state.withLock { state in
                precondition(state.reader == nil, "two tasks read one stream")
                if state.bytes.isEmpty && !state.isOver { state.reader = continuation }
                return state.reader == nil
            }
            if isReady { continuation.resume(returning: take()) }
        }
    }

    /// The bytes that came and were not read; nil at the end.
    private func take() -> [UInt8]? {
        state.withLock { state in
            defer { state.bytes = [] }
            return state.bytes.isEmpty ? nil : state.bytes
        }
    }
}
