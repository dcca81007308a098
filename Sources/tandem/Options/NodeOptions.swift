import ArgumentParser
import Raft

/// A node's name, its addresses, and its cluster.
struct NodeOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp("This node's name in its cluster.", valueName: "name", default: NodeName.first.text),
        transform: NodeName.init(parsing:)
    )
    var id = NodeName.first

    @Option(
        help: ArgumentHelp(
            """
            Where to listen for clients and peers; localhost is 127.0.0.1 and ::1. Anything but a loopback address \
            needs --insecure.
            """,
            valueName: "host:port",
            default: Self.usualAddress.text
        ),
        transform: SocketAddress.init(parsing:)
    )
    var listen = Self.usualAddress

    @Option(
        help: ArgumentHelp(
            """
            The URL by which peers and clients reach this node. (default: its own --voter or --witness URL, else \
            --listen)
            """,
            valueName: "url"
        ),
        transform: BaseURL.init(parsingReachable:)
    )
    var advertise: BaseURL?

    @Option(
        help: ArgumentHelp(
            """
            The directory for this node's log and state; made if missing. One node a directory. \
            (default: ./tandem-ID)
            """,
            valueName: "dir"
        )
    )
    var data: String?

    @Option(
        help: ArgumentHelp(
            """
            One voter of the cluster; repeat for each, this node included, the same on all nodes. The first one \
            listed becomes the first primary. On later starts the cluster knows its members, and these URLs only help \
            to find one that has moved. (default: a cluster of this node alone)
            """,
            valueName: "id=url"
        ),
        transform: MemberArgument.init(parsing:)
    )
    var voter: [MemberArgument] = []

    @Option(
        help: ArgumentHelp(
            """
            The witness of a pair, the same on all nodes, the witness included: it votes and holds no messages, so \
            that either voter takes over by itself when the other is lost. At most one, with exactly two voters. \
            On later starts this only helps to find one that has moved. With --join: this node itself, which is to be \
            the witness of a pair that has none; keep both flags on later starts.
            """,
            valueName: "id=url"
        ),
        transform: MemberArgument.init(parsing:)
    )
    var witness: [MemberArgument] = []

    @Option(
        help: ArgumentHelp(
            """
            Become a member of the cluster that this node belongs to, instead of forming one: as a learner first, \
            and as a voter once it has caught up. Once it is what it is to be, only tandem member changes that.
            """,
            valueName: "url"
        ),
        transform: BaseURL.init(parsing:)
    )
    var join: BaseURL?

    @Flag(help: "With --join: stay a learner, which holds messages and does not vote.")
    var learner = false

    @Flag(
        help: """
            With --join: this node has lost its data directory, or what is in it, and starts with an empty one. The \
            member that had its name is removed from the cluster first.
            """
    )
    var rejoin = false

    @Option(
        help: ArgumentHelp(
            "Another host name by which clients may address this node; repeatable. Requests for other hosts get 421.",
            valueName: "name"
        ),
        transform: Authority.hostName(parsing:)
    )
    var host: [String] = []

    @Option(
        help: ArgumentHelp(
            """
            Web pages of this origin may use this node, such as https://app.example.com; repeatable. * allows every \
            page. (default: only pages that come from the node itself)
            """,
            valueName: "url"
        ),
        transform: WebOrigin.text(parsing:)
    )
    var corsOrigin: [String] = []

    @Flag(help: "Listen beyond this machine without encryption and without authentication.")
    var insecure = false

    private static let usualAddress = SocketAddress(host: "localhost", port: 12345)

    /// The data directory.
    var directory: String { data ?? "tandem-\(id.text)" }

    /// All listed members, in the order that all nodes must share.
    var listed: [MemberArgument] { voter + witness }

    /// This node in that list; nil if no members are listed.
    var own: MemberArgument? { listed.first { $0.name == id } }

    /// The kind that this node asks for with --join.
    var requestedKind: Membership.Member.Kind { witness.isEmpty ? (learner ? .learner : .voter) : .witness }

    /// The URL that peers and clients are told.
    var url: String { advertise?.text ?? own?.url.text ?? listen.url }

    /// What is wrong if this node tells others a port of this address on which it does not listen.
    var addressMistake: String? {
        func host(of url: String) -> Substring { url[..<(url.lastIndex(of: ":") ?? url.endIndex)] }
        guard advertise == nil, let own, own.url.text != listen.url, host(of: own.url.text) == host(of: listen.url)
        else { return nil }
        return "this node listens at \(listen.url) and tells the others \(own.url.text): correct --listen, or its URL "
            + "in --voter or --witness"
    }

    func validate() throws {
        if !listen.isLoopback && !insecure {
            throw ValidationError(
                """
                --listen \(listen.text) can be reached from other machines, and this node would \
                serve everyone there without encryption and without authentication. Listen on 127.0.0.1, or add \
                --insecure if that network is trusted.
                """
            )
        }
        try validateMembers()
        if listen.isWildcard && advertise == nil && listed.isEmpty {
            throw ValidationError(
                "Listening on every address, this node needs --advertise URL to tell peers and clients."
            )
        }
    }

    private func validateMembers() throws {
        if rejoin, join == nil { throw ValidationError("--rejoin goes with --join.") }
        if learner, join == nil { throw ValidationError("--learner goes with --join.") }
        if join != nil { return try validateJoining() }
        if !witness.isEmpty && voter.count != 2 {
            throw ValidationError(
                "--witness is for exactly two voters, and \(voter.count) are listed: list both with --voter."
            )
        }
        if witness.count > 1 { throw ValidationError("--witness: a cluster has at most one witness.") }
        if !listed.isEmpty && own == nil {
            throw ValidationError(
                """
                --voter must list this node too: add --voter \(id.text)=\(listen.url) (or --witness, if this node is \
                the witness), or choose another --id.
                """
            )
        }
        try requireEachOnce()
    }

    private func validateJoining() throws {
        guard voter.isEmpty else {
            throw ValidationError("--join is for a cluster that exists, --voter is for a new one.")
        }
        guard let join, join.text != url, join.text != listen.url else {
            throw ValidationError("--join names this node itself: give it the URL of another member.")
        }
        guard witness.allSatisfy({ $0.name == id }), witness.count <= 1 else {
            throw ValidationError("With --join, --witness can list only this node: \(id.text)=URL.")
        }
        if learner, !witness.isEmpty {
            throw ValidationError("--learner and --witness: a node is one or the other.")
        }
        if listen.isWildcard, advertise == nil, own == nil {
            throw ValidationError("Listening on every address, this node needs --advertise URL to tell its cluster.")
        }
    }

    private func requireEachOnce() throws {
        var seen: Set<String> = []
        for (flag, member) in voter.map({ ("--voter", $0) }) + witness.map({ ("--witness", $0) }) {
            guard seen.insert(member.name.text).inserted, seen.insert(member.url.text).inserted else {
                throw ValidationError(
                    "\(flag) \(member.text): name and URL must be listed only once."
                )
            }
        }
    }
}
