import CTandemCurl

/// The libcurl that this process loaded, which can be older than the one it was built with.
package enum CurlLibrary {
    /// Why the library can't be used, or nil if it can.
    package static var incompatibility: String? {
        ccurl_is_supported() ? nil : "the installed libcurl is too old: install version \(CCURL_VERSION_MIN) or newer"
    }
}
