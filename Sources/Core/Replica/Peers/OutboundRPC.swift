package import TandemBroker
package import TandemFormat
package import TandemRaft
package import TandemStorage

/// An RPC to a peer, with its metadata.
package struct OutboundRPC: Sendable {
    /// Unique within this process.
    package let number: UInt64
    package let receiver: MemberIdentity
    package let request: RPCRequest
    /// This node's epoch when it produced the request.
    package let epoch: Epoch
    package let hlc: HybridTimestamp
    /// The destination address.
    package internal(set) var url = ""
    /// This node's clock measurements; only in heartbeats and votes.
    package internal(set) var clock: PeerClock.RequestMetadata?
    /// Addresses that members reported, if they differ from the membership. Only a removed node sends them.
    package internal(set) var addresses: [String: String]?
    /// The receiver's latest boot that this node has recorded.
    package internal(set) var known: KnownBoot?
    /// Whether the receiver has recorded this node's latest boot.
    package internal(set) var knowsBoot = false
    package internal(set) var isForWitness = false
}

/// Reports that an outbound RPC has finished, with a reply or a failure.
package struct RPCCompletion: Sendable {
    package enum Outcome: Sendable {
        case answered(InboundReply)
        /// The peer ignored the request, because it is in this epoch.
        case otherEpoch(Epoch, from: MemberIdentity)
        /// The peer ignored the request, because this node was removed.
        case removed(by: MemberIdentity)
        /// The peer ignored the request, because it has recorded a boot of this node that this data directory lacks.
        case outdated(KnownBoot, by: MemberIdentity)
        /// The peer ignored the request, because another process is active as this node.
        case duplicateProcess(by: MemberIdentity)
        /// The request may or may not have arrived, or a different node responded.
        case undelivered(reason: String)
        /// The peer responded that it is not ready yet.
        case notReady(reason: String)
        /// The connection was refused.
        case refused(reason: String)
    }

    /// The number of the request.
    package var number: UInt64
    package var peer: NodeID
    package var lane: RPCRequest.Lane
    /// The request's destination address.
    package var url: String
    /// Whether the peer has recorded this node's latest boot.
    package var knowsBoot: Bool
    package var outcome: Outcome

    /// Whether the intended peer replied.
    var isAnswered: Bool {
        switch outcome {
        case .answered, .otherEpoch, .removed, .outdated, .duplicateProcess: true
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
    /// The peer's boot history.
    package var boots: BootHistory
    package var hlc: HybridTimestamp
    package var diskFull: Bool
    /// How many more bytes of entries the peer has disk space for.
    package var roomBytes: Int
    /// See `ReplicaContext.missedErasure`.
    package var missedErasure: UInt64?
    package var isDiskSlow: Bool
    /// The addresses that other members reported to the peer.
    package var addresses: [String: String]
    /// The latest format that the peer reads.
    package var reads: Format
    /// The send and receive times of the request and the reply, on both clocks.
    package var exchange: ClockExchange?
    /// Whether its request was still in flight. If not, the reply may be of any age.
    var wasAwaited = true

    package init(
        reply: RPCReply,
        from: MemberIdentity,
        epoch: Epoch,
        boots: BootHistory,
        hlc: HybridTimestamp,
        diskFull: Bool,
        roomBytes: Int,
        missedErasure: UInt64? = nil,
        isDiskSlow: Bool = false,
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
        self.missedErasure = missedErasure
        self.isDiskSlow = isDiskSlow
        self.addresses = addresses
        self.reads = reads
        self.exchange = exchange
    }
}
