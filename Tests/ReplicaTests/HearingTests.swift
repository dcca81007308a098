import Raft
import SimulatedDisk
import Storage
import XCTest

@testable import Replica

/// Which process of a member is heard.
final class HearingTests: XCTestCase {
    private let b = Membership.Member(id: "b", kind: .voter, incarnation: 2, url: "http://b")
    private let vote = RPCRequest.requestVote(RequestVote(term: 2, isPreVote: true, lastEntry: .zero))

    private func directory(knowing starts: StartHistory? = nil) throws -> DataDirectory {
        let directory = try DataDirectory.open(on: FaultyDisk(seed: 1), node: "a", incarnation: 1)
        if let starts { _ = try directory.notePeer(b, starts) }
        return directory
    }

    private func context(leader: NodeID? = nil, isAlive: Bool = false) -> HearingContext {
        HearingContext(own: "a", membership: Membership([b]), leader: leader, isAlive: isAlive)
    }

    func testANewProcessIsNotedBeforeItIsHeard() throws {
        let first = StartHistory(count: 1, ids: [11])
        let directory = try directory()
        XCTAssertEqual(directory.hearing(of: b.identity, first, asking: vote, context()), .onceNoted(b))
        _ = try directory.notePeer(b, first)
        XCTAssertEqual(directory.hearing(of: b.identity, first, asking: vote, context()), .now)
        let next = first.next(id: 12)
        XCTAssertEqual(directory.hearing(of: b.identity, next, asking: nil, context()), .onceNoted(b))
    }

    func testAProcessBesideAnotherIsNotHeard() throws {
        let first = StartHistory(count: 1, ids: [11])
        let directory = try directory(knowing: first)
        let copy = first.next(id: 22)
        let hearing = directory.hearing(of: b.identity, copy, asking: vote, context(isAlive: true))
        XCTAssertEqual(hearing, .besideAnother)
        XCTAssertEqual(directory.hearing(of: b.identity, first, asking: vote, context(isAlive: true)), .now)
    }

    func testACopyIsNeverHeard() throws {
        let common = StartHistory(count: 1, ids: [11])
        let directory = try directory(knowing: common.next(id: 12))
        let hearing = directory.hearing(of: b.identity, common.next(id: 22), asking: vote, context())
        XCTAssertEqual(hearing, .never(KnownStart(count: 2, id: 12)))
    }

    func testWhoFollowsAPrimaryLeavesItToThat() throws {
        let directory = try directory(knowing: StartHistory(count: 1, ids: [11]))
        let next = StartHistory(count: 2, ids: [12, 11])
        func hearing(_ request: RPCRequest, leader: NodeID) -> Hearing {
            directory.hearing(of: b.identity, next, asking: request, context(leader: leader))
        }
        XCTAssertEqual(hearing(vote, leader: "c"), .notIntroduced)
        XCTAssertEqual(hearing(vote, leader: "a"), .onceNoted(b), "this node leads")
        XCTAssertEqual(hearing(vote, leader: "b"), .onceNoted(b))
        let heartbeat = RPCRequest.heartbeat(Heartbeat(term: 3, commit: .zero, round: 1))
        XCTAssertEqual(hearing(heartbeat, leader: "c"), .onceNoted(b), "it leads now")
        let successor = RPCRequest.requestVote(
            RequestVote(term: 3, isPreVote: false, lastEntry: .zero, isTransfer: true)
        )
        XCTAssertEqual(hearing(successor, leader: "c"), .onceNoted(b))
    }

    func testStrangersAreLeftToRaft() throws {
        let stranger = MemberIdentity(id: "b", incarnation: 3)
        let hearing = try directory().hearing(of: stranger, StartHistory(count: 1, ids: [1]), asking: vote, context())
        XCTAssertEqual(hearing, .now)
    }
}
