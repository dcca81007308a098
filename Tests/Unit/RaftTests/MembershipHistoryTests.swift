import XCTest

@testable import TandemRaft

/// Which senders a node accepts, given the memberships in its log.
final class MembershipHistoryTests: XCTestCase {
    private func identity(_ id: NodeID) -> MemberIdentity { MemberIdentity(id: id, incarnation: 1) }

    /// A history with one membership per list of members, at indexes 1, 2, and so on.
    private func history(_ memberships: [[NodeID]]) -> MembershipHistory {
        let versions = memberships.enumerated().map { place, ids in
            let members = ids.map { Membership.Member(id: $0, kind: .voter, incarnation: 1, url: "http://\($0)") }
            return MembershipVersion(index: LogIndex(UInt64(place + 1)), membership: Membership(members))
        }
        return MembershipHistory(base: versions[0], later: Array(versions.dropFirst()))
    }

    private func mayAccept(
        _ sender: MemberIdentity,
        in history: MembershipHistory,
        at node: NodeID,
        commit: LogIndex
    ) -> Bool {
        history.mayAccept(sender, asLeader: false, at: identity(node), commit: commit)
    }

    func testC15SenderIsRejectedOnceItsRemovalIsCommitted() {
        let history = history([["a", "b", "c"], ["a", "b"]])
        XCTAssertTrue(mayAccept(identity("b"), in: history, at: "a", commit: 2))
        XCTAssertTrue(mayAccept(identity("d"), in: history, at: "a", commit: 2), "it may be newly added")
        XCTAssertFalse(mayAccept(identity("c"), in: history, at: "a", commit: 2))
        XCTAssertTrue(mayAccept(identity("c"), in: history, at: "a", commit: 1), "its removal is uncommitted")
    }

    func testC15RemovedNodeRejectsMembersRemovedEarlier() {
        let history = history([["a", "b", "c"], ["a", "c"], ["a"]])
        XCTAssertFalse(mayAccept(identity("b"), in: history, at: "c", commit: 3))
        XCTAssertTrue(mayAccept(identity("a"), in: history, at: "c", commit: 3))
    }

    /// A member was replaced under the same name while this node was offline.
    func testNewIncarnationMayReuseARemovedName() {
        let history = history([["a", "b", "c"], ["a", "b"]])
        let successor = MemberIdentity(id: "c", incarnation: 99)
        for commit in [0, 1, 2] as [LogIndex] {
            XCTAssertTrue(mayAccept(successor, in: history, at: "a", commit: commit), "\(commit)")
        }
        XCTAssertFalse(mayAccept(MemberIdentity(id: "b", incarnation: 99), in: history, at: "a", commit: 2))
    }
    /// A member was replaced under the same name while this node was offline. Votes are recorded by name, so the new
    /// incarnation is accepted only as a leader. A removed one never is.
    func testOtherIncarnationOfAMemberIsAcceptedOnlyAsLeader() {
        let history = history([["a", "b", "c"], ["a", "b"]])
        for (sender, isHeard) in [(MemberIdentity(id: "b", incarnation: 99), true), (identity("c"), false)] {
            XCTAssertEqual(history.mayAccept(sender, asLeader: true, at: identity("a"), commit: 2), isHeard)
            XCTAssertFalse(mayAccept(sender, in: history, at: "a", commit: 2))
        }
    }
    func testOtherIncarnationOfAMemberGetsNoVote() {
        let node = Fixture.node("a")
        let vote = RequestVote(term: 2, isPreVote: false, lastEntry: EntryID(term: 1, index: 1))
        let sender = MemberIdentity(id: "b", incarnation: 99)
        node.step(.request(.requestVote(vote), from: sender, token: ReplyToken(5)), now: .zero)
        XCTAssertEqual(node.takeReady()?.dropped, [ReplyToken(5)])
    }
}
