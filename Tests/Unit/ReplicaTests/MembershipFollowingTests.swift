import TandemFormat
import TandemRaft
import TandemReplica
import XCTest

/// The changes that a primary makes when members move or are upgraded.
final class MembershipFollowingTests: XCTestCase {
    private let membership = Membership([
        .init(id: "a", kind: .voter, incarnation: 1, url: "http://a"),
        .init(id: "b", kind: .voter, incarnation: 2, url: "http://b"),
        .init(id: "w", kind: .witness, incarnation: 3, url: "http://w"),
    ])

    func testAddressesAreUpdatedOneMemberAtATime() {
        XCTAssertNil(MembershipChange.following(membership) { _ in nil })
        XCTAssertNil(MembershipChange.following(membership) { $0.url }, "no address changed")
        let change = MembershipChange.following(membership) { "\($0.url):2" }
        XCTAssertEqual(change, .move("a", url: "http://a:2"))
    }

    func testFormatIsRaisedOnlyOnceEveryMemberSupportsIt() {
        func change(_ offers: [NodeID: Format]) -> MembershipChange? {
            .raisingFormat(of: membership, floor: .first) { offers[$0] }
        }
        XCTAssertNil(change(["a": .latest, "b": .second]), "the witness's format is unknown")
        XCTAssertNil(change(["a": .latest, "b": .second, "w": .first]))
        XCTAssertNil(change(["a": .first, "b": .second, "w": .second]))
        XCTAssertEqual(change(["a": .latest, "b": .second, "w": .second]), .raise(.second))
        XCTAssertNil(MembershipChange.raisingFormat(of: membership.with(.latest), floor: .first) { _ in .latest })
    }

    func testFormatIsRaisedToTheFloorOnceAQuorumOfVotersSupportsIt() {
        let learner = Membership.Member(id: "l", kind: .learner, incarnation: 4, url: "http://l")
        func change(_ offers: [NodeID: Format]) -> MembershipChange? {
            .raisingFormat(of: Membership(membership.members + [learner]), floor: .seventh) { offers[$0] }
        }
        XCTAssertNil(change(["a": .latest, "l": .latest]), "a learner does not count")
        XCTAssertNil(change(["a": .latest, "b": .sixth, "w": .sixth, "l": .latest]))
        XCTAssertEqual(change(["a": .latest, "w": .latest]), .raise(.seventh))
        XCTAssertEqual(change(["a": .latest, "b": .seventh, "w": .first]), .raise(.seventh))
    }
}
