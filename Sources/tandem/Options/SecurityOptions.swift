import ArgumentParser
import HTTPServer
import Security

/// How a node encrypts its connections, and whom it trusts.
struct SecurityOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The cluster's secret file, from tandem secret new. Enables TLS and tokens. Reloaded when it changes.",
            valueName: "file"
        )
    )
    var secret: String?

    @Flag(
        help: """
            Allow a non-loopback listen address without encryption or authentication. With --secret: also accept \
            plain HTTP and requests without a token, while you secure a running cluster.
            """
    )
    var insecure = false

    @Option(
        help: ArgumentHelp(
            """
            Your own PEM certificate chain, for clients that connect to one of its names. Reloaded when it changes. \
            (default: a certificate issued from the secret)
            """,
            valueName: "file"
        )
    )
    var tlsCert: String?

    @Option(help: ArgumentHelp("The PEM private key for --tls-cert.", valueName: "file"))
    var tlsKey: String?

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
    var proxy: [IPNetwork] = []

    @Option(
        help: ArgumentHelp(
            """
            Maximum open connections from one IPv4 address or IPv6 /64. Proxies and peers are exempt. The default is \
            capped at a quarter of the node's connection limit. (default: \
            \(Self.defaultConnectionsPerAddress) with --secret, otherwise unlimited)
            """,
            valueName: "count"
        )
    )
    var connectionsPerAddress: Int?

    private static let defaultConnectionsPerAddress = 2000

    var connectionsPerAddressMax: Int? {
        connectionsPerAddress ?? (secret == nil ? nil : Self.defaultConnectionsPerAddress)
    }

    func validate(for node: NodeOptions) throws {
        if (tlsCert == nil) != (tlsKey == nil) { throw ValidationError("--tls-cert and --tls-key require each other.") }
        if let connectionsPerAddress, connectionsPerAddress < 1 {
            throw ValidationError("--connections-per-address must be at least 1.")
        }
        guard secret == nil else { return }
        let remedy = "Create a secret with 'tandem secret new FILE' and add --secret FILE"
        if tlsCert != nil || !proxy.isEmpty {
            throw ValidationError("\(tlsCert == nil ? "--proxy" : "--tls-cert") requires a secret. \(remedy).")
        }
        if let url = ([node.advertise, node.join].compactMap { $0 } + node.listed.map(\.url)).first(where: \.isHTTPS) {
            throw ValidationError("\(url.text) requires TLS. \(remedy), or use \(url.memberURL).")
        }
        guard node.listen.isLoopback || insecure else {
            throw ValidationError(
                """
                --listen \(node.listen.text) would expose this node to other machines without encryption or \
                authentication. \(remedy), or add --insecure if the network is trusted.
                """
            )
        }
    }

    func loadCredentials(for node: NodeOptions) throws -> Credentials {
        guard let secret else { return .off }
        let aliases = try node.host.filter { $0 != "*" }.map { try Authority(parsing: $0).host }
        let own = [node.advertise?.host, node.own?.url.host, node.listen.isWildcard ? nil : node.listen.host]
        return try Credentials(
            secretFile: SecretFile(path: secret),
            certificateFiles: tlsCert.flatMap { chain in tlsKey.map { CertificateFiles(certificate: chain, key: $0) } },
            names: own.compactMap { $0 } + aliases,
            allowsInsecure: insecure
        )
    }
}
