import TandemRaft
import TandemReplica
import XCTest

final class PeerRouteTests: XCTestCase {
    /// Without a backoff, a candidate that asks once per second would keep using a moved voter's old address.
    func testFailingListedAddressIsRetriedWithGrowingBackoff() {
        var route = PeerRoute(listed: "old", flagged: nil)
        route.observe("new")
        var now = Instant.zero
        var tries = 0
        for _ in 1...100 {
            now = now + .seconds(1)
            let url = route.next(now: now)
            if url == "old" {
                tries += 1
                _ = route.failed(at: url, "refused", now: now)
            } else {
                route.answered(at: url)
            }
        }
        XCTAssertLessThanOrEqual(tries, 9)
        XCTAssertGreaterThan(tries, 5)
    }

    private let start = Instant(nanoseconds: 1_000_000_000)

    func testListedAddressIsAlwaysUsedWithoutAnAlternative() {
        var route = PeerRoute(listed: "old", flagged: "old")
        for step in 0..<10 {
            let now = start + .milliseconds(50 * step)
            XCTAssertEqual(route.next(now: now), "old")
            XCTAssertTrue(route.failed(at: "old", "refused", now: now))
        }
        XCTAssertEqual(route.failure?.url, "old")
        XCTAssertEqual(route.failure?.reason, "refused")
        XCTAssertNil(route.newAddress)
        route.answered(at: "old")
        XCTAssertNil(route.failure)
    }

    func testMovedPeerIsFoundAtItsReportedOrConfiguredAddress() {
        for isNamed in [true, false] {
            var route = PeerRoute(listed: "old", flagged: isNamed ? nil : "new")
            if isNamed { route.observe("new") }
            XCTAssertEqual(route.next(now: start), "old")
            XCTAssertTrue(route.failed(at: "old", "refused", now: start))
            XCTAssertEqual(route.next(now: start), "new")
            route.answered(at: "new")
            XCTAssertNil(route.newAddress, "one request may get lost")
            // The listed address is retried periodically.
            let later = start + .seconds(2)
            XCTAssertEqual(route.next(now: later), "old")
            XCTAssertEqual(route.next(now: later), "new")
            XCTAssertFalse(route.failed(at: "old", "refused", now: later), "the peer was last found elsewhere")
            XCTAssertEqual(route.newAddress, "new")
            XCTAssertEqual(route.current, "new")
        }
    }

    func testListedAddressIsPreferredOnceItWorksAgain() {
        var route = PeerRoute(listed: "old", flagged: "new")
        _ = route.failed(at: "old", "lost", now: start)
        route.answered(at: "new")
        XCTAssertEqual(route.next(now: start + .seconds(2)), "old")
        route.answered(at: "old")
        XCTAssertEqual(route.next(now: start + .seconds(9)), "old")
        XCTAssertNil(route.newAddress)
    }

    func testAllAddressesAreTriedInTurn() {
        var route = PeerRoute(listed: "old", flagged: "flag")
        route.observe("name")
        var tried: [String] = []
        for step in 0..<6 {
            let now = start + .seconds(2 * step)
            let url = route.next(now: now)
            tried.append(url)
            _ = route.failed(at: url, "refused", now: now)
            let other = route.next(now: now)
            tried.append(other)
            _ = route.failed(at: other, "refused", now: now)
        }
        XCTAssertEqual(Set(tried), ["old", "name", "flag"])
    }
}
