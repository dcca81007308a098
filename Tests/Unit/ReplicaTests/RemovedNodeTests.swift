import TandemRaft
import TandemStorage
import XCTest

@testable import TandemReplica

/// How a removed node treats members that missed its removal.
final class RemovedNodeTests: XCTestCase {
    private func removed() throws -> TestReplica {
        var replica = try TestReplica(["a", "b", "c"])
        let first = try replica.directory.log.entry(at: 1)
        let others = try replica.core.node.membership.changed(by: .remove("a"))
        let payload = MembershipCoding.encode(others, cluster: TestReplica.cluster)
        let entry = Entry(id: EntryID(term: 2, index: 2), kind: .membership, payload: payload, after: first.chain)
        let removal = AppendEntries(term: 2, previous: first.id, entries: [entry], commit: 2)
        replica.turn(TestReplica.asked(.appendEntries(removal), Told()))
        try replica.writeAll()
        replica.shell.sent = []
        return replica
    }

    func testRemovedNodeForwardsNewAddressesToTheVoters() throws {
        var replica = try removed()
        func told(_ url: String, _ addresses: [String: String]? = nil) -> [OutboundRPC] {
            replica.shell.sent = []
            let question = RPCRequest.requestVote(.asMember(lastEntry: .zero))
            replica.turn(after: .seconds(1), TestReplica.asked(question, url: url, addresses: addresses, Told()))
            return replica.shell.sent
        }
        XCTAssertEqual(told("http://b").count, 0, "b has not moved")
        let sent = told("http://moved")
        XCTAssertEqual(sent.map(\.receiver.id), ["b", "c"])
        XCTAssertEqual(sent.map(\.addresses), [["b": "http://moved"], ["b": "http://moved"]])
        XCTAssertEqual(told("http://moved", ["c": "http://c2"]).count, 0, "two removed nodes would loop forever")
    }

    func testRemovedNodeIgnoresBootsAndEpochsInReplies() throws {
        var replica = try removed()
        let question = RPCRequest.requestVote(.asMember(lastEntry: .zero))
        replica.turn(after: .seconds(1), TestReplica.asked(question, url: "http://moved", Told()))
        let sent = try XCTUnwrap(replica.shell.sent.first)
        replica.shell.work = []
        let vote = RequestVote.Reply(term: 2, isPreVote: true, granted: false)
        replica.turn(TestReplica.answered(sent, .requestVote(vote), boots: BootHistory(count: 3)))
        XCTAssertEqual(replica.shell.work.count, 0, "an older copy may have answered")
        let later = Epoch(number: 3, id: 3, parent: 2, fork: 9)
        replica.turn(.rpcCompletion(RPCCompletion(of: sent, .otherEpoch(later, from: sent.receiver))))
        XCTAssertNil(replica.core.node.divergence, "a removed node has no data to protect")
    }
}
