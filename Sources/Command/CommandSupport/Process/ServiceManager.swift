import Glibc
package import Logging
import Synchronization

/// Tells systemd that a service with `Type=notify` has started, with the datagram that sd_notify(3) describes.
package final class ServiceManager: Sendable {
    private let address: String?
    private let logger: Logger
    private let hasReported = Atomic(false)

    package init(logger: Logger) {
        address = getenv("NOTIFY_SOCKET").map { String(cString: $0) }
        self.logger = logger
    }

    /// Does nothing without a service manager, or after the first call.
    package func reportReady() {
        guard let address, !address.isEmpty, !hasReported.exchange(true, ordering: .relaxed) else { return }
        guard let code = Self.send("READY=1\n", to: address) else { return }
        logger.warning(
            "can't tell the service manager that the start has finished; check NOTIFY_SOCKET",
            metadata: ["socket": "\(address)", "error": "\(String(cString: strerror(code)))"]
        )
    }

    /// - Parameter address: a path, or `@` and a name in the abstract namespace.
    /// - Returns: the error number of a failure.
    private static func send(_ message: String, to address: String) -> Int32? {
        var name = Array(address.utf8)
        if name[0] == UInt8(ascii: "@") { name[0] = 0 }
        var target = sockaddr_un()
        target.sun_family = sa_family_t(AF_UNIX)
        guard name.count <= MemoryLayout.size(ofValue: target.sun_path) else { return ENAMETOOLONG }
        withUnsafeMutableBytes(of: &target.sun_path) { $0.copyBytes(from: name) }
        // The length must be exact, because trailing zeros would be part of an abstract name.
        let length = socklen_t(MemoryLayout<sa_family_t>.size + name.count)

        let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return errno }
        defer { close(descriptor) }
        var timeout = timeval(tv_sec: 30, tv_usec: 0)
        guard setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size)) == 0
        else { return errno }
        while true {
            let count = withUnsafePointer(to: target) { pointer in
                pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    sendto(descriptor, message, message.utf8.count, 0, $0, length)
                }
            }
            if count >= 0 { return nil }
            if errno != EINTR { return errno }
        }
    }
}
