import CTandemCurl
import TandemHTTPTransport

/// libcurl's multi interface over epoll. One thread creates, uses and destroys it.
final class CurlEngine {
    /// Idle handles cost a few KiB each, and are reused to avoid creating new ones.
    private static let idleHandlesMax = 128

    /// Initialized once per process, before the first handle is created.
    static let isInitialized = ccurl_initialize()

    private let pointer: OpaquePointer
    private let wake: CurlWake
    /// The TLS settings that all idle handles were created with.
    private var tls: HTTPClientTLS?
    private var idleHandles: [CurlHandle] = []

    /// Returns nil if the process is out of memory or descriptors.
    init?(wake: CurlWake, idleConnectionsMax: Int) {
        guard Self.isInitialized, let pointer = ccurl_engine_new(wake.descriptor, idleConnectionsMax) else {
            return nil
        }
        self.pointer = pointer
        self.wake = wake
    }

    deinit {
        ccurl_engine_free(pointer)
    }

    /// Starts a transfer. Its first bytes are sent in the next `runTimers`. Returns false if out of memory.
    func start(_ transfer: HTTPTransfer) -> Bool {
        if transfer.destination?.tls != tls { (tls, idleHandles) = (transfer.destination?.tls, []) }
        guard let handle = idleHandles.popLast() ?? CurlHandle(tls: tls), handle.start(transfer, in: pointer) else {
            return false
        }
        transfer.phase = .running(handle)
        return true
    }

    /// Aborts a running transfer and closes its connection. Returns whether any byte of its request was sent.
    func abandon(_ handle: CurlHandle) -> Bool {
        let hasSent = handle.hasSent
        handle.stop(removeFrom: pointer)
        keep(handle)
        return hasSent
    }

    /// Ends the idle connections to a transfer's origin.
    func endIdleConnections(like transfer: HTTPTransfer) { ccurl_engine_end_idle(pointer, transfer.pool) }

    /// The next transfer that libcurl has finished.
    func nextFinished() -> (HTTPTransfer, Result<HTTPClientResponse, HTTPClientError>)? {
        var result = ccurl_result()
        guard let owner = ccurl_engine_next_finished(pointer, &result) else { return nil }
        let handle = CurlHandle.from(owner: owner)
        guard let transfer = handle.transfer else { preconditionFailure("an idle handle finished") }
        let outcome = transfer.outcome(result, of: handle)
        handle.stop(removeFrom: nil)
        keep(handle)
        return (transfer, outcome)
    }

    func runTimers() {
        ccurl_engine_run_timers(pointer)
    }

    /// Waits for an event, up to `timeout`, or indefinitely if that is nil.
    func wait(_ timeout: Duration?) {
        let milliseconds = timeout.map { $0 > .zero ? $0.curlMilliseconds : 0 } ?? -1
        ccurl_engine_wait(pointer, Int32(milliseconds))
    }

    private func keep(_ handle: CurlHandle) {
        if idleHandles.count < Self.idleHandlesMax, handle.tls == tls { idleHandles.append(handle) }
    }
}
