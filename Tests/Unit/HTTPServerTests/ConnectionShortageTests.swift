import TandemThreads
import XCTest

@testable import TandemHTTPServer

final class ConnectionShortageTests: XCTestCase {
    func testShortageLastsUntilAMinuteAfterTheLastRefusal() {
        let start = MonotonicInstant.now
        var shortage = ConnectionShortage()
        XCTAssertFalse(shortage.isActive(at: start))
        XCTAssertTrue(shortage.recordRefusal(at: start))
        XCTAssertFalse(shortage.recordRefusal(at: start + .seconds(59)))
        XCTAssertTrue(shortage.isActive(at: start + .seconds(118)))
        XCTAssertFalse(shortage.isActive(at: start + .seconds(119)))
        XCTAssertTrue(shortage.recordRefusal(at: start + .seconds(119)))
    }
}
