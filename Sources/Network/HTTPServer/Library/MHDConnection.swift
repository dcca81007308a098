// Swift wrappers for the C shim's connection functions.
import CTandemMicroHTTPD
import HTTPTypes
import TandemCoding

/// The library's connection. Valid from `connectionOpened` to `connectionClosed`, on the loop's thread only.
struct MHDConnection {
    /// The size of the buffer that a request's head and trailers share with the response's head.
    static let bufferBytes: Int = Int(CMICROHTTPD_CONNECTION_BYTES)
    /// What a header or cookie takes in that buffer, besides its text.
    static let fieldBytes: Int = Int(CMICROHTTPD_FIELD_BYTES)
    /// Enough for the head of any response, except for a page's `Link`.
    private static let responseHeadBytes: Int = 1024

    let raw: OpaquePointer

    /// Only valid within the access handler. The library then stops reading, timing out and detecting disconnects.
    func suspend() { cmicrohttpd_suspend(raw) }

    /// Must be called exactly once for each ``suspend()``, because an extra call silently cancels the next suspension.
    /// Takes effect in the next run.
    func resume() { cmicrohttpd_resume(raw) }

    /// Whether all headers of the request have arrived.
    var hasWholeHead: Bool { cmicrohttpd_has_whole_head(raw) }

    /// Whether the request leaves space for a response. Otherwise, the library would close the connection instead.
    var hasSpaceForResponse: Bool { cmicrohttpd_request_bytes(raw) + Self.responseHeadBytes <= Self.bufferBytes }

    /// Whether the library has stopped reading the request's body. Each call uses up ``fieldBytes`` of the buffer.
    func isStuck() -> Bool { cmicrohttpd_is_stuck(raw) }

    /// Makes the library close the connection after one idle second. Not valid within the library's callbacks.
    func expire() { cmicrohttpd_expire(raw) }

    /// Validates and copies the request's headers in one pass. `scratch` belongs to the loop, and has at least
    /// `headerBytesMax` bytes.
    func inspectHead(
        of line: MHDRequestLine,
        headersMax: Int,
        headerBytesMax: Int,
        scratch: inout [UInt8],
        buffer: inout ReusedBuffer
    ) -> InspectedHead {
        var head = cmicrohttpd_head()
        cmicrohttpd_inspect(raw, line.method, line.version, headersMax, headerBytesMax, &scratch, scratch.count, &head)
        var packed = buffer.take()
        scratch.withUnsafeBufferPointer { packed.append(contentsOf: $0.extracting(..<head.packed_bytes)) }
        buffer.keep(packed)
        return InspectedHead(
            refusal: InspectedHead.refusal(forViolations: Int32(bitPattern: head.violations))
                ?? (packed[...].hasTooManyMarks ? .badRequest(HeaderLine.marksRule) : nil),
            announcedBytes: head.has_length ? Int(clamping: head.content_length) : nil,
            isChunked: head.is_chunked,
            packed: packed
        )
    }

    /// Queues a response. Only valid within the access handler. Returns false on failure, in which case the connection
    /// must be closed.
    func queue(_ response: Response, serverName: String, closes: Bool) -> Bool {
        let reply = response.body.withUnsafeBufferPointer { body in
            cmicrohttpd_reply(body.baseAddress, response.status.code == 204 ? 0 : body.count)
        }
        return queue(reply, headOf: response, serverName: serverName, closes: closes)
    }

    /// Queues a response without a body and without `Content-Length`, and then closes the connection.
    func queueHead(_ head: Response, serverName: String) -> Bool {
        queue(cmicrohttpd_reply_without_length(), headOf: head, serverName: serverName, closes: true)
    }

    /// Queues a response whose body the library requests from `connection`'s loop. Returns false on failure.
    func queueStream(_ head: Response, length: Int? = nil, serverName: String, closes: Bool, of connection: Connection)
        -> Bool
    {
        // A second reference for the library. `releaseStream` releases it, possibly after connection_closed.
        let context = Unmanaged.passRetained(connection)
        let reply = cmicrohttpd_streamed_reply(Int64(length ?? -1), context.toOpaque(), readStream, releaseStream)
        if reply == nil { context.release() }
        return queue(reply, headOf: head, serverName: serverName, closes: closes)
    }

    /// - Parameter reply: nil if the library could not create it.
    private func queue(_ reply: OpaquePointer?, headOf response: Response, serverName: String, closes: Bool) -> Bool {
        guard let reply else { return false }
        // Adds a header. It uses `withCString`, because passing a short string directly to C would allocate a copy.
        func add(_ name: String, _ value: String) {
            name.withCString { name in value.withCString { cmicrohttpd_add_header(reply, name, $0) } }
        }
        if let location = response.location { add("Location", location) }
        for field in response.fields where !Response.isFraming(field.name) { add(field.name.rawName, field.value) }
        if !serverName.isEmpty { add("Server", serverName) }
        if closes { add("Connection", "close") }
        return cmicrohttpd_queue(raw, UInt32(response.status.code), reply)
    }
}

/// Called when the library asks for more of a stream's body.
private let readStream: cmicrohttpd_stream_read = { context, byteBuffer, count in
    guard let context, let byteBuffer else { return Int64(CMICROHTTPD_STREAM_ABORT) }
    let connection = Unmanaged<Connection>.fromOpaque(context).takeUnretainedValue()
    switch connection.loop.streamNeeds(connection, atMost: count) {
    case .bytes(let bytes):
        _ = UnsafeMutableBufferPointer(start: byteBuffer, count: count).update(fromContentsOf: bytes)
        return Int64(bytes.count)
    case .wait: return 0
    case .end: return Int64(CMICROHTTPD_STREAM_END)
    case .abort: return Int64(CMICROHTTPD_STREAM_ABORT)
    }
}

private let releaseStream: cmicrohttpd_stream_released = { context in
    guard let context else { return }
    Unmanaged<Connection>.fromOpaque(context).release()
}

/// The result of checking a request's headers.
struct InspectedHead {
    /// Why the request must not reach a handler.
    let refusal: Refusal?
    let announcedBytes: Int?
    let isChunked: Bool
    let packed: [UInt8]

    private static let badRequests: [(violation: Int32, sentence: String)] = [
        (CMICROHTTPD_BAD_NAME, HeaderLine.nameRule),
        (CMICROHTTPD_BAD_VALUE, "A header value contains a control character."),
        (CMICROHTTPD_REPEATED_LENGTH, "The request has more than one Content-Length."),
        (CMICROHTTPD_BAD_LENGTH, "Content-Length is not a number."),
        (CMICROHTTPD_LENGTH_AND_ENCODING, "Content-Length and Transfer-Encoding can't be combined."),
        (CMICROHTTPD_ENCODING_BEFORE_1_1, "HTTP/1.0 does not support Transfer-Encoding."),
        (CMICROHTTPD_MISSING_HOST, "The Host header is missing."),
        (CMICROHTTPD_REPEATED_HOST, "The request has more than one Host header."),
        (CMICROHTTPD_LOST_BYTES, "A header is folded over more than one line, contains a NUL or has no name."),
        (CMICROHTTPD_REPEATED_TYPE, "The request has more than one Content-Type."),
    ]

    static func refusal(forViolations violations: Int32) -> Refusal? {
        if violations == 0 { return nil }
        if let bad = badRequests.first(where: { violations & $0.violation != 0 }) { return .badRequest(bad.sentence) }
        return violations & CMICROHTTPD_UNSUPPORTED_ENCODING != 0 ? .unsupportedTransferEncoding : .headersTooLarge
    }
}
