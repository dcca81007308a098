import Glibc

/// The libmicrohttpd that this process has loaded, which can be newer than the one that it was built with.
enum LibraryVersion {
    /// Whether it has the parser of 1.0, which rejects more by itself, and unfolds headers correctly.
    static let hasNewParser: Bool = {
        guard let symbol = dlsym(nil, "MHD_get_version") else { preconditionFailure("libmicrohttpd is not loaded") }
        let version = unsafeBitCast(symbol, to: (@convention(c) () -> UnsafePointer<CChar>).self)
        return !String(cString: version()).hasPrefix("0.")
    }()
}
