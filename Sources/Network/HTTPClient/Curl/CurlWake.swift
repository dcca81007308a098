import CTandemCurl
import TandemLibC

/// A descriptor that wakes a client's thread. It stays open until the last reference is released, so that a late signal
/// can't reach another file that reuses the descriptor.
final class CurlWake: Sendable {
    let descriptor: Int32

    /// Returns nil if the process is out of descriptors.
    init?() {
        descriptor = ccurl_wake_open()
        guard descriptor >= 0 else { return nil }
    }

    func signal() {
        ccurl_wake(descriptor)
    }

    deinit {
        if descriptor >= 0 { ccurl_wake_close(descriptor) }
    }
}
