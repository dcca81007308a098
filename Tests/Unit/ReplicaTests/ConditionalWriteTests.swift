import TandemBroker
import TandemRaft
import XCTest

@testable import TandemReplica

/// The primary proposes a conditional write only if its recipient has no message after the write's read.
final class ConditionalWriteTests: XCTestCase {
    private let told = Told<WriteOutcome>()

    /// The outcomes so far, in the order of their completion.
    private var outcomes: [String] {
        told.all.map { outcome in
            switch outcome {
            case .committed(let ids, _, _): "stored \(ids.lowerBound)"
            case .repeated(let ids, _): "repeated \(ids.lowerBound)"
            case .notAccepted(.outdatedBasis(let index)): "outdated by \(index)"
            default: "\(outcome)"
            }
        }
    }

    /// A primary whose term begins with entry 2, the last of its log.
    private func primary(raft: RaftSettings = RaftSettings()) throws -> TestReplica {
        var replica = try TestReplica(["a"], raft: raft)
        replica.core.context.step(.campaign)
        replica.turn()
        try replica.writeAll()
        replica.turn(.diskWork(.keys(KeyTable())))
        XCTAssertEqual(replica.core.node.lastIndex, 2)
        return replica
    }

    private func send(to recipient: String, readThrough index: UInt64? = nil, key: String? = nil) -> ReplicaInput {
        let key: IdempotencyKey? = key.flatMap { IdempotencyKey($0) }
        let proposal = MessageProposal(
            Command.unstampedPayloads(of: [Draft(sender: "a", recipient: recipient, content: "x")], key: key),
            key: key,
            basis: index.map { WriteBasis(recipient: ExactText(recipient), through: $0) },
            copies: 1
        )
        return .write(ClientWrite(proposal, holdUntil: .never, completion: told.record))
    }

    func testOnlyTheFirstOfTwoWritesWithTheSameReadIsProposed() throws {
        var replica = try primary()
        replica.turn(send(to: "b", readThrough: 2), send(to: "b", readThrough: 2), send(to: "c", readThrough: 2))
        XCTAssertEqual(outcomes, ["outdated by 3"])
        try replica.writeAll()
        replica.turn(send(to: "b", readThrough: 3))
        try replica.writeAll()
        XCTAssertEqual(outcomes, ["outdated by 3", "stored 3", "stored 4", "stored 5"])
    }

    func testPlainWriteOutdatesAReadThatIsOlderThanThePreviousOne() throws {
        var replica = try primary()
        replica.turn(send(to: "b"), send(to: "c"))
        try replica.writeAll()
        replica.turn(send(to: "d", readThrough: 4), send(to: "b", readThrough: 2))
        try replica.writeAll()
        XCTAssertEqual(outcomes, ["stored 3", "stored 4", "outdated by 3", "stored 5"])
    }

    func testNamesAreComparedByteByByte() throws {
        var replica = try primary()
        replica.turn(send(to: "\u{E9}"), send(to: "e\u{301}", readThrough: 2))
        try replica.writeAll()
        XCTAssertEqual(outcomes, ["stored 3", "stored 4"])
    }

    func testReadFromBeforeThePrimarysTermIsRepeated() throws {
        var replica = try primary()
        replica.turn(send(to: "b", readThrough: 1))
        XCTAssertEqual(outcomes, ["outdated by 2"])
    }

    func testReadIsRepeatedIfLaterEntriesHaveLeftTheMemory() throws {
        var raft = RaftSettings()
        raft.retainedBytesMax = 0
        var replica = try primary(raft: raft)
        for _ in 1...2 {
            replica.turn(send(to: "c"))
            try replica.writeAll()
        }
        replica.turn(send(to: "b", readThrough: 2), send(to: "b", readThrough: 4), send(to: "d", readThrough: 2))
        try replica.writeAll()
        XCTAssertEqual(outcomes, ["stored 3", "stored 4", "outdated by 3", "outdated by 4", "stored 5"])
    }

    func testRetryIsReplayedAndAnOutdatedWriteReleasesItsKey() throws {
        var replica = try primary()
        replica.turn(send(to: "b", readThrough: 2, key: "1"), send(to: "b", readThrough: 2, key: "2"))
        try replica.writeAll()
        replica.turn(send(to: "b", readThrough: 2, key: "1"), send(to: "b", readThrough: 3, key: "2"))
        try replica.writeAll()
        XCTAssertEqual(outcomes, ["outdated by 3", "stored 3", "repeated 3", "stored 4"])
    }
}
