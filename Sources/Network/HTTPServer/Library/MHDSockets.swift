// Swift wrappers for the C shim's socket, epoll and eventfd functions.
import CTandemMicroHTTPD
import Glibc

/// A socket descriptor. Its last owner must close it. The library closes the sockets that are transferred to it.
struct Socket: Sendable, Equatable {
    let descriptor: Int32

    enum Peek: Equatable {
        /// This many bytes have arrived. 0 means EOF.
        case bytes(Int)
        case nothingYet
        case failed

        fileprivate init(_ result: Int64) {
            self = result >= 0 ? .bytes(Int(result)) : -result == EAGAIN ? .nothingYet : .failed
        }
    }

    /// Copies received bytes without removing them.
    func peek(into byteBuffer: inout [UInt8]) -> Peek {
        Peek(cmicrohttpd_peek(descriptor, &byteBuffer, byteBuffer.count))
    }

    func receive(into buffer: inout [UInt8]) -> Peek { Peek(cmicrohttpd_receive(descriptor, &buffer, buffer.count)) }

    /// Returns how many bytes the kernel accepted, or nil after an error, which may be temporary.
    func send(_ bytes: UnsafeBufferPointer<UInt8>) -> Int? {
        let result = cmicrohttpd_send(descriptor, bytes.baseAddress, bytes.count)
        return result >= 0 ? Int(result) : -result == EAGAIN ? 0 : nil
    }

    /// Nil if the process has no descriptors left.
    static func pair() -> (Socket, Socket)? {
        var ends: [Int32] = [-1, -1]
        return cmicrohttpd_pair(&ends) ? (Socket(descriptor: ends[0]), Socket(descriptor: ends[1])) : nil
    }

    /// Nil if the connection is gone.
    func address(isLocal: Bool) -> IPAddress? {
        var bytes = [UInt8](repeating: 0, count: 16)
        return cmicrohttpd_address(descriptor, isLocal, &bytes) ? IPAddress(bytes: bytes) : nil
    }

    /// Whether the receive buffer has unread bytes.
    var hasUnreadBytes: Bool {
        var byte: UInt8 = 0
        return cmicrohttpd_peek(descriptor, &byte, 1) > 0
    }

    /// Whether the client has closed its side or the connection, and everything it sent was read.
    var hasEnded: Bool {
        var byte: UInt8 = 0
        let result = cmicrohttpd_peek(descriptor, &byte, 1)
        return result == 0 || (result < 0 && -result != EAGAIN)
    }

    /// Sends what fits in the kernel's buffer and drops the rest. Intended for a short, final response.
    func sendFinalResponse(_ bytes: [UInt8]) {
        // A failure cannot be reported to the client, and the connection is about to close anyway.
        _ = cmicrohttpd_send(descriptor, bytes, bytes.count)
    }

    /// Discards received bytes. Returns true while the client may still send.
    func discardReceived() -> Bool { cmicrohttpd_discard(descriptor) }
    var isWritable: Bool { cmicrohttpd_is_writable(descriptor) }
    func disableDelay() { cmicrohttpd_disable_delay(descriptor) }
    func shutdown() { cmicrohttpd_shutdown(descriptor) }
    func shutdownSending() { cmicrohttpd_shutdown_sending(descriptor) }
    func close() { cmicrohttpd_close(descriptor) }
}

/// A listening socket. The library's own listener can't report a port conflict or let this server choose the loop.
struct ListeningSocket: Sendable {
    let socket: Socket
    let port: UInt16

    /// Opens the listeners for a host and port. `localhost` needs two, because some programs resolve it to 127.0.0.1
    /// and others to ::1.
    static func all(host: String, port: UInt16) throws(HTTPServerError) -> [ListeningSocket] {
        guard host == "localhost" else { return [try ListeningSocket(host: host, port: port)] }
        // A port that is free for IPv4 may be in use for IPv6. If the caller accepts any port, try another.
        for _ in 0..<(port == 0 ? freePortAttemptsMax : 0) {
            do throws(HTTPServerError) {
                return try loopback(port)
            } catch {
                guard case .portInUse = error.code else { throw error }
            }
        }
        return try loopback(port)
    }

    private static let freePortAttemptsMax = 16

    private static func loopback(_ port: UInt16) throws(HTTPServerError) -> [ListeningSocket] {
        let four = try ListeningSocket(host: "127.0.0.1", port: port)
        do throws(HTTPServerError) {
            return [four, try ListeningSocket(host: "::1", port: four.port)]
        } catch {
            // The machine has no IPv6.
            if error.code == .badAddress { return [four] }
            four.socket.close()
            throw error
        }
    }

