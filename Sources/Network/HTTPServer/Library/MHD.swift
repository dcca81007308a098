// Swift wrappers for the C shim's daemon. The callbacks only unwrap their context and forward the call.
import CTandemMicroHTTPD
import Glibc
import HTTPTypes

/// A libmicrohttpd daemon. Its ``ConnectionLoop`` creates, runs and stops it on one thread.
final class MHDDaemon {
    private let raw: OpaquePointer

    /// Returns nil if the library cannot start. `loop` must outlive the daemon, which does not retain it.
    init?(loop: ConnectionLoop, connectionsMax: Int) {
        var callbacks = cmicrohttpd_callbacks()
        callbacks.loop = Unmanaged.passUnretained(loop).toOpaque()
        callbacks.connection_opened = { loop, raw, descriptor in
            guard let loop, let raw else { return nil }
            let connection = Unmanaged<ConnectionLoop>.fromOpaque(loop).takeUnretainedValue()
                .connectionOpened(MHDConnection(raw: raw), Socket(descriptor: descriptor))
            // Retain a reference for the library. `connection_closed` releases it.
            return Unmanaged.passRetained(connection).toOpaque()
        }
        callbacks.connection_closed = { context in
            guard let context else { return }
            let connection = Unmanaged<Connection>.fromOpaque(context).takeRetainedValue()
            connection.loop.connectionClosed(connection)
        }
        callbacks.request_began = { context, target, count in
            guard let context else { return }
            let connection = Unmanaged<Connection>.fromOpaque(context).takeUnretainedValue()
            connection.loop.requestBegan(connection, target: UnsafeBufferPointer(start: target, count: count))
        }
        callbacks.request_continued = { context, _, method, version, piece, count in
            guard let context, let method, let version else { return false }
            let connection = Unmanaged<Connection>.fromOpaque(context).takeUnretainedValue()
            if connection.awaitsHead {
                return connection.loop.headArrived(connection, MHDRequestLine(method: method, version: version))
            }
            guard count == 0 else {
                return connection.loop.bodyArrived(connection, UnsafeBufferPointer(start: piece, count: count))
            }
            return connection.loop.bodyEndedOrResumed(connection)
        }
        callbacks.request_ended = { context, isComplete in
            guard let context else { return }
            let connection = Unmanaged<Connection>.fromOpaque(context).takeUnretainedValue()
            connection.loop.requestEnded(connection, isComplete: isComplete)
        }
        callbacks.refusal_due = { loop, status, about in
            guard let loop else { return }
            Unmanaged<ConnectionLoop>.fromOpaque(loop).takeUnretainedValue()
                .expectLibraryRefusal(status: Int(status), isAboutChunks: about == CMICROHTTPD_OWN_CHUNKS)
        }
        callbacks.log = { loop, line, count in
            guard let loop, let line else { return }
            let bytes = UnsafeRawBufferPointer(start: line, count: count)
            Unmanaged<ConnectionLoop>.fromOpaque(loop).takeUnretainedValue()
                .libraryLogged(String(decoding: bytes, as: UTF8.self))
        }
        guard let raw = cmicrohttpd_start(&callbacks, UInt32(clamping: connectionsMax)) else { return nil }
        self.raw = raw
    }

    /// Readable when the library has work.
    var descriptor: Int32 { cmicrohttpd_descriptor(raw) }

    /// How long the loop may wait before it calls ``run()``. Nil means indefinitely.
    var timeoutMilliseconds: Int32? {
        let timeout = cmicrohttpd_timeout_ms(raw)
        return timeout < 0 ? nil : timeout
    }

    /// Serves everything that is ready. Returns false if the library failed.
    func run() -> Bool { cmicrohttpd_run(raw) }

    /// Transfers an accepted socket to the library. Returns false on failure, in which case the socket is also closed.
    func add(_ socket: Socket) -> Bool { cmicrohttpd_add(raw, socket.descriptor) }

    /// Must be the last call. `<microhttpd.h>`: "it is an API violation to call MHD_stop_daemon while having suspended
    /// connections".
    func stop() { cmicrohttpd_stop(raw) }

    /// Must run once per process, before the first daemon starts.
    static let prepareProcess: Void = cmicrohttpd_prepare_process()

    /// Waits until the daemon, the event or the watcher is readable.
    func wait(event: WakeEvent, watcher: Watcher, milliseconds: Int32) -> (event: Bool, watcher: Bool) {
        let ready = cmicrohttpd_wait_three(descriptor, event.descriptor, watcher.descriptor, milliseconds)
        return (ready & 2 != 0, ready & 4 != 0)
    }
}

/// The method and version of a request line. Valid only during the callback.
struct MHDRequestLine {
    let method: UnsafePointer<CChar>
    let version: UnsafePointer<CChar>

    /// nil if the method is not a token.
    var parsedMethod: HTTPRequest.Method? {
        if strcmp(method, "POST") == 0 { return .post }
        return strcmp(method, "GET") == 0 ? .get : HTTPRequest.Method(rawValue: String(cString: method))
    }
}
