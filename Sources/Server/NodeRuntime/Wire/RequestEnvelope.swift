package import TandemBroker
package import TandemRaft
package import TandemReplica

/// The wire format of an RPC request: its body, sender, receiver and cluster.
package struct RequestEnvelope<Body: WirePlaceholder>: WireObject {
    package var cluster: ClusterID
    package var from: MemberIdentity
    /// The intended receiver. A node that lost its disk and reuses its name has a different identity.
    package var to: MemberIdentity
    package var epoch: EpochMetadata?
    /// The sender's boot count.
    package var boot: UInt64 = 0
    /// The receiver's boot count, as far as the sender knows.
    package var knownBoot: UInt64 = 0
    package var boots: BootMetadata?
    /// The sender's hybrid logical clock, which is at least as high as every timestamp it has assigned.
    package var hlc: HybridTimestamp
    /// Only in heartbeats and votes.
    package var clock: PeerClock?
    /// The sender's address; only in heartbeats and votes.
    package var url: String?
    /// Addresses that members advertised, if they differ from the membership. Sent only by a removed node.
    package var addresses: [String: String]?
    package var body: Body

    package static var empty: Self { Self(cluster: .empty, from: .empty, to: .empty, hlc: .zero, body: .empty) }

    package mutating func code(_ field: inout some WireCoder) {
        field("cluster", &cluster)
        field("from", &from)
        field("to", &to)
        field("epoch", &epoch)
        field("boot", &boot)
        field("knownBoot", &knownBoot)
        field("starts", &boots)
        field("hlc", &hlc)
        field("clock", &clock)
        field("url", &url)
        field("addresses", &addresses)
        field("body", &body)
    }
}

/// The sender and receiver of an RPC, decoded without its body.
struct EnvelopeHeader: WireObject {
    var cluster: ClusterID
    var from: MemberIdentity
    var to: MemberIdentity

    static var empty: Self { Self(cluster: .empty, from: .empty, to: .empty) }

    mutating func code(_ field: inout some WireCoder) {
        field("cluster", &cluster)
        field("from", &from)
        field("to", &to)
    }
}

/// The wire format of an RPC reply: its body and the sender's metadata.
package struct ReplyEnvelope<Body: WireValue>: WireObject {
    package var from: MemberIdentity
    package var epoch: EpochMetadata?
    /// The sender's boot count.
    package var boot: UInt64 = 0
    /// The receiver's boot count, as recorded by the sender.
    package var knownBoot: UInt64?
    package var boots: BootMetadata?
    package var hlc: HybridTimestamp
    /// Whether the sender's disk has no space for client writes.
    package var diskFull: Bool
    /// How many bytes of entries may be in flight to the sender.
    package var roomBytes: Int?
    /// True if writes outpace the sender's message index; otherwise absent.
    package var indexLags: Bool?
    /// The erasure that the sender asks the primary to repeat. Only JSON has this field.
    package var missedErasure: UInt64?
    /// True if the sender's disk is slow; otherwise absent. A compact reply has it in a trailer.
    package var diskSlow: Bool?
    /// Only if the request had `clock`.
    package var clock: PeerClock.ReplyMetadata?
    /// Addresses that members advertised, if they differ from the membership. A new primary needs them to reach members
    /// that don't know it yet.
    package var addresses: [String: String]?
    /// The latest `Format` that the sender can read. Without it, the sender reads only format 1.
    package var reads: UInt8?
    /// Whether the request is ignored because its sender was removed.
    package var removed: Bool?
    /// Whether the request is ignored because another process was recently active as its sender.
    package var duplicateProcess: Bool?
    /// The reply. Absent if the request is ignored: for one of the reasons above, or because its sender is in another
    /// epoch or runs on a stale copy of its data directory.
    package var body: Body?

    package static var empty: Self { Self(from: .empty, hlc: .zero, diskFull: false) }

    package mutating func code(_ field: inout some WireCoder) {
        field("from", &from)
        field("epoch", &epoch)
        field("boot", &boot)
        field("knownBoot", &knownBoot)
        field("starts", &boots)
        field("hlc", &hlc)
        field("diskFull", &diskFull)
        field("roomBytes", &roomBytes)
        field("indexLags", &indexLags)
        if !field.isCompact {
            field("missedErasure", &missedErasure)
            field("diskSlow", &diskSlow)
        }
        field("clock", &clock)
        field("addresses", &addresses)
        field("reads", &reads)
        field("removed", &removed)
        field("besideAnother", &duplicateProcess)
        field("body", &body)
    }
}
