import TandemRaft

/// Updates the membership when members change their address or are upgraded.
final class MembershipMonitor: ReplicaComponent {
    let context: ReplicaContext
    private let peers: RPCSender
    private let requests: RequestCoordinator
    private var nextCheck = Instant.zero
    private var nextOwnAddressCheck = Instant.zero
    private static let ownAddressPause = Duration.seconds(2)

    init(_ requests: RequestCoordinator) {
        context = requests.context
        peers = requests.peers
        self.requests = requests
    }

    /// Returns whether it proposed a membership change.
    func check() -> Bool {
        guard node.role == .leader, !requests.isLeaving, now >= nextCheck, node.isLeaderReady else { return false }
        nextCheck = now + settings.tuning.memberCheck
        guard node.status.membershipIndex <= node.commit else { return false }
        let change = MembershipChange.following(node.membership) { peers.channels[$0.id]?.route.newAddress }
        if case .move(let member, let url) = change { return move(member, to: url) }
        let raise = MembershipChange.raisingFormat(of: node.membership, floor: settings.raft.formatMin) {
            $0 == context.identity.id ? settings.raft.offeredFormat : peers.formats[$0]
        }
        if let raise {
            shell.log(.notice, "upgrading the data format", [:])
            requests.changeMembership(raise) { _ in }
            return true
        }
        probeOwnAddress()
        return false
    }

    private func move(_ member: NodeID, to url: String) -> Bool {
        shell.log(.notice, "member address changed", ["member": "\(member)", "url": "\(url)"])
        // A rejected change is retried at the next check.
        requests.changeMembership(.move(member, url: url)) { _ in }
        return true
    }

    /// This node's address in the membership, if it differs from the configured one.
    private var ownListedAddress: String? {
        guard let listed = node.membership[context.identity.id]?.url, listed != settings.url else { return nil }
        return listed
    }

    /// Probes this node's listed address for another process. Both addresses may also lead to this one.
    private func probeOwnAddress() {
        guard let listed = ownListedAddress, now >= nextOwnAddressCheck, mayMoveToOwnAddress else { return }
        nextOwnAddressCheck = now + Self.ownAddressPause
        shell.ask(whoIsAt: listed)
    }

    /// Whether members on other machines can reach this node's new address. A loopback address fails this check, and
    /// usually means that a flag is missing.
    private var mayMoveToOwnAddress: Bool {
        !settings.url.isLoopbackURL || node.membership.members.allSatisfy { $0.url.isLoopbackURL }
            || node.membership.members.count == 1
    }

    /// Returns whether it proposed a membership change.
    func receive(_ answer: AddressProbeResult, at listed: String) -> Bool {
        switch answer {
        case .thisNode: break
        case .anotherProcess:
            context.fail(AddressProbeResult.runsElsewhere(context.identity.id.rawValue, at: listed))
        case .nobody:
            if node.role == .leader, listed == ownListedAddress { return move(context.identity.id, to: settings.url) }
        }
        return false
    }

    /// On a removed node, forwards members' new addresses to the voters.
    ///
    /// A member that moved while it was offline may know only the removed node. The primary learns new addresses from
    /// replies, but sends no requests to a removed node, so that node must forward them.
    func forwardAddresses() {
        guard now >= nextCheck, peers.namedAddresses != nil, context.hasLeft else { return }
        nextCheck = now + settings.tuning.memberCheck
        for voter in node.membership.voters {
            peers.send(.requestVote(.asMember(lastEntry: .zero)), to: voter.id, in: node.epoch)
        }
    }
}

extension String {
    /// Whether this URL is reachable only from this machine.
    var isLoopbackURL: Bool {
        let authority = drop { $0 != "/" }.drop { $0 == "/" }
        let host = authority.prefix { $0 != ":" && $0 != "/" }
        let isAddress = host.allSatisfy { $0 == "." || "0"..."9" ~= $0 }
        return host == "localhost" || isAddress && host.hasPrefix("127.") || authority.hasPrefix("[::1]")
    }
}
