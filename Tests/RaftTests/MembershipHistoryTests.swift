import XCTest

@testable import Raft

/// Whom a node hears, by the memberships that its log has.
final class MembershipHistoryTests: XCTestCase {
    private func identity(_ id: NodeID) -> MemberIdentity { MemberIdentity(id: id, incarnation: 1) }

    /// The members after each change; all of them are committed.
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

    func testC15WhoWasRemovedIsNotHeard() {
        let history = history([["a", "b", "c"], ["a", "b"]])
        XCTAssertTrue(mayAccept(identity("b"), in: history, at: "a", commit: 2))
        XCTAssertTrue(mayAccept(identity("d"), in: history, at: "a", commit: 2), "it may bring its own entry")
        XCTAssertFalse(mayAccept(identity("c"), in: history, at: "a", commit: 2))
        XCTAssertTrue(mayAccept(identity("c"), in: history, at: "a", commit: 1), "its removal may come to nothing")
    }

    func testC15WhoWasRemovedItselfDoesNotHearWhoWentBefore() {
        let history = history([["a", "b", "c"], ["a", "c"], ["a"]])
        XCTAssertFalse(mayAccept(identity("b"), in: history, at: "c", commit: 3))
        XCTAssertTrue(mayAccept(identity("a"), in: history, at: "c", commit: 3))
    }

    /// Somebody was replaced under its name while this node was away, and leads.
    func testANameThatWasGivenUpMayBeAnothers() {
        let history = history([["a", "b", "c"], ["a", "b"]])
        let successor = MemberIdentity(id: "c", incarnation: 99)
        for commit in [0, 1, 2] as [LogIndex] {
            XCTAssertTrue(mayAccept(successor, in: history, at: "a", commit: commit), "\(commit)")
        }
        XCTAssertFalse(mayAccept(MemberIdentity(id: "b", incarnation: 99), in: history, at: "a", commit: 2))
    }
    /// Somebody was replaced under its name while this node was away. Votes are noted by name, so only a leader is
    /// heard, and never one that was removed.
    func testAnothersNameIsHeardFromALeader() {
        let history = history([["a", "b", "c"], ["a", "b"]])
        for (sender, isHeard) in [(MemberIdentity(id: "b", incarnation: 99), true), (identity("c"), false)] {
            XCTAssertEqual(history.mayAccept(sender, asLeader: true, at: identity("a"), commit: 2), isHeard)
            XCTAssertFalse(mayAccept(sender, in: history, at: "a", commit: 2))
        }
    }
    func testAnotherNodeOfAMembersNameGetsNoVote() {
        let node = Fixture.node("a")
        let vote = RequestVote(term: 2, isPreVote: false, lastEntry: EntryID(term: 1, index: 1))
        let sender = MemberIdentity(id: "b", incarnation: 99)
        node.step(.request(.requestVote(vote), from: sender, token: ReplyToken(5)), now: .zero)
        XCTAssertEqual(node.takeReady()?.dropped, [ReplyToken(5)])
    }
}
