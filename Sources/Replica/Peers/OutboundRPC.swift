package import Messaging
package import Raft
package import Storage

/// An RPC to a peer, with its metadata.
package struct OutboundRPC: Sendable {
    /// Unique within this process.
    package let number: UInt64
    package let receiver: MemberIdentity
    package let request: RPCRequest
    /// This node's epoch when it asked for this.
    package let epoch: Epoch
    package let hlc: HybridTimestamp
    /// The address it is sent to.
    package internal(set) var url = ""
    /// What this node knows about clocks; only in heartbeats and votes.
    package internal(set) var clock: PeerClock.RequestMetadata?
    /// The addresses that members named, if they differ from the listed ones; only from a removed node.
    package internal(set) var addresses: [String: String]?
    /// The receiver's latest start that this node has recorded.
    package internal(set) var known: KnownBoot?
    /// Whether the receiver has recorded this node's latest start.
    package internal(set) var knowsBoot = false
    /// Whether the receiver reads entries that follow the JSON as they are.
    package internal(set) var takesBytes = false
}

/// Reports that an outbound RPC has finished, with a reply or a failure.
package struct RPCCompletion: Sendable {
    package enum Outcome: Sendable {
        case answered(InboundReply)
        /// The peer ignored the request, because it is in this epoch.
        case otherEpoch(Epoch, from: MemberIdentity)
        /// The peer ignored the request, because this node was removed.
        case removed(by: MemberIdentity)
        /// The peer ignored the request, because it has recorded a start of this node that this node does not know.
        case outdated(KnownBoot, by: MemberIdentity)
        /// The peer ignored the request, because it hears another process of this node.
        case besideAnother(by: MemberIdentity)
        /// The request may or may not have arrived, or somebody else answered.
        case undelivered(reason: String)
        /// The peer answered that it can't take part yet.
        case notReady(reason: String)
        /// Nobody listens there.
        case refused(reason: String)
    }

    /// The number of the request.
    package var number: UInt64
    package var peer: NodeID
    package var lane: RPCRequest.Lane
    /// The address it was sent to.
    package var url: String
    /// Whether the peer has recorded this node's latest start.
    package var knowsBoot: Bool
    package var outcome: Outcome

    /// Whether the peer itself answered.
    var isAnswered: Bool {
        switch outcome {
        case .answered, .otherEpoch, .removed, .outdated, .besideAnother: true
        case .undelivered, .notReady, .refused: false
        }
    }

    package init(of message: OutboundRPC, knowsBoot: Bool = false, _ outcome: Outcome) {
        number = message.number
        peer = message.receiver.id
        lane = message.request.lane
        url = message.url
        self.knowsBoot = knowsBoot
        self.outcome = outcome
    }
}

/// A reply received from a peer, with its metadata.
package struct InboundReply: Sendable {
    package var reply: RPCReply
    package var from: MemberIdentity
    package var epoch: Epoch
    /// The starts of the peer.
    package var boots: BootHistory
    package var hlc: HybridTimestamp
    package var diskFull: Bool
    /// How many bytes of entries may be on their way to the peer.
    package var roomBytes: Int
    /// The addresses that other members named as their own.
    package var addresses: [String: String]
    /// The latest format that the peer reads.
    package var reads: Format
    /// When the request left and the answer came, by both clocks.
    package var exchange: ClockExchange?

    package init(
        reply: RPCReply,
        from: MemberIdentity,
        epoch: Epoch,
        boots: BootHistory,
        hlc: HybridTimestamp,
        diskFull: Bool,
        roomBytes: Int,
        addresses: [String: String],
        reads: Format,
        exchange: ClockExchange?
    ) {
        self.reply = reply
        self.from = from
        self.epoch = epoch
        self.boots = boots
        self.hlc = hlc
        self.diskFull = diskFull
        self.roomBytes = roomBytes
        self.addresses = addresses
        self.reads = reads
        self.exchange = exchange
    }
}
