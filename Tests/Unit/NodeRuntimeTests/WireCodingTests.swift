import TandemAPI
import TandemBroker
import TandemFormat
import TandemRaft
import TandemStorage
import XCTest

@testable import TandemNodeRuntime
@testable import TandemReplica

final class WireCodingTests: XCTestCase {
    private let sender = MemberIdentity(id: "a", incarnation: Incarnation(.max))
    private let receiver = MemberIdentity(id: "b", incarnation: 7)
    private let cluster = ClusterID(high: 1, low: 2)

    func testRequestsRoundTrip() throws {
        let entry = Entry(id: EntryID(term: 2, index: 5), kind: .command, payload: [7], after: .empty)
        let append = AppendEntries(
            term: 2,
            previous: EntryID(term: 1, index: 4),
            previousChain: ChainValue(.max),
            entries: [entry],
            commit: 3
        )
        let entries = EntryCoding.encode(append.entries)
        var appended = ReplicateBody(append)
        try assertSurvives(.appendEntries(append), PeerPath.replicate, appended, followedBy: entries)
        // The trailing bytes must match `entryBytes`.
        XCTAssertNil(appended.request(), "no entries at all")
        XCTAssertNil(appended.request(followedBy: entries.dropLast()), "a part of the entries")
        appended.append?.entryBytes = nil
        XCTAssertNil(appended.request(), "an append that does not say how long its entries are")
        let heartbeat = Heartbeat(term: 9, commit: 8, round: 7)
        try assertSurvives(.heartbeat(heartbeat), PeerPath.replicate, ReplicateBody(heartbeat))
        let far = Heartbeat(term: 9, commit: 3, leaderCommit: 800, round: 7)
        try assertSurvives(.heartbeat(far), PeerPath.replicate, ReplicateBody(far))
        let idle = Heartbeat(term: 9, commit: 8, round: 7, pause: .milliseconds(150))
        try assertSurvives(.heartbeat(idle), PeerPath.replicate, ReplicateBody(idle))
        // The pause is capped, so that no backup waits forever.
        var endless = ReplicateBody(idle)
        endless.heartbeat?.pause = .max
        guard case .heartbeat(let bounded) = endless.request() else { return XCTFail("no heartbeat") }
        XCTAssertEqual(bounded.pause, .seconds(1))
        let mark = HistoryMark(entry: EntryID(term: 3, index: 8), chain: ChainValue(.max))
        for verdict in [HistoryVerdict.open, .majority, .nobody] {
            let marked = Heartbeat(term: 9, commit: 8, round: 7, mark: mark, verdict: verdict)
            try assertSurvives(.heartbeat(marked), PeerPath.replicate, ReplicateBody(marked))
        }
        let last = EntryID(term: 3, index: 2)
        for vote in [
            RequestVote(term: 4, isPreVote: true, lastEntry: last),
            RequestVote(term: 4, isPreVote: false, lastEntry: last, isTransfer: true),
        ] {
            try assertSurvives(.requestVote(vote), PeerPath.vote, vote)
        }
        let question = ReadIndex(term: 5, round: 1 << 52)
        try assertSurvives(.readIndex(question), PeerPath.readIndex, question)
        let handOver = TimeoutNow(term: 5)
        try assertSurvives(.timeoutNow(handOver), PeerPath.takeOver, handOver)
        let snapshot = Snapshot(
            last: EntryID(term: 3, index: 40),
            chain: ChainValue(7),
            membership: Membership([.init(id: "a", kind: .voter, incarnation: 1, url: "http://127.0.0.1:1")]),
            state: [1, 2, 3]
        )
        let install = InstallSnapshot(term: 4, snapshot: snapshot)
        let body = SnapshotBody(install, cluster: ClusterID(high: 1, low: 2))
        try assertSurvives(.installSnapshot(install), PeerPath.snapshot, body)
    }

    func testRepliesRoundTrip() throws {
        let accepted = AppendEntries.Reply(term: 2, outcome: .accepted(match: 7))
        let conflict = AppendEntries.Reply(
            term: 2,
            outcome: .conflict(rejected: 9, hint: EntryID(term: 1, index: 3))
        )
        for reply in [accepted, conflict] {
            let body = try roundTrip(ReplicateReplyBody(reply))
            XCTAssertEqual(body.reply, .appendEntries(reply))
        }
        let heartbeat = Heartbeat.Reply(term: 3, round: 5)
        XCTAssertEqual(try roundTrip(ReplicateReplyBody(heartbeat)).reply, .heartbeat(heartbeat))
        var history = Heartbeat.Comparison()
        history.equalThrough = 4
        history.different = HistoryMark(entry: EntryID(term: 3, index: 8), chain: ChainValue(1))
        history.own = ChainValue(2)
        history.end = HistoryMark(entry: EntryID(term: 3, index: 9), chain: ChainValue(3))
        let compared = Heartbeat.Reply(term: 3, round: 5, history: history)
        XCTAssertEqual(try roundTrip(ReplicateReplyBody(compared)).reply, .heartbeat(compared))
        let vote = RequestVote.Reply(term: 3, isPreVote: false, granted: true)
        XCTAssertEqual(try roundTrip(vote), vote)
        for index in [LogIndex(9), nil] {
            let answer = ReadIndex.Reply(term: 6, round: 1 << 52, index: index)
            XCTAssertEqual(try roundTrip(answer), answer)
        }
        let tookOver = TimeoutNow.Reply(term: 6)
        XCTAssertEqual(try roundTrip(tookOver), tookOver)
    }

