package import TandemBroker
package import TandemRaft
package import TandemStorage

/// An RPC from a peer. It gets exactly one response.
package struct InboundRPC: Sendable {
    package var request: RPCRequest
    package var from: MemberIdentity
    /// The sender's boot history, and this node's latest boot that the sender has recorded.
    package var boots: BootHistory
    package var recordedBoot: KnownBoot?
    package var epoch: Epoch
    package var hlc: HybridTimestamp
    /// The sender's clock measurements; only in heartbeats and votes.
    package var clock: PeerClock.RequestMetadata?
    /// The sender's address; only in heartbeats and votes.
    package var url: String?
    /// Addresses that members reported, if they differ from the membership. Only a removed node sends them.
    package var addresses: [String: String]?
    package var respond: @Sendable (RPCDisposition) -> Void
    private(set) var snapshot: DecodedSnapshot?

    package init(
        request: RPCRequest,
        from: MemberIdentity,
        boots: BootHistory,
        recordedBoot: KnownBoot?,
        epoch: Epoch,
        hlc: HybridTimestamp,
        clock: PeerClock.RequestMetadata?,
        url: String?,
        addresses: [String: String]? = nil,
        respond: @escaping @Sendable (RPCDisposition) -> Void
    ) {
        self.request = request
        self.from = from
        self.boots = boots
        self.recordedBoot = recordedBoot
        self.epoch = epoch
        self.hlc = hlc
        self.clock = clock
        self.url = url
        self.addresses = addresses
        self.respond = respond
        if case .installSnapshot(let install) = request { snapshot = DecodedSnapshot(install.snapshot) }
    }

    /// A copy without the entries or the snapshot's state, which are large and which the reply does not need.
    var withoutPayload: InboundRPC {
        var copy = self
        switch request {
        case .appendEntries(var append):
            append.entries = []
            copy.request = .appendEntries(append)
        case .installSnapshot(var install):
            install.snapshot.state = []
            copy.request = .installSnapshot(install)
            copy.snapshot = nil
        case .requestVote, .heartbeat, .readIndex, .timeoutNow: break
        }
        return copy
    }
}

/// What this node does with an inbound RPC: reply to it or reject it.
package enum RPCDisposition: Sendable {
    case answer(OutboundReply)
    /// The sender and this node are not members of the same cluster.
    case foreign(String)
    /// This node can't process the RPC now.
    case unavailable(String)
}

/// A reply to send to a peer, with its metadata.
package struct OutboundReply: Sendable {
    package enum Content: Sendable {
        case reply(RPCReply)
        /// The request is ignored, because it is from another epoch.
        case otherEpoch
        /// The request is ignored, because its sender was removed.
        case removed
        /// The request is ignored, because another process was recently active as the same member.
        case duplicateProcess
        /// The request is ignored, because its sender runs on a stale copy of its data directory.
        case outdated
    }

    package var content: Content
    package var epoch: Epoch
    package var hlc: HybridTimestamp
    /// The requester's latest boot that this node has recorded.
    package var known: KnownBoot?
    /// Whether the requester has recorded this node's latest boot.
    package var knowsBoot: Bool
    package var diskFull: Bool
    /// How many more bytes of entries this node has disk space for.
    package var roomBytes: Int
    /// See `ReplicaContext.missedErasure`.
    package var missedErasure: UInt64?
    package var isDiskSlow = false
    /// Addresses that members reported, if they differ from the membership; only in replies to heartbeats and votes.
    package var addresses: [String: String]?
}