    /// Throws ``HTTPServerError`` if the port is in use, the address is wrong, or no descriptor is left.
    init(host: String, port: UInt16, backlog: Int32 = 4096) throws(HTTPServerError) {
        var boundPort: UInt16 = 0
        let result = cmicrohttpd_listen(host, port, backlog, &boundPort)
        switch -result {
        case EADDRNOTAVAIL: throw .unassignedAddress(host)
        case EADDRINUSE: throw .portInUse(port, of: host)
        case EMFILE, ENFILE, ENOBUFS, ENOMEM: throw .noResources("a listening socket", reason: errorText(-result))
        case 1...: throw .badAddress(host, reason: errorText(-result))
        default: break
        }
        socket = Socket(descriptor: result)
        self.port = boundPort
    }

    enum Accepted {
        case socket(Socket)
        case noneWaiting
        /// The process or the machine has no descriptor left.
        case noDescriptors
        case failed(String)
    }

    func accept() -> Accepted {
        let result = cmicrohttpd_accept(socket.descriptor)
        if result >= 0 { return .socket(Socket(descriptor: result)) }
        switch -result {
        case EAGAIN: return .noneWaiting
        case EMFILE, ENFILE, ENOBUFS, ENOMEM: return .noDescriptors
        default: return .failed(errorText(-result))
        }
    }
}

package enum DescriptorLimit {
    /// Raises the process's open file limit as far as possible, and returns it.
    package static func raise() -> Int { Int(clamping: cmicrohttpd_raise_descriptor_limit()) }
}

/// A reserved descriptor. It is released when no other is free, so that a client can be accepted and refused.
struct SpareDescriptor {
    private var descriptor = cmicrohttpd_spare_descriptor()

    /// Closes the spare descriptor. Returns false if there was none.
    mutating func release() -> Bool {
        guard descriptor >= 0 else { return false }
        cmicrohttpd_close(descriptor)
        descriptor = -1
        return true
    }

    mutating func reclaim() {
        if descriptor < 0 { descriptor = cmicrohttpd_spare_descriptor() }
    }
}

/// Wakes a thread that waits on descriptors.
final class WakeEvent: Sendable {
    let descriptor: Int32

    init() throws(HTTPServerError) {
        descriptor = cmicrohttpd_event()
        guard descriptor >= 0 else { throw .noResources("an eventfd", reason: errorText(-descriptor)) }
    }

    deinit { cmicrohttpd_close(descriptor) }

    func raise() { cmicrohttpd_event_raise(descriptor) }
    func clear() { cmicrohttpd_event_clear(descriptor) }
}

/// An epoll instance, separate from the library's.
final class Watcher {
    enum Interest {
        /// Reports every arrival of bytes.
        case arrivals
        /// Reports as long as the socket is readable.
        case readable
        case writable
        case readableOrWritable
        /// Reports once, when the client closes or resets the connection.
        case hangUp

        init?(reads: Bool, writes: Bool) {
            guard reads || writes else { return nil }
            self = reads ? (writes ? .readableOrWritable : .readable) : .writable
        }
    }

    let descriptor: Int32
    private var keys = [UInt64](repeating: 0, count: 64)

    init() throws(HTTPServerError) {
        descriptor = cmicrohttpd_watcher()
        guard descriptor >= 0 else { throw .noResources("an epoll instance", reason: errorText(-descriptor)) }
    }

    deinit { cmicrohttpd_close(descriptor) }

    /// Returns false if the kernel can't watch another socket.
    func watch(_ socket: Socket, for interest: Interest, key: UInt64) -> Bool {
        let wanted =
            switch interest {
            case .arrivals: CMICROHTTPD_READABLE
            case .readable: CMICROHTTPD_READABLE_LEVEL
            case .writable: CMICROHTTPD_WRITABLE_LEVEL
            case .readableOrWritable: CMICROHTTPD_EITHER_LEVEL
            case .hangUp: CMICROHTTPD_GONE
            }
        return cmicrohttpd_watch(descriptor, socket.descriptor, key, wanted) == 0
    }

    func watch(_ event: WakeEvent, key: UInt64) -> Bool {
        watch(Socket(descriptor: event.descriptor), for: .readable, key: key)
    }

    func unwatch(_ socket: Socket) { cmicrohttpd_unwatch(descriptor, socket.descriptor) }

    /// Returns the keys of up to 64 events. Waits up to `milliseconds`, or indefinitely for -1.
    func wait(milliseconds: Int32) -> ArraySlice<UInt64> {
        let count = cmicrohttpd_wait(descriptor, &keys, Int32(keys.count), milliseconds)
        return keys[..<Int(count)]
    }
}

enum HTTPDate {
    /// The current time in the format of RFC 9110 §5.6.7.
    static var now: String {
        var text = [CChar](repeating: 0, count: 30)
        cmicrohttpd_http_date(&text)
        return String(decoding: text.prefix(29).map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}

func errorText(_ error: Int32) -> String { String(cString: strerror(error)) }
