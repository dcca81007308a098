/// What a client needs for `https`. The PEM files are read again for every new connection.
package struct HTTPClientTLS: Hashable, HTTPClientTLSSource {
    /// Whether `http` URLs use TLS too. Requires `serverName`.
    package enum Upgrade: Sendable {
        case never
        /// Falls back to plain HTTP for 5 s if the server's response is not TLS, but never after a bad certificate.
        case ifSupported
        case always
    }

    /// The trusted CAs, or nil for the system trust store.
    package var authoritiesFile: String?
    /// Whether the system trust store applies in addition to `authoritiesFile`.
    package var trustsSystem: Bool = false
    /// The client certificate, with its chain.
    package var certificateFile: String?
    /// The private key of that certificate.
    package var keyFile: String?
    /// The name to request and verify instead of the URL's host. The `Host` header does not change.
    package var serverName: String?
    package var upgrade: Upgrade

    package init(
        authoritiesFile: String? = nil,
        certificateFile: String? = nil,
        keyFile: String? = nil,
        serverName: String? = nil,
        upgrade: Upgrade = .never
    ) {
        self.authoritiesFile = authoritiesFile
        self.certificateFile = certificateFile
        self.keyFile = keyFile
        self.serverName = serverName
        self.upgrade = upgrade
    }

    package var current: HTTPClientTLS? { self }
}

/// TLS settings that may change while a client runs. The client's thread calls it for each request.
package protocol HTTPClientTLSSource: Sendable {
    var current: HTTPClientTLS? { get }

    /// Reports whether this client and a server accepted each other's certificates. Requires `serverName`.
    func recordHandshake(with origin: Substring, accepted: Bool)
}

extension HTTPClientTLSSource {
    package func recordHandshake(with origin: Substring, accepted: Bool) {}
}
