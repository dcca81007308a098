import ArgumentParser
package import TandemClient
import TandemCommandSupport
import TandemSecurity

/// How a client command authenticates, and which certificates it trusts.
package struct CredentialOptions: ParsableArguments {
    @Option(help: "The token. Other users can see arguments, so prefer TANDEM_TOKEN or --token-file.")
    var token: String?

    @Option("A file that contains the token. Reread if the token is rejected.", valueName: "file")
    var tokenFile: String?

    @Option(
        "Trust only the CAs in this file, such as tandem.secret.ca.pem. (default: the system's CAs)",
        valueName: "file"
    )
    var ca: String?

    @Option("The cluster's secret file, instead of an admin token and --ca.", valueName: "file")
    var secret: String?

    /// The token's lifetime in seconds. It is longer than any benchmark, so that no benchmark has to renew the token.
    private static let mintedLifetime: UInt64 = 15 * 60

    package init() {}

    package func validate() throws {
        if token != nil, tokenFile != nil { throw ValidationError("--token can't be combined with --token-file.") }
        if let token, TokenText.trimmed(token) == nil { throw ValidationError("--token \(TokenText.rule).") }
    }

    /// The URL to connect to. Credentials imply TLS, except for a token with an explicit `http://` on this machine.
    package func url(for node: BaseURL) throws -> String {
        if ca != nil || secret != nil { return node.httpsText }
        guard token != nil || tokenFile != nil else { return node.text }
        if node.isHTTPS || !node.hasScheme { return node.httpsText }
        guard node.isLoopback else {
            let message = "\(node.text) would send the token unencrypted. Use \(node.httpsText)."
            throw CommandFailure(status: .usage, message: message)
        }
        return node.text
    }

    package func configuration(timeout: Duration) throws -> TandemClient.Configuration {
        var configuration = TandemClient.Configuration()
        configuration.timeout = timeout
        configuration.authoritiesFile = ca
        configuration.tlsSource = try trust().map { TLSSourceReference($0) }
        // Read the files now, so that an invalid one is reported as a permanent failure.
        if let token {
            configuration.token = TokenText.trimmed(token)
        } else if let tokenFile {
            let contents = try TokenText.read(tokenFile)
            configuration.token = contents.token
            if contents.isRereadable {
                configuration.tokenProvider = TokenProvider { try TokenText.read(tokenFile).token }
            }
        } else if let secret {
            configuration.token = try Self.adminToken(secret)
            configuration.tokenProvider = TokenProvider { try Self.adminToken(secret) }
        }
        return configuration
    }

    private func trust() throws -> ReloadingTrust? {
        if let ca {
            if KeyFile.isUnsupported(ca) { return nil }
            return try ReloadingTrust(serverName: nil) { try KeyFile.readAuthorities(ca) }
        }
        guard let secret else { return nil }
        return try ReloadingTrust(serverName: TLSName.node) { try SecretFile(path: secret).read().authorities }
    }

    private static func adminToken(_ path: String) throws -> String {
        let now = TokenClaims.now
        let claims = TokenClaims(
            subject: "tandem-cli",
            scopes: [.admin],
            issuedAt: now,
            expiresAt: now + mintedLifetime
        )
        return try JWT.sign(claims, with: SecretFile(path: path).read())
    }
}
