import TandemRaft
import XCTest

@testable import TandemReplica

final class TicketTableTests: XCTestCase {
    func testPruningKeepsPendingValuesUntilTheyExpire() {
        var table = TicketTable<UInt64>()
        let numbers: ClosedRange<UInt64> = 1...3000
        for number in numbers {
            let ticket = table.add(number, expiry: Instant(nanoseconds: number))
            if number % 100 != 1 { XCTAssertEqual(table.remove(ticket), number) }
            table.prune(now: .zero)
        }
        XCTAssertEqual(table.count, 30)
        for number in numbers { XCTAssertEqual(table.contains(Ticket(number)), number % 100 == 1) }
        XCTAssertNil(table.remove(Ticket(0)))
        XCTAssertNil(table.remove(Ticket(3001)))
        table.prune(now: Instant(nanoseconds: 2801))
        XCTAssertEqual(table.values, [2901])
        XCTAssertEqual(table.count, 1)
    }
}
