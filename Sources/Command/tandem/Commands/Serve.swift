import ArgumentParser
import Glibc
import Logging
import TandemAPI
import TandemClientCommands
import TandemCommandSupport
import TandemFormat
import TandemHTTPServer
import TandemNodeAPI
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemSQS
import TandemSecurity
import TandemSharedAPI
import TandemStorage

/// `tandem serve`: runs one node until it is stopped.
struct Serve: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run one node of a cluster.",
        discussion: """
            Run a single node:
              tandem serve
            Run a primary and two backups, with the same voter list but their own --id, --listen and --data:
              export TANDEM_VOTER=a=127.0.0.1:12345,b=127.0.0.1:12346,c=127.0.0.1:12347
              tandem serve --id a --listen 127.0.0.1:12345
              tandem serve --id b --listen 127.0.0.1:12346
              tandem serve --id c --listen 127.0.0.1:12347
            With only two large disks, list c in TANDEM_WITNESS instead, and set TANDEM_MIN_COPIES. It then votes, \
            but stores no messages.

            Add a node to an existing cluster:
              unset TANDEM_VOTER TANDEM_WITNESS
              tandem serve --id d --listen 127.0.0.1:12348 --join http://127.0.0.1:12345

            Add a witness to an existing pair, whose nodes run with the same --min-copies:
              tandem serve --id x --listen 127.0.0.1:12349 --join http://127.0.0.1:12345 \\
                --witness x=http://127.0.0.1:12349 --min-copies 2

            On SIGTERM or SIGINT (Ctrl-C), the node transfers leadership if possible, finishes in-flight requests and \
            exits with status 0. A second signal, at least a second later, stops it immediately. Exit status 1: the \
            port is in use, the data directory is locked, or the disk failed; see the error message.
            """
    )

    @OptionGroup(title: "Node and cluster") var node: NodeOptions
    @OptionGroup(title: "Security") var security: SecurityOptions
    @OptionGroup(title: "Behaviour") var behaviour: BehaviourOptions
    @OptionGroup(title: "Limits") var limits: LimitOptions
    @OptionGroup(title: "Retention") var retention: RetentionOptions
    @OptionGroup(title: "Log") var log: LogOptions

    func validate() throws {
        let urls = [node.advertise].compactMap { $0 } + node.join + node.listed.map(\.url)
        try security.validate(listen: node.listen, urls: urls)
        if node.listen.isWildcard, node.advertise == nil, node.own == nil {
            throw ValidationError("A wildcard --listen address requires --advertise URL.")
        }
        // Check only if --voter is given. A restarted node may omit it, and then only the cluster knows the count.
        if !node.voter.isEmpty, let copies = behaviour.minCopies, copies > node.voter.count {
            throw ValidationError("--min-copies \(copies) exceeds the number of voters (\(node.voter.count)).")
        }
    }

    func run() async throws {
        log.install()
        let logger = Logger(label: "tandem")
        try refusePlaceholderDirectory()
        try warnOfStrayVariables(logger)
        try requireChoiceOfCopies()
        if limits.requests.maxMessage.bytes > limits.requests.contentBytesMax {
            logger.warning(
                "--max-message is capped at 16MiB, because replicating larger messages could delay heartbeats"
            )
        }
        var configuration = serverConfiguration
        let names = [node.advertise?.host, node.own?.url.host, node.listen.isWildcard ? nil : node.listen.host]
        try security.loadCredentials(
            into: &configuration.api.server,
            names: names.compactMap { $0 },
            hosts: node.web.host
        )
        let credentials = configuration.api.server.credentials
        if let mistake = node.addressMistake { logger.warning("\(credentials.showingScheme(in: mistake))") }
        configuration.replica.credentials = credentials
        configuration.adapter = SQSAdapter(
            credentials: credentials,
            storesAttributes: behaviour.sqsStoreAttributes,
            removeHandled: behaviour.sqsRemoveHandled
        )
        try await Server(configuration: configuration, providers: security.providers).run()
    }

    /// A script that leaves the placeholder in the doctor's command would start an empty cluster.
    private func refusePlaceholderDirectory() throws(CommandFailure) {
        guard node.directory == "DIR", access(node.directory, F_OK) != 0 else { return }
        throw CommandFailure(
            status: .usage,
            message: "--data DIR is a placeholder from tandem doctor: replace DIR with this node's data directory. To "
                + "create a directory with that name, use --data ./DIR."
        )
    }

    private var isNew: Bool { access("\(node.directory)/identity", F_OK) != 0 }

    /// A restart, and the replacement of a witness, don't change how many copies a cluster stores.
    private func requireChoiceOfCopies() throws(CommandFailure) {
        guard !node.witness.isEmpty, behaviour.minCopies == nil, isNew, !node.rejoin else { return }
        throw CommandFailure(status: .usage, message: "--min-copies is missing. \(WitnessCopies.choice)")
    }

    /// Warns of unknown variables. On a new node, fails if the variable for the member list seems misspelt, because the
    /// node would form its own cluster.
    private func warnOfStrayVariables(_ logger: Logger) throws(CommandFailure) {
        if isNew, let (name, meant) = UnknownVariables.ofMembers {
            throw CommandFailure(
                status: .usage,
                message: "unknown environment variable \(name): rename it to \(meant), or unset it. Without the "
                    + "member list, this node would bootstrap a separate cluster."
            )
        }
        for warning in UnknownVariables.warnings() { logger.warning("\(warning)") }
    }

    /// The configuration of the node's components, built from the flags.
    var serverConfiguration: ServerConfiguration {
        let replica = NodeConfiguration(
            id: NodeID(node.id.text),
            url: node.url,
            members: members,
            joining: joinRequest,
            settings: RaftSettings(
                heartbeatInterval: behaviour.heartbeat,
                idleHeartbeatInterval: behaviour.idleHeartbeat,
                electionTimeout: behaviour.electionTimeout,
                degradeAfter: behaviour.degradeAfter,
                formatMax: behaviour.maxFormat?.format ?? .latest
            ),
            retention: retention.policy,
            clockOffsetMax: behaviour.maxClockOffset,
            seed: .random(in: .min ... .max),
            scrubInterval: limits.scrubInterval > .zero ? limits.scrubInterval : nil,
            scrubBytesMax: limits.scrubBytesMax
        )
        let segmentBytes = limits.segmentSize.bytes
        let storage = StorageSettings(
            segmentBytes: segmentBytes,
            firstSegmentBytes: min(segmentBytes, 4 << 20),
            lowWaterBytes: min(segmentBytes / 4, 1 << 20),
            reserveBytes: limits.reserve.bytes
        )
        return ServerConfiguration(
            directory: node.directory,
            storage: storage,
            replica: replica,
            api: apiConfiguration
        )
    }

    private var joinRequest: JoinRequest? {
        guard !node.join.isEmpty else { return nil }
        return JoinRequest(urls: node.joinURLs, kind: node.requestedKind, replacesSameName: node.rejoin)
    }

    private var members: [ListedMember] {
        if !node.join.isEmpty { return [] }
        guard !node.listed.isEmpty else {
            return [ListedMember(id: NodeID(node.id.text), kind: .voter, url: node.url)]
        }
        func list(_ members: [MemberArgument], as kind: Membership.Member.Kind) -> [ListedMember] {
            members.map { ListedMember(id: NodeID($0.name.text), kind: kind, url: $0.url.memberURL) }
        }
        return list(node.voter, as: .voter) + list(node.witness, as: .witness)
    }

    /// This node's host in the member list. Peers forward requests to it, and it may differ from the advertised one.
    private var ownListedHost: String? { node.own.flatMap { HostPolicy.authority(ofURL: $0.url.text) } }

    private var apiConfiguration: APIConfiguration {
        var api = APIConfiguration(
            server: HTTPServerConfiguration(host: node.listen.host, port: node.listen.port),
            advertisedURL: node.url,
            hosts: node.web.host + [ownListedHost].compactMap { $0 },
            corsOrigins: node.web.corsOrigin,
            version: TandemVersion.text,
            notPrimaryMode: behaviour.notPrimary,
            hold: behaviour.hold,
            requestTimeout: behaviour.requestTimeout,
            copiesMin: behaviour.minCopies ?? 1,
            batchMax: limits.maxBatch
        )
        // A node that lists a witness already has one, and must be able to replace it.
        api.acceptsWitness = behaviour.minCopies != nil || !node.witness.isEmpty
        limits.requests.apply(to: &api)
        security.applyLimits(to: &api.server)
        node.push.apply(to: &api)
        return api
    }
}
