import FoundationEssentials
import TandemAPI
import TandemBroker
import TandemCoding
import TandemFormat
import TandemRaft
import TandemReplica
import TandemStateMachine
import TandemStorage

@testable import TandemNodeRuntime

/// A peer path, a line feed and a request body. Binary formats also have names of their own in place of the path,
/// because few mutations get through base64 and nested lengths.
struct PeerTarget: FuzzTarget {
    private let cluster = ClusterID(high: 1, low: 2)
    private let member = MemberIdentity(id: NodeID("a"), incarnation: Incarnation(1))

    var seeds: [[UInt8]] {
        let draft = Draft(sender: "a", recipient: "b", content: "c", expires: Expiry(lenient: "1h"))
        let command = Command.unstampedPayloads(of: [draft], key: IdempotencyKey("key"))[0]
        let id = EntryID(term: Term(1), index: LogIndex(2))
        let entry = Entry(id: id, kind: .command, continues: false, payload: command, chain: .empty)
        let entries = EntryCoding.encode([entry])
        let voter = Membership.Member(id: member.id, kind: .voter, incarnation: member.incarnation, url: "http://a")
        let membership = MembershipCoding.encode(Membership([voter]), cluster: cluster)
        let append = #"{"append":{"term":1,"previousTerm":1,"previousIndex":1,"previousChain":1,"commit":1"#
        let last = #"{"term":1,"lastTerm":1,"lastIndex":1"#
        let heartbeat = """
            {"heartbeat":{"term":1,"commit":1,"round":1,"pause":9,"mark":{"term":1,"index":1,"chain":1}}},
            "epoch":{"number":1,"id":"1","parent":"0","fork":1},"starts":{"own":["1"],"known":"1"},"url":"http://b",
            "addresses":{"b":"http://b"},"clock":{"sent":1,"note":{"offsets":{"a":-1},
            "exchange":{"sent":1,"received":2,"answered":3,"returned":4}}}
            """
        let founder = #"[{"id":"a","kind":"voter","incarnation":"1","url":"http://a"}]"#
        let form = #"{"from":"b","list":[],"founded":{"cluster":"\#(cluster)","format":2,"members":\#(founder)}}"#
        let retain = Directive.retain(RetentionPolicy(maxAge: 1000))
        let revoke = Directive.revoke(Revocation(issuer: "shop", subject: "bob", through: 1))
        var state = Broker()
        state.apply(retain, at: 1)
        state.apply(revoke, at: 2)
        let seeds: [(String, [UInt8])] = [
            (PeerPath.replicate, envelope(heartbeat)),
            (PeerPath.replicate, envelope(#"\#(append),"entryBytes":\#(entries.count)}}"#) + entries),
            (PeerPath.vote, envelope(#"\#(last),"preVote":true,"transfer":false}"#)),
            (PeerPath.readIndex, envelope(#"{"term":1,"round":1}"#)),
            (PeerPath.takeOver, envelope(#"{"term":1}"#)),
            (PeerPath.snapshot, envelope(#"\#(last),"chain":1,"state":"","membership":"\#(base64(membership))"}"#)),
            (PeerPath.repair, envelope(#"{"first":1,"last":2}"#)),
            (PeerPath.form, Array(form.utf8)),
            ("frame", compact(heartbeat)),
            ("frame", compact(#"\#(append),"entryBytes":\#(entries.count)}}"#) + entries),
            ("reply", compactReply),
            ("entries", entries),
            ("command", command),
            ("directive", retain.payload),
            ("directive", revoke.payload),
            ("membership", membership),
            ("state", state.encodedAsBase),
        ]
        return seeds.map { Array("\($0)\n".utf8) + $1 }
    }

    func parse(_ input: [UInt8]) throws {
        guard let end = input.firstIndex(of: 0x0A) else { throw Rejected() }
        let body = Array(input[(end + 1)...])
        switch String(decoding: input[..<end], as: UTF8.self) {
        case "frame": try parse(Array("\(PeerPath.replicate)\n".utf8) + withChecksum(body))
        case "reply":
            _ = try CompactFrame.decode(ReplyEnvelope<ReplicateReplyBody>.self, from: withChecksum(body)).0.body?.reply
        case "entries":
            guard let entries = EntryCoding.decode(body[...]) else { throw Rejected() }
            precondition(EntryCoding.encode(entries) == body, "the entries changed in a round trip")
        case "command":
            _ = (try? Command.key(of: body), try? Command.expires(body), try? Command.messageStamp(of: body))
            _ = try Command(payload: body)
        case "directive": _ = try Directive(payload: body)
        case "membership": _ = try MembershipCoding.decode(body)
        case "state": _ = try ReplicatedState(base: body)
        case PeerPath.form: _ = try WireJSON.decode(BootstrapRequest.self, from: body).founded?.membership
        case PeerPath.repair: _ = try WireJSON.decode(RequestEnvelope<RepairBody>.self, from: body).body.range
        case let path:
            let boots = EncodedBoots(BootHistory(count: 1, ids: [1]))
            let encoder = ReplyEncoder(own: member, ownBoots: boots, reads: .first)
            let reply = InboundRPC.ReplyTarget(coding: encoder, received: 0) { _ in }
            let receiver = InboundRPC.Receiver(cluster: cluster, member: member)
            _ = try InboundRPC.decode(path: path, body: body, receiver: receiver, answering: reply).get()
        }
    }

    private func envelope(_ body: String) -> [UInt8] {
        let json = """
            {"cluster":"\(cluster)","from":{"id":"b","incarnation":"2"},"to":{"id":"a","incarnation":"1"},
            "boot":1,"knownBoot":1,"hlc":"0000000000000001","body":\(body)}
            """
        return Array(json.utf8)
    }

    /// Compact inputs lack their checksum, which no mutation would get right.
    private func compact(_ body: String) -> [UInt8] {
        let request = try? WireJSON.decode(RequestEnvelope<ReplicateBody>.self, from: envelope(body))
        guard let request, let frame = try? CompactFrame.encode(request) else { preconditionFailure("invalid seed") }
        return frame.dropLast(4)
    }

    private var compactReply: [UInt8] {
        let body = ReplicateReplyBody(Heartbeat.Reply(term: 1, round: 1))
        let reply = ReplyEnvelope(from: member, hlc: .zero, diskFull: false, body: body)
        guard let frame = try? CompactFrame.encode(reply) else { preconditionFailure("invalid seed") }
        return frame.dropLast(4)
    }

    private func withChecksum(_ bytes: [UInt8]) -> [UInt8] {
        var (frame, checksum) = (bytes, CRC32C())
        checksum.update(bytes)
        frame.append(littleEndian: checksum.value)
        return frame
    }

    private func base64(_ bytes: [UInt8]) -> String { Data(bytes).base64EncodedString() }
}
