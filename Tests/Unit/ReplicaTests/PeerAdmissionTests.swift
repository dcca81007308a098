import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import XCTest

@testable import TandemReplica

/// Which process of a member has its RPCs accepted.
final class PeerAdmissionTests: XCTestCase {
    private let b = Membership.Member(id: "b", kind: .voter, incarnation: 2, url: "http://b")
    private let vote = RPCRequest.requestVote(RequestVote(term: 2, isPreVote: true, lastEntry: .zero))

    private func directory(knowing boots: BootHistory? = nil) throws -> DataDirectory {
        let directory = try DataDirectory.open(on: FaultyDisk(seed: 1), node: "a", incarnation: 1)
        if let boots { _ = try directory.persistPeer(b, boots) }
        return directory
    }

    private func context(leader: NodeID? = nil, isAlive: Bool = false) -> AdmissionContext {
        AdmissionContext(own: "a", membership: Membership([b]), leader: leader, isAlive: isAlive)
    }

    func testRPCsFromARestartedPeerAreAcceptedOnlyOnceItsBootIsPersisted() throws {
        let first = BootHistory(count: 1, ids: [11])
        let directory = try directory()
        XCTAssertEqual(directory.admission(of: b.identity, first, asking: vote, context()), .afterPersisting(b))
        _ = try directory.persistPeer(b, first)
        XCTAssertEqual(directory.admission(of: b.identity, first, asking: vote, context()), .now)
        let next = first.next(id: 12)
        XCTAssertEqual(directory.admission(of: b.identity, next, asking: nil, context()), .afterPersisting(b))
    }

    func testSecondProcessIsRejectedWhileTheFirstIsAlive() throws {
        let first = BootHistory(count: 1, ids: [11])
        let directory = try directory(knowing: first)
        let copy = first.next(id: 22)
        let admission = directory.admission(of: b.identity, copy, asking: vote, context(isAlive: true))
        XCTAssertEqual(admission, .duplicateProcess)
        XCTAssertEqual(directory.admission(of: b.identity, first, asking: vote, context(isAlive: true)), .now)
    }

    func testPeerWithAStaleDataDirectoryIsRejectedPermanently() throws {
        let common = BootHistory(count: 1, ids: [11])
        let directory = try directory(knowing: common.next(id: 12))
        let admission = directory.admission(of: b.identity, common.next(id: 22), asking: vote, context())
        XCTAssertEqual(admission, .never(KnownBoot(count: 2, id: 12)))
    }

    func testFollowerRejectsVoteRequestFromRestartedPeerWhileAThirdNodeLeads() throws {
        let directory = try directory(knowing: BootHistory(count: 1, ids: [11]))
        let next = BootHistory(count: 2, ids: [12, 11])
        func admission(_ request: RPCRequest, leader: NodeID) -> PeerAdmission {
            directory.admission(of: b.identity, next, asking: request, context(leader: leader))
        }
        XCTAssertEqual(admission(vote, leader: "c"), .notIntroduced)
        XCTAssertEqual(admission(vote, leader: "a"), .afterPersisting(b), "this node leads")
        XCTAssertEqual(admission(vote, leader: "b"), .afterPersisting(b))
        let heartbeat = RPCRequest.heartbeat(Heartbeat(term: 3, commit: .zero, round: 1))
        XCTAssertEqual(admission(heartbeat, leader: "c"), .afterPersisting(b), "it leads now")
        let successor = RPCRequest.requestVote(
            RequestVote(term: 3, isPreVote: false, lastEntry: .zero, isTransfer: true)
        )
        XCTAssertEqual(admission(successor, leader: "c"), .afterPersisting(b))
    }

    func testRPCFromAnUnknownIncarnationIsPassedToRaft() throws {
        let stranger = MemberIdentity(id: "b", incarnation: 3)
        let admission = try directory().admission(
            of: stranger,
            BootHistory(count: 1, ids: [1]),
            asking: vote,
            context()
        )
        XCTAssertEqual(admission, .now)
    }
}
