import ArgumentParser
import TandemCommandSupport
import TandemJetStream

/// Where the messages are stored.
struct NATSOptions: ParsableArguments {
    @Option(
        """
        A NATS server, as nats://HOST:PORT or tls://HOST:PORT; repeatable. The URL may contain USER:PASSWORD@ or \
        TOKEN@. Other users can see a command line, so pass such a URL in TANDEM_NATS.
        """,
        valueName: "url"
    )
    var nats: [String] = []

    @Option(
        help: ArgumentHelp(
            """
            The number of streams, from 1 to \(JetStreamLog.partitionsMax). It must be the same on all gateways, and \
            can't be changed later.
            """,
            valueName: "count"
        )
    )
    var partitions: Int

    // NATS tells the size only to its system account, and a full server stops leases too.
    @Option(
        help: ArgumentHelp(
            """
            The max_file_store of the smallest NATS server, such as 100GiB. Each partition gets an equal share of its \
            servers, and refuses senders before it exceeds that. Use the same size on all gateways.
            """,
            valueName: "size"
        ),
        transform: ByteCount.init(parsing:)
    )
    var serverSize: ByteCount

    @Option(
        """
        Create the streams so that all IDs are greater than this. Before tandem migrate, set it above the cluster's \
        IDs, so that a reader with one of them gets a gap instead of skipping messages.
        """,
        valueName: "id"
    )
    var idsAbove: UInt64?

    @Flag(
        help: "Enable batches, deliver and the removal of expired messages in existing streams. It can't be undone."
    )
    var upgradeStreams = false

    @Option("A NATS credentials file, with a user's JWT and NKey seed.", valueName: "file")
    var natsCreds: String?

    @Option(
        "The PEM certificates of the authorities that signed the NATS servers'. Enables TLS.",
        valueName: "file"
    )
    var natsCa: String?

    @Option("A PEM client certificate for NATS. Enables TLS.", valueName: "file")
    var natsCert: String?

    @Option("The PEM private key for --nats-cert.", valueName: "file")
    var natsKey: String?

    /// It leaves half of the integers that JavaScript can represent.
    private static let idsAboveMax: UInt64 = 1 << 52

    var settings: NATSSettings {
        var settings = NATSSettings(urls: nats, serverBytes: serverSize.bytes)
        (settings.credentialsFile, settings.authoritiesFile) = (natsCreds, natsCa)
        if let natsCert, let natsKey { settings.clientCertificate = (natsCert, natsKey) }
        return settings
    }

    mutating func validate() throws {
        // Like the NATS tools, accept a list in one argument, and addresses without a scheme.
        let words = nats.joined(separator: ",").split { $0 == "," || $0.isWhitespace }
        nats = words.map { $0.firstRange(of: "://") == nil ? "nats://\($0)" : String($0) }
        if nats.isEmpty { throw ValidationError("Specify a NATS server, such as --nats nats://127.0.0.1:4222.") }
        // The message does not quote the URL, which may contain a password.
        let url = /(?:nats|tls):\/\/(?:.+@)?(?:[\w.-]+|\[[0-9a-fA-F:.]+\])(?::(\d+))?\/?/
        guard nats.allSatisfy({ $0.wholeMatch(of: url).flatMap { UInt16($0.1 ?? "4222") } != nil }) else {
            throw ValidationError("Each --nats must be nats://HOST:PORT or tls://HOST:PORT.")
        }
        nats = nats.map { $0.hasSuffix("/") ? String($0.dropLast()) : $0 }
        guard (1...JetStreamLog.partitionsMax).contains(partitions) else {
            throw ValidationError("--partitions must be from 1 to \(JetStreamLog.partitionsMax).")
        }
        if serverSize.bytes < 1 << 20 {
            throw ValidationError("--server-size must be at least 1MiB. Add a unit, as in 100GiB.")
        }
        if let idsAbove, !(1...Self.idsAboveMax).contains(idsAbove) {
            throw ValidationError("--ids-above must be from 1 to \(Self.idsAboveMax).")
        }
        if (natsCert == nil) != (natsKey == nil) {
            throw ValidationError("--nats-cert and --nats-key require each other.")
        }
    }
}
