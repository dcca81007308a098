import TandemRaft
import XCTest

@testable import TandemReplica

final class PrimaryChangeLogTests: XCTestCase {
    private var changes = PrimaryChangeLog()

    private func isLogged(_ primary: NodeID?, term: UInt64, second: Int) -> Bool {
        changes.record(primary, in: Term(term), now: Instant.zero + .seconds(second))
    }

    func testLossAndReturnOfOnePrimaryAreLoggedOnceInTenSeconds() {
        XCTAssertTrue(isLogged("b", term: 2, second: 0))
        for second in 1...25 {
            let isDue = [1, 11, 21].contains(second)
            XCTAssertEqual(isLogged(nil, term: 2, second: second), isDue, "loss at \(second) s")
            XCTAssertEqual(isLogged("b", term: 2, second: second), isDue, "return at \(second) s")
        }
    }

    func testNewPrimaryOrTermIsAlwaysLogged() {
        XCTAssertTrue(isLogged("b", term: 2, second: 0))
        XCTAssertTrue(isLogged(nil, term: 2, second: 0))
        XCTAssertTrue(isLogged("b", term: 2, second: 0))
        XCTAssertFalse(isLogged(nil, term: 2, second: 0))
        XCTAssertTrue(isLogged("b", term: 3, second: 0))
        XCTAssertTrue(isLogged(nil, term: 3, second: 0))
        XCTAssertTrue(isLogged("b", term: 3, second: 0))
        XCTAssertTrue(isLogged(nil, term: 4, second: 0))
        XCTAssertTrue(isLogged("a", term: 4, second: 0))
    }
}
