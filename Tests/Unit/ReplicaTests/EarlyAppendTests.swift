import TandemRaft
import TandemStorage
import XCTest

@testable import TandemReplica

/// A backup that receives pipelined appends out of order.
final class EarlyAppendTests: XCTestCase {
    private let told = Told<RPCDisposition>()
    /// Consecutive appends of term 2, with one entry each.
    private var appends: [ReplicaInput] = []

    private func makeBackup() throws -> TestReplica {
        let replica = try TestReplica(["a", "b", "c"])
        var previous = try replica.directory.log.entry(at: 1)
        for _ in 0..<20 {
            let id = EntryID(term: 2, index: previous.index.next)
            let entry = Entry(id: id, kind: .command, payload: [7], after: previous.chain)
            let append = AppendEntries(term: 2, previous: previous.id, entries: [entry], commit: 1)
            appends.append(TestReplica.asked(.appendEntries(append), told))
            previous = entry
        }
        return replica
    }

    private func deliver(_ numbers: some Sequence<Int>, to replica: inout TestReplica) throws {
        for number in numbers { replica.turn(appends[number]) }
        try replica.writeAll()
    }

    private var responses: [String] {
        told.all.map { response in
            guard case .answer(let answer) = response, case .reply(.appendEntries(let reply)) = answer.content else {
                return "unavailable"
            }
            return if case .accepted = reply.outcome { "accepted" } else { "conflict" }
        }
    }

    func testWholeWindowIsAcceptedInReverseOrder() throws {
        var replica = try makeBackup()
        try deliver([0], to: &replica)
        try deliver((1...16).reversed(), to: &replica)
        XCTAssertEqual(responses, Array(repeating: "accepted", count: 17))
        XCTAssertEqual(replica.core.node.lastIndex, 18)
    }

    func testProbeOfANewLeaderIsRejectedAtOnce() throws {
        var replica = try makeBackup()
        try deliver([5, 4], to: &replica)
        XCTAssertEqual(responses, ["conflict", "conflict"])
    }

    func testAppendsBeyondTheWindowAreRejected() throws {
        var replica = try makeBackup()
        try deliver([0] + Array(2...17), to: &replica)
        XCTAssertEqual(responses, ["accepted", "conflict"])
        replica.core.shutDown()
        XCTAssertEqual(responses.count, 17)
    }

    func testOverdueAppendIsRejectedAndDoesNotReviveItsLeader() throws {
        var replica = try makeBackup()
        try deliver([0, 2], to: &replica)
        replica.turn(.connectionRefused("b"))
        XCTAssertEqual(responses, ["accepted"])
        replica.turn(after: .milliseconds(300))
        XCTAssertEqual(responses, ["accepted", "unavailable"])
        XCTAssertNil(replica.core.node.leader)
    }

    func testRetryOfAnOverdueAppendIsRejectedUntilTheLogGrows() throws {
        var replica = try makeBackup()
        try deliver([0, 2], to: &replica)
        replica.turn(after: .milliseconds(300))
        // The repeated first append shows that the leader is alive.
        try deliver([0], to: &replica)
        try deliver([2], to: &replica)
        XCTAssertEqual(responses, ["accepted", "unavailable", "accepted", "conflict"])
        try deliver([1, 3, 2], to: &replica)
        XCTAssertEqual(responses.suffix(3), ["accepted", "accepted", "accepted"])
    }

    /// The reported space does not include the first append yet.
    func testNearlyFullDiskTakesOneAppendAtATime() throws {
        var replica = try makeBackup()
        var space = replica.directory.diskSpace
        space.acceptsProposals = false
        replica.turn(.diskSpace(space), appends[0], appends[1])
        try replica.writeAll()
        XCTAssertEqual(responses, ["unavailable", "accepted"])
    }
}
