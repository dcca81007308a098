/// How to reach and log in to NATS.
package struct NATSSettings: Sendable {
    /// `nats://` or `tls://`, optionally with `USER:PASSWORD@` or `TOKEN@`.
    package var urls: [String]
    /// A `.creds` file with a user's JWT and NKey seed.
    package var credentialsFile: String?
    package var authoritiesFile: String?
    package var clientCertificate: (chain: String, key: String)?
    /// The `max_file_store` of the smallest server. NATS tells it only to its system account.
    package var serverBytes: Int

    package init(urls: [String], serverBytes: Int) {
        self.urls = urls
        self.serverBytes = serverBytes
    }

    var usesTLS: Bool { authoritiesFile != nil || clientCertificate != nil || urls.contains { $0.hasPrefix("tls://") } }

    /// The servers without their credentials, for logs and errors.
    var servers: String {
        urls.map { url in url.lastIndex(of: "@").map { url[$0...].dropFirst() } ?? url[...] }.joined(separator: ", ")
    }
}

/// A configuration error that only the operator can correct.
package struct SetupError: Error, CustomStringConvertible {
    package let description: String
    /// JetStream's error code, if it has refused something.
    let code: Int?

    init(_ description: String, code: Int? = nil) {
        self.description = description
        self.code = code
    }
}
