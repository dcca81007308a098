import Synchronization

/// A response body that is read as it arrives. See `HTTPClientRequest.streaming`.
///
/// Releasing the last reference cancels the request.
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

    /// Ends the stream after the bytes that have already arrived. Thread-safe.
    package func cancel() { call.cancel() }

    /// The next bytes, or nil once the response has ended, the connection has closed, the idle timeout has expired, or
    /// the task is cancelled. Only one task may read a stream.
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
    /// Called when a full buffer has space again.
    func resume()
}

/// Holds the bytes of a stream between the client's thread and the task that reads them.
package final class StreamBuffer: Sendable {
    private struct State {
        var bytes: [UInt8] = []
        var isOver = false
        /// Whether a chunk was rejected, so that the transfer is paused.
        var isFull = false
        var reader: CheckedContinuation<[UInt8]?, Never>?
    }

    /// The buffer size at which further chunks are rejected.
    private static let bytesMax = 1 << 20

    private let state = Mutex(State())

    package init() {}

    /// Adds a chunk. Returns false if the buffer is full, in which case the caller must offer the chunk again.
    package func take(_ piece: some Collection<UInt8>) -> Bool {
        let (reader, isTaken) = state.withLock { state -> (CheckedContinuation<[UInt8]?, Never>?, Bool) in
            if let reader = state.reader.take() { return (reader, true) }
            state.isFull = state.bytes.count >= Self.bytesMax
            if !state.isFull { state.bytes.append(contentsOf: piece) }
            return (nil, !state.isFull)
        }
        reader?.resume(returning: Array(piece))
        return isTaken
    }

    package var isFull: Bool { state.withLock { $0.isFull } }

    /// Called after the reader has drained the buffer. Returns whether the transfer is paused and must be resumed.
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
            return state.reader.take()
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

    /// The unread bytes, or nil at the end.
    private func take() -> [UInt8]? {
        state.withLock { state in
            defer { state.bytes = [] }
            return state.bytes.isEmpty ? nil : state.bytes
        }
    }
}
