package import TandemHTTPTransport
package import TandemSecurity

extension Credentials {
    /// The settings for every connection to another node. Nil without a secret.
    package var peerTLS: (any HTTPClientTLSSource)? { mode == .off ? nil : PeerTLS(credentials: self) }
}

private struct PeerTLS: HTTPClientTLSSource {
    let credentials: Credentials

    var current: HTTPClientTLS? {
        credentials.peerFiles.map { files in
            HTTPClientTLS(
                authoritiesFile: files.authorities.path,
                certificateFile: files.certificateAndKey.path,
                keyFile: files.certificateAndKey.path,
                serverName: TLSName.peer,
                upgrade: credentials.mode == .mixed ? .ifSupported : .always
            )
        }
    }

    func recordHandshake(with origin: Substring, accepted: Bool) {
        credentials.recordHandshake(with: origin, accepted: accepted)
    }
}
