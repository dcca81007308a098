import TandemAPI
import TandemBroker
import TandemConsumers
import TandemFormat
import TandemRaft
import TandemRetention
import TandemStorage
import XCTest

@testable import TandemNodeRuntime
@testable import TandemReplica

/// The primary of a cluster in format 7, whose peers are played by the test.
final class FormatRaiseTests: XCTestCase {
    private var replica: TestReplica!
    /// The format that each running peer offers.
    private var offers: [NodeID: Format] = [:]
    /// Whether the peers stop answering appends once this node has appended the raise.
    private var losesRaise = false
    private let writes = Told<WriteOutcome>()

    private var node: RaftNode { replica.core.node }
    private var status: ReplicaStatus { replica.core.report(leaderContact: nil) }

    func testQuorumRaisesTheFormatBeforeAHeldWriteIsProposed() throws {
        for members: [NodeID] in [["a"], ["a", "b", "c"], ["a", "c", "w"]] {
            offers = ["b": .latest, "w": .latest]
            try start(members)
            let earlier = writes.all.count
            write()
            try run(until: writes.all.count > earlier)
            guard case .committed(let ids, _, _)? = writes.all.last else { return XCTFail("\(writes.all)") }
            XCTAssertEqual(node.membership(at: LogIndex(ids.lowerBound)).format, .oldestWritten, "\(members)")
        }
    }

    func testPrimaryAppendsNothingUntilAQuorumIsUpgraded() throws {
        offers = ["b": .seventh, "c": .seventh]
        try start(["a", "b", "c"], retention: RetentionPolicy(maxMessages: 5))
        try run(until: node.isLeaderReady)
        let last = node.lastIndex
        let (directives, calls) = (Told<DirectiveOutcome>(), Told<ConsumerOutcome>())
        let request = ConsumerRequest.consumer("q", .put(ConsumerSettings()))
        let call = ConsumerCall(id: 1, request: request, now: replica.now, hold: .seconds(1), completion: calls.record)
        replica.turn(
            .consumers(.call(call)),
            .retain(.policy(RetentionPolicy()), completion: directives.record),
            .revoke(Revocation(issuer: "shop", subject: "bob", through: 1), completion: directives.record)
        )
        write()
        try run(until: !writes.all.isEmpty)
        guard case .notAccepted(.noPrimary)? = writes.all.first else { return XCTFail("\(writes.all)") }
        guard case .notAccepted(.noPrimary)? = calls.all.first else { return XCTFail("\(calls.all)") }
        XCTAssertEqual(directives.all, [.notAccepted(.noPrimary), .notAccepted(.noPrimary)])
        XCTAssertEqual(node.lastIndex, last)
        XCTAssertFalse(status.isReady)
        XCTAssertEqual(status.verdict().health, .unavailable)
        XCTAssertEqual(status.problems.map(\.name), [.mixedVersions])

        offers["c"] = .latest
        write()
        try run(until: replica.core.applier.broker.messageCount == 1 && replica.core.applier.broker.retention != nil)
        XCTAssertEqual(node.membership.format, .oldestWritten)
    }

    func testRaiseThatACrashInterruptsIsCommittedInTheNextTerm() throws {
        try crashBeforeTheRaiseCommits()
        XCTAssertEqual(node.membership.format, .oldestWritten)
        try assertStoresAWrite(asMessage: 2)
    }

    func testRaiseThatAnotherPrimaryOverwritesIsRepeated() throws {
        try crashBeforeTheRaiseCommits()
        let previous = try replica.directory.log.entry(at: 2)
        let noop = Entry(id: EntryID(term: 9, index: 3), kind: .noop, payload: [], after: previous.chain)
        let append = AppendEntries(term: 9, previous: previous.id, entries: [noop], commit: 3)
        replica.turn(TestReplica.asked(.appendEntries(append), Told()))
        try replica.writeAll()
        XCTAssertEqual(node.membership.format, .seventh)
        try assertStoresAWrite(asMessage: 1)
    }

    /// Restarts the node with an uncommitted raise in its log, and a message after it.
    private func crashBeforeTheRaiseCommits() throws {
        (offers, losesRaise) = (["b": .latest], true)
        try start(["a", "b", "c"])
        write()
        try run(until: replica.directory.log.summary.last.index == 4)
        XCTAssertEqual(node.commit, 2)
        XCTAssertTrue(writes.all.isEmpty)
        losesRaise = false
        replica = try replica.restarted(with: replica.core.settings)
    }

    private func assertStoresAWrite(asMessage count: UInt64) throws {
        try run(until: node.role == .leader)
        write()
        try run(until: !writes.all.isEmpty)
        XCTAssertEqual(UInt64(replica.core.applier.broker.messageCount), count)
        XCTAssertEqual(node.membership(at: node.commit).format, .oldestWritten)
    }

    private func start(_ members: [NodeID], retention: RetentionPolicy? = nil) throws {
        replica = try TestReplica(members, format: .seventh, retention: retention)
        replica.core.context.step(.campaign)
    }

    private func write() {
        let payloads = [Command.unstampedPayload(of: Draft(sender: "alice", recipient: "bob", content: "hello"))]
        let end = replica.now + .seconds(3)
        replica.turn(.write(.init(MessageProposal(payloads, copies: 1), holdUntil: end, completion: writes.record)))
    }

    private func run(until isDone: @autoclosure () -> Bool, line: UInt = #line) throws {
        for _ in 0..<1000 where !isDone() {
            replica.turn(after: .milliseconds(20))
            try replica.writeAll()
            while !replica.shell.work.isEmpty {
                replica.turn(.diskWork(replica.shell.work.removeFirst().run(in: replica.directory) {}))
            }
            let sent = replica.shell.sent
            replica.shell.sent = []
            for message in sent { answer(message) }
        }
        XCTAssertTrue(isDone(), line: line)
    }

    private func answer(_ message: OutboundRPC) {
        guard let offer = offers[message.receiver.id], let reply = TestReplica.agreement(with: message.request) else {
            return replica.turn(.rpcCompletion(RPCCompletion(of: message, .refused(reason: "the node is down"))))
        }
        if losesRaise, message.request.lane == .append, node.membership.format == .oldestWritten { return }
        replica.turn(TestReplica.answered(message, reply, from: message.receiver, reads: offer, roomBytes: 1 << 40))
    }
}
