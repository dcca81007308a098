import TandemRaft
import XCTest

/// How many appends a leader with the default settings sends before the first is acknowledged.
final class AppendWindowTests: XCTestCase {
    private var node = Fixture.node()
    private var now = Instant.zero

    private func lead(roundTrip: Duration) {
        node = Fixture.node()
        now = .zero
        Fixture.elect(node)
        node.step(.roundTrip(roundTrip, to: "b"), now: now)
        acknowledge(2, after: .zero)
    }

    /// - Returns: the number of appends that the acknowledgement released.
    @discardableResult
    private func acknowledge(_ match: LogIndex, after time: Duration) -> Int {
        now = now + time
        node.receive(.appendEntries(.init(term: 2, outcome: .accepted(match: match))), from: "b", now: now)
        return node.persistAll(now: now).appends(to: "b").count
    }

    /// - Returns: the number of appends that were sent.
    private func propose(_ count: Int, bytes: Int = 1, every interval: Duration = .zero) -> Int {
        (0..<count).reduce(0) { sent, _ in
            now = now + interval
            node.step(.propose(Proposal(ticket: 1, payloads: [[UInt8](repeating: 1, count: bytes)])), now: now)
            return sent + node.persistAll(now: now).appends(to: "b").count
        }
    }

    func testWindowGrowsWithTheRoundTrip() {
        for (microseconds, size) in [(0, 1), (900, 1), (2000, 4), (10_000, 16)] {
            lead(roundTrip: .microseconds(microseconds))
            XCTAssertEqual(propose(20, every: .milliseconds(1)), size, "\(microseconds) µs")
        }
    }

    func testSecondHalfOfTheWindowIsPaced() throws {
        lead(roundTrip: .milliseconds(16))
        XCTAssertEqual(propose(20), 8)
        node.step(.deadline, now: now)
        let deadline = try XCTUnwrap(node.persistAll(now: now).last).deadline
        XCTAssertEqual(deadline, now + .milliseconds(1))
        node.step(.deadline, now: deadline)
        XCTAssertEqual(node.persistAll(now: deadline).appends(to: "b").map(\.entries.count), [12])
    }

    func testLargeAppendsArePipelinedOnlyWhileTheLinkKeepsUp() {
        for (milliseconds, released) in [(20, 2), (100, 1)] {
            lead(roundTrip: .milliseconds(20))
            XCTAssertEqual(propose(4, bytes: 600_000), 1)
            XCTAssertEqual(acknowledge(3, after: .milliseconds(milliseconds)), released)
        }
    }
}
