import CTandemCurl
import HTTPTypes
import TandemHTTPTransport

/// An easy handle of libcurl and the Swift side of its callbacks. Belongs to one client's thread.
///
/// The handle owns and outlives the C transfer. The C side holds it unretained, and calls back only while the transfer
/// is in an engine. During that time, `CurlEngine` or the transfer retains the handle.
final class CurlHandle {
    /// Bodies up to this size are copied, and sent in one write with the head. Larger ones are read in chunks.
    private static let bodyBytesAtOnceMax = 16 << 10

    let tls: HTTPClientTLS?
    private var pointer: OpaquePointer?
    private var proxy: String?
    /// The transfer that the callbacks belong to. Set while the handle is in its engine.
    private(set) var transfer: HTTPTransfer?

    /// Returns nil if out of memory.
    init?(tls: HTTPClientTLS?) {
        self.tls = tls
        var callbacks = Self.callbacks
        let owner = Unmanaged.passUnretained(self).toOpaque()
        pointer = Self.withPointer(to: tls) { ccurl_transfer_new(owner, &callbacks, $0) }
        if pointer == nil { return nil }
    }

    deinit {
        if let pointer { ccurl_transfer_free(pointer) }
    }

    static func from(owner: UnsafeMutableRawPointer) -> CurlHandle {
        Unmanaged<CurlHandle>.fromOpaque(owner).takeUnretainedValue()
    }

    /// Prepares the handle for a transfer's request and adds it to an engine. Returns false if libcurl has no memory.
    func start(_ transfer: HTTPTransfer, in engine: OpaquePointer) -> Bool {
        let request = transfer.request
        if request.proxy != proxy {
            guard ccurl_transfer_set_proxy(pointer, request.proxy) else { return false }
            proxy = request.proxy
        }
        ccurl_transfer_limit_segments(pointer, request.segmentBytesMax ?? 0)
        let sendsBody = !request.body.isEmpty || [.post, .put, .patch].contains(request.method)
        let fields = RequestHead.lines(for: request, host: transfer.destination?.host, sendsBody: sendsBody)
        let sendsBodyAtOnce = request.body.count <= Self.bodyBytesAtOnceMax
        let prepared = request.body.withUnsafeBufferPointer { body in
            ccurl_transfer_prepare(
                pointer,
                transfer.destination?.url ?? request.url,
                transfer.destination?.address ?? request.address,
                request.method.rawValue,
                fields,
                fields.count,
                sendsBody,
                sendsBodyAtOnce ? body.baseAddress : nil,
                body.count,
                request.connectTimeout.curlMilliseconds,
                tls?.serverName == nil ? request.redirectsMax : 0,
                request.isRepeatable,
                request.streaming != nil
            )
        }
        guard prepared else { return false }
        self.transfer = transfer
        // A stream belongs to no pool, because its connection looks idle while a slow reader pauses it.
        let pool = request.streaming == nil ? transfer.pool : 0
        if ccurl_engine_add(engine, pointer, pool) { return true }
        self.transfer = nil
        return false
    }

    /// Ends the transfer, and removes it from the engine if it is still there.
    func stop(removeFrom engine: OpaquePointer?) {
        if let engine { ccurl_engine_remove(engine, pointer) }
        transfer = nil
    }

    /// Resumes a response that was paused for a slow reader.
    func resume() { ccurl_transfer_resume(pointer) }

    /// Whether any byte of the request went to a socket.
    var hasSent: Bool { ccurl_transfer_has_sent(pointer) || transfer?.wasResent == true }

    var wasResent: Bool { ccurl_transfer_was_resent(pointer) }

    /// libcurl's error message.
    var errorText: String { String(cString: ccurl_transfer_error(pointer)) }

    private static let callbacks = ccurl_callbacks(
        will_send: { owner in transfer(of: owner)?.progress() },
        upload: { owner, buffer, capacity in
            guard let buffer, let piece = transfer(of: owner)?.upload(countMax: capacity) else { return 0 }
            return piece.withUnsafeBytes { bytes in
                UnsafeMutableRawBufferPointer(start: buffer, count: capacity).copyMemory(from: bytes)
                return bytes.count
            }
        },
        rewind: { owner in transfer(of: owner)?.rewind() },
        head_line: { owner, bytes, count in
            transfer(of: owner)?.receive(headLine: UnsafeBufferPointer(start: bytes, count: count)) ?? false
        },
        body: { owner, bytes, count in
            switch transfer(of: owner)?.receive(body: UnsafeRawBufferPointer(start: bytes, count: count)) {
            case .taken: CCURL_TAKEN
            case .later: CCURL_LATER
            case .unwanted, nil: CCURL_UNWANTED
            }
        }
    )

    private static func transfer(of owner: UnsafeMutableRawPointer?) -> HTTPTransfer? {
        owner.flatMap { from(owner: $0).transfer }
    }

    private static func withPointer<Result>(
        to tls: HTTPClientTLS?,
        _ body: (UnsafePointer<ccurl_tls>?) -> Result
    ) -> Result {
        guard let tls else { return body(nil) }
        return withOptionalCString(tls.authoritiesFile) { authorities in
            withOptionalCString(tls.certificateFile) { certificate in
                withOptionalCString(tls.keyFile) { key in
                    var files = ccurl_tls(
                        authorities: authorities,
                        certificate: certificate,
                        key: key,
                        trusts_system: tls.trustsSystem
                    )
                    return body(&files)
                }
            }
        }
    }

    private static func withOptionalCString<Result>(
        _ string: String?,
        _ body: (UnsafePointer<CChar>?) -> Result
    ) -> Result {
        guard let string else { return body(nil) }
        return string.withCString(body)
    }
}
