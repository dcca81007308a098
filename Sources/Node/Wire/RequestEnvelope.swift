package import Messaging
import Raft
package import Replica

/// The wire format of an RPC request: its body, sender, receiver and cluster.
package struct RequestEnvelope<Body: WireValue>: WireObject {
    package var cluster: String
    package var from: WireIdentity
    /// The intended receiver. A node that lost its disk and answers under the same name is another one.
    package var to: WireIdentity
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
    var cluster: String
    var from: WireIdentity
    var to: WireIdentity
}

/// The wire format of an RPC reply: its body and the sender's metadata.
package struct ReplyEnvelope<Body: WireValue>: WireObject {
    package var from: WireIdentity
    package var epoch: EpochMetadata?
    /// How often the sender was started.
    package var boot: UInt64 = 0
    /// How often the receiver was started, as far as the sender has recorded.
    package var knownBoot: UInt64?
    package var boots: BootMetadata?
    package var hlc: HybridTimestamp
    /// Whether the sender's disk has no room for client writes.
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

/// The wire format of a member's name and incarnation.
package struct WireIdentity: WireObject, Hashable {
    package var id: String
    /// 16 hexadecimal digits.
    package var incarnation: String

    init(_ identity: MemberIdentity) {
        id = identity.id.rawValue
        incarnation = identity.incarnation.rawValue.hexadecimal
    }

    var identity: MemberIdentity? {
        guard let incarnation = UInt64(incarnation, radix: 16) else { return nil }
        return MemberIdentity(id: NodeID(id), incarnation: Incarnation(incarnation))
    }
}

extension RequestEnvelope {
    package init(_ members: WireFieldReader) throws {
        cluster = try members.required("cluster")
        from = try members.required("from")
        to = try members.required("to")
        epoch = try members.optional("epoch")
        boot = try members.required("boot")
        knownBoot = try members.required("knownBoot")
        boots = try members.optional("starts")
        hlc = try members.required("hlc")
        clock = try members.optional("clock")
        url = try members.optional("url")
        addresses = try members.optional("addresses")
        body = try members.required("body")
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("cluster", cluster)
        try members.write("from", from)
        try members.write("to", to)
        try members.write("epoch", epoch)
        try members.write("boot", boot)
        try members.write("knownBoot", knownBoot)
        try members.write("starts", boots)
        try members.write("hlc", hlc)
        try members.write("clock", clock)
        try members.write("url", url)
        try members.write("addresses", addresses)
        try members.write("body", body)
    }
}

extension EnvelopeHeader {
    init(_ members: WireFieldReader) throws {
        cluster = try members.required("cluster")
        from = try members.required("from")
        to = try members.required("to")
    }

    func write(to members: inout WireFieldWriter) throws {
        try members.write("cluster", cluster)
        try members.write("from", from)
        try members.write("to", to)
    }
}

extension ReplyEnvelope {
    package init(_ members: WireFieldReader) throws {
        from = try members.required("from")
        epoch = try members.optional("epoch")
        boot = try members.required("boot")
        knownBoot = try members.optional("knownBoot")
        boots = try members.optional("starts")
        hlc = try members.required("hlc")
        diskFull = try members.required("diskFull")
        roomBytes = try members.optional("roomBytes")
        indexLags = try members.optional("indexLags")
        clock = try members.optional("clock")
        addresses = try members.optional("addresses")
        reads = try members.optional("reads")
        removed = try members.optional("removed")
        besideAnother = try members.optional("besideAnother")
        body = try members.optional("body")
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("from", from)
        try members.write("epoch", epoch)
        try members.write("boot", boot)
        try members.write("knownBoot", knownBoot)
        try members.write("starts", boots)
        try members.write("hlc", hlc)
        try members.write("diskFull", diskFull)
        try members.write("roomBytes", roomBytes)
        try members.write("indexLags", indexLags)
        try members.write("clock", clock)
        try members.write("addresses", addresses)
        try members.write("reads", reads)
        try members.write("removed", removed)
        try members.write("besideAnother", besideAnother)
        try members.write("body", body)
    }
}

extension WireIdentity {
    package init(_ members: WireFieldReader) throws {
        id = try members.required("id")
        incarnation = try members.required("incarnation")
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("id", id)
        try members.write("incarnation", incarnation)
    }
}
