package import Messaging
package import Raft
package import Storage

/// An RPC from a peer. It gets exactly one response.
package struct InboundRPC: Sendable {
    package var request: RPCRequest
    package var from: MemberIdentity
    /// The starts of the sender, and this node's latest start that the sender has recorded.
    package var boots: BootHistory
    package var recordedBoot: KnownBoot?
    package var epoch: Epoch
    package var hlc: HybridTimestamp
    /// What the sender knows about clocks; only in heartbeats and votes.
    package var clock: PeerClock.RequestMetadata?
    /// The sender's address; only in heartbeats and votes.
    package var url: String?
    /// The addresses that members named, if they differ from the listed ones; only from a removed node.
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
}

/// What this node does with an inbound RPC: reply to it or reject it.
package enum RPCDisposition: Sendable {
    case answer(OutboundReply)
    /// This process is not in the sender's cluster, or the sender is not in this one's.
    case foreign(String)
    /// This node can't answer now.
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
        /// The request is ignored, because another process of its sender was heard only a moment ago.
        case besideAnother(reason: String)
        /// The request is ignored, because its sender runs on an older directory than before.
        case outdated(reason: String)
    }

    package var content: Content
    package var epoch: Epoch
    package var hlc: HybridTimestamp
    /// The sender's latest start that this node has recorded.
    package var known: KnownBoot?
    /// Whether the sender has recorded this node's latest start.
    package var knowsBoot: Bool
    package var diskFull: Bool
    /// How many bytes of entries may be on their way to this node.
    package var roomBytes: Int
    /// The addresses that members named, if they differ from the listed ones; only in answers to heartbeats and votes.
    package var addresses: [String: String]?
}
