import CTandemCurl

/// Finds a reachable address of a host.
enum CurlHostSearch {
    /// Whether the host of a URL is a name, and not an IP address.
    static func hasName(_ url: String) -> Bool { ccurl_has_name(url) }

    /// Resolves the name, blocking without a timeout. If it has several addresses, returns the first one that accepts a
    /// connection.
    static func find(_ url: String, connectTimeout: Duration) -> String? {
        guard CurlEngine.isInitialized else { return nil }
        let address = [UInt8](unsafeUninitializedCapacity: Int(CCURL_ADDRESS_BYTES)) { buffer, count in
            count = buffer.withMemoryRebound(to: CChar.self) { text in
                guard ccurl_find(url, connectTimeout.curlMilliseconds, text.baseAddress) else { return 0 }
                return text.firstIndex(of: 0) ?? 0
            }
        }
        return address.isEmpty ? nil : String(decoding: address, as: UTF8.self)
    }
}