    func testBodiesHaveTheFieldsOfReleasedVersions() throws {
        func assert(_ body: some WireValue, is json: String, line: UInt = #line) throws {
            XCTAssertEqual(String(decoding: try WireJSON.encode(body), as: UTF8.self), json, line: line)
        }
        try assert(
            RequestVote(term: 1, isPreVote: true, lastEntry: EntryID(term: 2, index: 3)),
            is: #"{"term":1,"preVote":true,"lastTerm":2,"lastIndex":3,"transfer":false}"#
        )
        try assert(
            RequestVote.Reply(term: 1, isPreVote: false, granted: true),
            is: #"{"term":1,"preVote":false,"granted":true}"#
        )
        try assert(ReadIndex(term: 1, round: 2), is: #"{"term":1,"round":2}"#)
        try assert(ReadIndex.Reply(term: 1, round: 2, index: 3), is: #"{"term":1,"round":2,"index":3}"#)
        try assert(TimeoutNow(term: 1), is: #"{"term":1}"#)
        try assert(TimeoutNow.Reply(term: 1), is: #"{"term":1}"#)
        try assert(InstallSnapshot.Reply(term: 1, match: 2), is: #"{"term":1,"match":2}"#)
    }

    func testRequestForAnotherClusterOrNodeIsRejected() throws {
        let body = try encoded(RequestVote(term: 1, isPreVote: false, lastEntry: .zero), to: receiver)
        let others = [
            InboundRPC.Receiver(cluster: ClusterID(high: 1, low: 3), member: receiver),
            InboundRPC.Receiver(cluster: cluster, member: MemberIdentity(id: "c", incarnation: 7)),
            InboundRPC.Receiver(cluster: cluster, member: MemberIdentity(id: "b", incarnation: 8)),
        ]
        for receiver in others {
            let result = decode(PeerPath.vote, body, for: receiver)
            guard case .failure(let refusal) = result, case .foreign = refusal else {
                return XCTFail("passed on for \(receiver)")
            }
        }
    }

    func testSenderEpochRoundTrips() throws {
        let vote = RequestVote(term: 1, isPreVote: false, lastEntry: .zero)
        let here = InboundRPC.Receiver(cluster: cluster, member: receiver)
        func received(_ note: EpochMetadata?) throws -> Epoch? {
            let body = try encoded(vote, to: receiver, note)
            return try? decode(PeerPath.vote, body, for: here).get().epoch
        }
        let epoch = Epoch(number: 3, id: .max, parent: 1 << 63, fork: LogIndex(1 << 40))
        XCTAssertEqual(try received(EpochMetadata(epoch)), epoch)
        XCTAssertEqual(try received(EpochMetadata(.initial)), .initial)
        var damaged = try XCTUnwrap(EpochMetadata(epoch))
        damaged.parent = "x"
        XCTAssertNil(try received(damaged))
    }

    func testInvalidBodyIsRejectedAsMalformed() throws {
        let empty = try encoded(ReplicateBody(), to: receiver)
        for body in [[], Array("{}".utf8), Array("[1]".utf8), empty] {
            let here = InboundRPC.Receiver(cluster: cluster, member: receiver)
            let result = decode(PeerPath.replicate, body, for: here)
            guard case .failure(let refusal) = result, case .malformed = refusal else {
                return XCTFail("passed on: \(String(decoding: body, as: UTF8.self))")
            }
        }
    }

    func testBootstrapRecordRoundTrips() throws {
        let membership = Membership([
            .init(id: "b", kind: .voter, incarnation: Incarnation(.max), url: "http://127.0.0.1:2"),
            .init(id: "a", kind: .witness, incarnation: 1, url: "http://127.0.0.1:1"),
        ])
        let request = BootstrapRequest(from: "b", list: [], founded: .init(cluster: cluster, membership: membership))
        let founded = try XCTUnwrap(roundTrip(request).founded)
        XCTAssertEqual(founded.membership?.0, cluster)
        XCTAssertEqual(founded.membership?.1, membership)
        var twice = founded
        twice.members.append(founded.members[0])
        XCTAssertNil(twice.membership)
    }

    func testReplyIncludesRequestArrivalTime() throws {
        let answer = OutboundReply(
            content: .reply(.timeoutNow(TimeoutNow.Reply(term: 6))),
            epoch: .initial,
            hlc: .zero,
            known: KnownBoot(count: 3, id: 8),
            knowsBoot: false,
            diskFull: false,
            roomBytes: 1 << 20
        )
        let question = ReplyEncoder.RequestContext(sender: sender, received: 55)
        guard case .answer(let body, sender.id) = coding.response(.answer(answer), to: question) else {
            return XCTFail("no answer")
        }
        let decoded = try WireJSON.decode(ReplyEnvelope<TimeoutNow.Reply>.self, from: body)
        XCTAssertEqual(decoded.clock?.received, 55)
        XCTAssertEqual(decoded.knownBoot, 3)
        XCTAssertEqual(decoded.boot, 4)
    }

    func testReplyToACompactRequestReportsAMissedErasureInJSON() throws {
        let answer = OutboundReply(
            content: .reply(.timeoutNow(TimeoutNow.Reply(term: 6))),
            epoch: .initial,
            hlc: .zero,
            knowsBoot: false,
            diskFull: false,
            roomBytes: 0,
            missedErasure: 7
        )
        let request = ReplyEncoder.RequestContext(sender: sender, received: nil, isCompact: true)
        guard case .answer(let body, _) = coding.response(.answer(answer), to: request) else {
            return XCTFail("no reply")
        }
        XCTAssertEqual(try WireJSON.decode(ReplyEnvelope<TimeoutNow.Reply>.self, from: body).missedErasure, 7)
    }

    /// The sender of a compact request reads no response headers, so it can't verify a reply in JSON.
    func testReplyToACompactRequestReportsASlowDiskAndStaysCompact() throws {
        typealias Reply = ReplyEnvelope<TimeoutNow.Reply>
        let request = ReplyEncoder.RequestContext(sender: sender, received: nil, isCompact: true)
        for isDiskSlow in [false, true] {
            let answer = OutboundReply(
                content: .reply(.timeoutNow(TimeoutNow.Reply(term: 6))),
                epoch: .initial,
                hlc: .zero,
                knowsBoot: false,
                diskFull: false,
                roomBytes: 0,
                isDiskSlow: isDiskSlow
            )
            guard case .answer(let body, _) = coding.response(.answer(answer), to: request) else {
                return XCTFail("no reply")
            }
            let (reply, trailer) = try CompactFrame.decode(Reply.self, from: body)
            XCTAssertEqual(reply.body?.term, 6)
            XCTAssertEqual(trailer, isDiskSlow ? [1] : [])
        }
    }

    private var coding: ReplyEncoder {
        ReplyEncoder(own: receiver, ownBoots: EncodedBoots(BootHistory(count: 4, ids: [9])), reads: .latest)
    }

    private func decode(
        _ path: String,
        _ body: [UInt8],
        for receiver: InboundRPC.Receiver
    ) -> Result<InboundRPC, PeerHTTPResponse> {
        let answering = InboundRPC.ReplyTarget(coding: coding, received: 0) { _ in }
        return InboundRPC.decode(path: path, body: body, receiver: receiver, answering: answering)
    }

    private func assertSurvives(
        _ request: RPCRequest,
        _ path: String,
        _ body: some WirePlaceholder,
        followedBy bytes: [UInt8] = [],
        line: UInt = #line
    ) throws {
        let here = InboundRPC.Receiver(cluster: cluster, member: receiver)
        let decoded = try decode(path, try encoded(body, to: receiver) + bytes, for: here).get()
        XCTAssertEqual(decoded.request, request, line: line)
        if path == PeerPath.replicate {
            let envelope = RequestEnvelope(cluster: cluster, from: sender, to: receiver, hlc: .zero, body: body)
            let frame = try CompactFrame.encode(envelope, entries: XCTUnwrap(EntryCoding.decode(bytes[...])))
            XCTAssertEqual(try decode(path, frame, for: here).get().request, request, line: line)
        }
        XCTAssertEqual(decoded.from, sender, line: line)
        XCTAssertEqual(decoded.hlc, HybridTimestamp(rawValue: 77), line: line)
    }

    private func encoded(
        _ body: some WirePlaceholder,
        to receiver: MemberIdentity,
        _ epoch: EpochMetadata? = nil
    ) throws -> [UInt8] {
        try WireJSON.encode(
            RequestEnvelope(
                cluster: cluster,
                from: sender,
                to: receiver,
                epoch: epoch,
                hlc: HybridTimestamp(rawValue: 77),
                body: body
            )
        )
    }

    private func roundTrip<Value: WireValue>(_ value: Value) throws -> Value {
        let (compact, _) = try CompactFrame.decode(Value.self, from: CompactFrame.encode(value))
        return try WireJSON.decode(Value.self, from: try WireJSON.encode(compact))
    }
}
