import ArgumentParser
import TandemAPI
import TandemClientCommands
import TandemCommandSupport
import TandemRaft

/// A node's name, its addresses, and its cluster.
struct NodeOptions: ParsableArguments {
    @Option("This node's name in its cluster.", default: NodeName.first.text)
    var id = NodeName.first

    @Option(
        """
        Listen address for clients and peers. The host is an IP address or localhost, which means 127.0.0.1 and ::1. \
        A non-loopback address requires --secret or --insecure.
        """,
        default: SocketAddress.usual.text
    )
    var listen = SocketAddress.usual

    @Option(
        help: ArgumentHelp(
            """
            URL that peers and clients use to reach this node. (default: its --voter or --witness URL, otherwise \
            --listen)
            """,
            valueName: "url"
        ),
        transform: BaseURL.init(parsingReachable:)
    )
    var advertise: BaseURL?

    @Option("Data directory, created if missing. Each node needs its own. (default: ./tandem-ID)", valueName: "dir")
    var data: String?

    @Option(
        """
        An initial voter. Repeat for every voter, including this node, and use the same list on all nodes. The \
        first usually becomes the initial primary. After bootstrap, the list is only used to locate members whose \
        address changed. (default: a single-node cluster)
        """
    )
    var voter: [MemberArgument] = []

    @Option(
        """
        The witness of a two-voter cluster. It votes but stores no messages, which enables automatic failover. Use \
        the same value on all three nodes. After bootstrap, it is only used to locate a witness whose address \
        changed. With --join, specify this node to add it as the witness, and keep both options on restarts.
        """
    )
    var witness: [MemberArgument] = []

    @Option(
        """
        Join the cluster of the node at this URL. Repeat it to try several members in turn. This node starts as a \
        learner and becomes a voter once it has caught up. Afterwards, change its role with tandem member.
        """
    )
    var join: [BaseURL] = []

    @Flag(help: "With --join: remain a learner, which stores messages but does not vote.")
    var learner = false

    @Flag(
        help: """
            With --join: replace a member that lost its data, starting from an empty data directory. Removes the \
            existing member with this name first.
            """
    )
    var rejoin = false

    @OptionGroup var web: WebOptions

    @OptionGroup var push: PushOptions

    /// The data directory.
    var directory: String { data ?? "tandem-\(id.text)" }

    /// All listed members, in the order that all nodes must share.
    var listed: [MemberArgument] { voter + witness }

    /// This node's entry in `listed`; nil if no members are listed.
    var own: MemberArgument? { listed.first { $0.name == id } }

    /// The kind that this node asks for with --join.
    var requestedKind: Membership.Member.Kind { witness.isEmpty ? (learner ? .learner : .voter) : .witness }

    /// The --join URLs without this node's own, so that all nodes can share one list.
    var joinURLs: [String] { join.map(\.memberURL).filter { $0 != url && $0 != listen.url } }

    /// The URL advertised to peers and clients.
    var url: String { advertise?.memberURL ?? own?.url.memberURL ?? listen.url }

    /// A warning if peers probably can't reach this node. It is no error, because a proxy may forward their requests.
    var addressMistake: String? { loopbackMistake ?? portMistake }

    private var loopbackMistake: String? {
        let hasRemoteMembers = (listed.map(\.url) + join).contains { !$0.isLoopback }
        guard listen.isLoopback, hasRemoteMembers else { return nil }
        return "this node listens only on \(listen.text), so peers on other machines can't reach it: set --listen "
            + "(TANDEM_LISTEN) to this machine's address"
    }

    /// Set if this node advertises its listen address with a different port.
    private var portMistake: String? {
        func addresses(of host: String) -> Set<String> { host == "localhost" ? ["127.0.0.1", "::1"] : [host] }
        guard advertise == nil, let own, own.url.port != listen.port else { return nil }
        let isSameHost = !addresses(of: own.url.host).isDisjoint(with: addresses(of: listen.host))
        guard isSameHost else { return nil }
        return
            "this node listens at \(listen.url) but advertises \(own.url.memberURL): correct --listen, or its URL in "
            + "--voter or --witness"
    }

    func validate() throws {
        if rejoin, join.isEmpty { throw ValidationError("--rejoin requires --join.") }
        if learner, join.isEmpty { throw ValidationError("--learner requires --join.") }
        if !join.isEmpty { return try validateJoining() }
        if !witness.isEmpty && voter.count != 2 {
            throw ValidationError(
                "--witness requires exactly two voters, but --voter lists \(voter.count)."
            )
        }
        if witness.count > 1 { throw ValidationError("--witness can be specified only once.") }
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
        let remedy = "To join, omit --voter, and omit --witness unless this node is the witness."
        guard voter.isEmpty else {
            throw ValidationError("Use either --join for an existing cluster or --voter for a new one. \(remedy)")
        }
        guard !joinURLs.isEmpty else {
            throw ValidationError("--join points to this node. Use the URL of another member.")
        }
        guard witness.allSatisfy({ $0.name == id }), witness.count <= 1 else {
            throw ValidationError("With --join, --witness can list only this node: \(id.text)=URL. \(remedy)")
        }
        if learner, !witness.isEmpty {
            throw ValidationError("--learner can't be combined with --witness.")
        }
    }

    private func requireEachOnce() throws {
        var seen: Set<String> = []
        for (flag, member) in voter.map({ ("--voter", $0) }) + witness.map({ ("--witness", $0) }) {
            guard seen.insert(member.name.text).inserted, seen.insert(member.url.memberURL).inserted else {
                throw ValidationError(
                    "\(flag) \(member.text): each name and URL must be listed only once."
                )
            }
        }
    }
}
