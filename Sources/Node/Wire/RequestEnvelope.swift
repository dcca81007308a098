package import Messaging
package import Raft
package import Replica

/// The wire format of an RPC request: its body, sender, receiver and cluster.
package struct RequestEnvelope<Body: WirePlaceholder>: WireObject {
    package var cluster: ClusterID
    package var from: MemberIdentity
    /// The intended receiver. A node that lost its disk and answers under the same name is another one.
    package var to: MemberIdentity
    package var epoch: EpochMetadata?
    /// How often the sender was started.
    package var boot: UInt64 = 0
    /// How often the receiver was started, as far as the sender knows.
    package var knownBoot: UInt64 = 0
    package var boots: BootMetadata?
    /// The sender's hybrid logical clock: at least that of everything it has stamped.
    package var hlc: HybridTimestamp
    /// Only in heartbeats and votes.
    package var clock: PeerClock?
    /// The sender's address; only in heartbeats and votes.
    package var url: String?
    /// The addresses that members named, if they differ from the listed ones; only from a removed node.
    package var addresses: [String: String]?
    package var body: Body
}

/// The sender and receiver of an RPC, decoded without its body.
struct EnvelopeHeader: WireObject {
    var cluster: ClusterID
    var from: MemberIdentity
    var to: MemberIdentity
}

/// The wire format of an RPC reply: its body and the sender's metadata.
package struct ReplyEnvelope<Body: WireValue>: WireObject {
    package var from: MemberIdentity
    package var epoch: EpochMetadata?
    /// How often the sender was started.
    package var boot: UInt64 = 0
    /// How often the receiver was started, as far as the sender has recorded.
    package var knownBoot: UInt64?
    package var boots: BootMetadata?
    package var hlc: HybridTimestamp
    /// Whether the sender's disk has no space for client writes.
    package var diskFull: Bool
    /// How many bytes of entries may be on their way to the sender; absent from releases that don't say.
    package var roomBytes: Int?
    /// True if writes outpace the sender's message index; otherwise absent.
    package var indexLags: Bool?
    /// Only if the request had `clock`.
    package var clock: PeerClock.ReplyMetadata?
    /// The addresses that members named, if they differ from the listed ones. A primary that those members don't know
    /// yet can't hear it from them.
    package var addresses: [String: String]?
    /// The latest `Format` that the sender reads; absent from releases that read only the first.
    package var reads: UInt8?
    /// Whether the request is ignored because its sender was removed.
    package var removed: Bool?
    /// Whether the request is ignored because another process of its sender was heard only a moment ago.
    package var besideAnother: Bool?
    /// The content; absent if the request is ignored: for one of these reasons, because its sender is in another epoch,
    /// or because `knownBoot` is a start on another directory than the sender's.
    package var body: Body?
}

extension RequestEnvelope {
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

extension EnvelopeHeader {
    static var empty: Self { Self(cluster: .empty, from: .empty, to: .empty) }

    mutating func code(_ field: inout some WireCoder) {
        field("cluster", &cluster)
        field("from", &from)
        field("to", &to)
    }
}

extension ReplyEnvelope {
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
        field("clock", &clock)
        field("addresses", &addresses)
        field("reads", &reads)
        field("removed", &removed)
        field("besideAnother", &besideAnother)
        field("body", &body)
    }
}
