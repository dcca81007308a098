package import ArgumentParser
import Logging
package import TandemAPI
package import TandemHTTPServer
import TandemSecurity

/// How a node encrypts its connections, and whom it trusts.
package struct SecurityOptions: ParsableArguments {
    package init() {}

    @Option(
        "The cluster's secret file, from tandem secret new. Enables TLS and tokens. Reloaded when it changes.",
        valueName: "file"
    )
    package var secret: String?

    @Flag(
        help: """
            Allow a non-loopback listen address without encryption or authentication. With --secret: also accept \
            plain HTTP and requests without a token, while you secure a running cluster.
            """
    )
    package var insecure = false

    @Option(
        """
        Your own PEM certificate chain, for clients that connect to one of its names. Reloaded when it changes. \
        (default: a certificate issued from the secret)
        """,
        valueName: "file"
    )
    package var tlsCert: String?

    @Option("The PEM private key for --tls-cert.", valueName: "file")
    package var tlsKey: String?

    @Option(
        help: ArgumentHelp(
            "Address or network of a proxy that terminates TLS and may send tokens over plain HTTP; repeatable.",
            valueName: "cidr"
        ),
        transform: { text in
            guard let network = IPNetwork(text) else {
                throw ValidationError("Expected an IP address or a network, such as 10.0.0.0/24.")
            }
            return network
        }
    )
    package var proxy: [IPNetwork] = []

    @Option(
        """
        Maximum open connections from one IPv4 address or IPv6 /64. Proxies and peers are exempt. The default is \
        capped at a quarter of the node's connection limit. (default: \
        \(Self.defaultConnectionsPerAddress) with --secret, otherwise unlimited)
        """,
        valueName: "count"
    )
    package var connectionsPerAddress: Int?

    @OptionGroup package var providers: ProviderOptions

    private static let defaultConnectionsPerAddress = 2000

    package var connectionsPerAddressMax: Int? {
        connectionsPerAddress ?? (secret == nil ? nil : Self.defaultConnectionsPerAddress)
    }

    /// - Parameter urls: the URLs of nodes on the command line.
    package func validate(listen: SocketAddress, urls: [BaseURL] = []) throws {
        if (tlsCert == nil) != (tlsKey == nil) { throw ValidationError("--tls-cert and --tls-key require each other.") }
        if let connectionsPerAddress, connectionsPerAddress < 1 {
            throw ValidationError("--connections-per-address must be at least 1.")
        }
        guard secret == nil else { return }
        let remedy = "Create a secret with 'tandem secret new FILE' and add --secret FILE"
        if tlsCert != nil || !proxy.isEmpty {
            throw ValidationError("\(tlsCert == nil ? "--proxy" : "--tls-cert") requires a secret. \(remedy).")
        }
        if !providers.issuer.isEmpty { throw ValidationError("--issuer requires a secret. \(remedy).") }
        if let url = urls.first(where: \.isHTTPS) {
            throw ValidationError("\(url.text) requires TLS. \(remedy), or use \(url.memberURL).")
        }
        if listen.isLoopback || insecure { return }
        // Don't ask for a secret first, because the listener would still refuse the name.
        guard listen.isIPAddress else {
            throw ValidationError(
                "--listen \(listen.text) has a host name. Use localhost or an IP address of this machine."
            )
        }
        throw ValidationError(
            """
            --listen \(listen.text) would expose this node to other machines without encryption or authentication. \
            \(remedy), or add --insecure if the network is trusted.
            """
        )
    }

    package func applyLimits(to server: inout HTTPServerConfiguration) {
        server.connectionsPerAddressMax = connectionsPerAddressMax
        server.scalesAddressLimit = connectionsPerAddress == nil
        server.proxies = proxy
    }

    /// - Parameters:
    ///   - names: the server's own host names and addresses.
    ///   - hosts: the values of `--host`.
    package func loadCredentials(into server: inout HTTPServerConfiguration, names: [String], hosts: [String]) throws {
        guard let secret else { return }
        let aliases = try hosts.filter { $0 != "*" }.map { try Authority(parsing: $0).host }
        server.credentials = try Credentials(
            secretFile: SecretFile(path: secret),
            certificateFiles: tlsCert.flatMap { chain in tlsKey.map { CertificateFiles(certificate: chain, key: $0) } },
            names: names + aliases,
            providers: providers.load(),
            allowsInsecure: insecure
        )
        guard insecure else { return }
        Logger(label: "tandem")
            .warning("--insecure allows requests without TLS or a token: remove it once all clients have both")
    }
}
