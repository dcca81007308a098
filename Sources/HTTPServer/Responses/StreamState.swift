import DequeModule

/// Bytes on their way to a stream's client. Pure. Limited, so that a client that does not read costs no more than its
/// buffer.
struct StreamState {
    enum Phase: Equatable {
        /// Can transition to: `finishing`, `cut`, `over`.
        case open
        /// Nothing more may be written; what is buffered goes out. Can transition to: `cut`, `over`.
        case finishing
        /// The client is too slow or gone, so the connection is to be closed. Can transition to: `over`.
        case cut
        /// The connection has ended. Can transition to: nothing.
        case over
    }

    /// What the caller must do after a change.
    enum Action: Equatable {
        /// Nothing: the loop will see the change by itself.
        case none
        /// Tell the loop.
        case tell
        /// Nothing changed: the stream is finished, cut or over.
        case refused
    }

    /// The answer when the library asks for bytes.
    enum Supply: Equatable {
        case bytes(ArraySlice<UInt8>)
        /// There is nothing now: suspend.
        case wait
        /// The body is complete.
        case end
        /// Close the connection.
        case abort
    }

    /// The state of the library.
    private enum Reader {
        /// The library asks for bytes by itself.
        case active
        /// The library was told to wait, and its connection is suspended.
        case waiting
        /// The library waits, and the loop was told about more bytes. It is told once for everything written until it
        /// acts.
        case told
    }

    private(set) var phase = Phase.open
    private var reader = Reader.active
    /// Written bytes are not copied, because many streams may share them.
    private var buffer: Deque<(bytes: [UInt8], reservation: MemoryReservation?)> = []
    /// How many bytes of the buffer's first element are sent.
    private var sent = 0
    private(set) var bufferedBytes = 0
    private let bufferBytesMax: Int

    /// How far from the end of a chunk to look for the end of an event.
    private static let lookBackBytesMax = 4 << 10

    init(first: [UInt8] = [], bufferBytesMax: Int) {
        self.bufferBytesMax = bufferBytesMax
        _ = write(first)
    }

    var holdsMemory: Bool { buffer.contains { $0.reservation != nil } }

    /// Adds bytes to the buffer. More than `bufferBytesMax` are accepted only in one piece; the next write then cuts
    /// the stream.
    mutating func write(_ bytes: [UInt8], holding reservation: MemoryReservation? = nil) -> Action {
        guard phase == .open else { return .refused }
        // Nothing new must not put off the next sign of life.
        guard !bytes.isEmpty else { return .none }
        guard bufferedBytes == 0 || bytes.count <= bufferBytesMax - bufferedBytes else {
            cut()
            return .tell
        }
        buffer.append((bytes, reservation))
        bufferedBytes += bytes.count
        return wake()
    }

    mutating func finish() -> Action {
        guard phase == .open else { return .refused }
        phase = .finishing
        return wake()
    }

    /// Gives up the client.
    mutating func cut() {
        guard phase == .open || phase == .finishing else { return }
        phase = .cut
        buffer = []
        bufferedBytes = 0
    }

    /// The next bytes for the library.
    mutating func next(atMost count: Int) -> Supply {
        switch phase {
        case .cut, .over:
            return .abort
        case .open, .finishing:
            guard bufferedBytes > 0 else {
                if phase == .finishing { return .end }
                reader = .waiting
                return .wait
            }
            let chunk = removeChunk(atMost: count)
            bufferedBytes -= chunk.count
            return .bytes(chunk)
        }
    }

    /// A chunk ends where a write or an event ends if possible: some SSE clients corrupt events that span chunks.
    private mutating func removeChunk(atMost count: Int) -> ArraySlice<UInt8> {
        let bytes = buffer[0].bytes
        guard bytes.count - sent > count else {
            var chunk = buffer.removeFirst().bytes[sent...]
            sent = 0
            while let next = buffer.first, chunk.count + next.bytes.count <= count {
                chunk += buffer.removeFirst().bytes
            }
            return chunk
        }
        let earliest = sent + max(1, count - Self.lookBackBytesMax)
        var end = sent + count
        while end > earliest, bytes[end - 1] != 0x0A || bytes[end - 2] != 0x0A { end -= 1 }
        if end == earliest { end = sent + count }
        defer { sent = end }
        return bytes[sent..<end]
    }

    /// Called when the loop resumes a waiting connection. Returns false if it was not waiting.
    mutating func stopWaiting() -> Bool {
        defer { reader = .active }
        return reader != .active
    }

    /// Notes that the connection has ended. Returns true the first time.
    mutating func end() -> Bool {
        defer { (phase, buffer, bufferedBytes) = (.over, [], 0) }
        return phase != .over
    }

    private mutating func wake() -> Action {
        guard reader == .waiting else { return .none }
        reader = .told
        return .tell
    }
}
