import TandemClient
import XCTest

@testable import TandemClientCommands
@testable import TandemCommandSupport

/// Signal handling and wait notices.
final class ProcessTests: XCTestCase {
    func testSignalsWithinOneSecondCountAsOneStopRequest() {
        let start = ContinuousClock.now
        var requests = StopRequests()
        XCTAssertEqual(requests.receive(at: start), .stop)
        XCTAssertEqual(requests.receive(at: start + .milliseconds(2)), .passOver)
        XCTAssertEqual(requests.receive(at: start + .milliseconds(900)), .passOver)
        XCTAssertEqual(requests.receive(at: start + .milliseconds(1100)), .endAtOnce)
    }

    func testWaitLongerThanASecondIsReportedOnce() {
        let notice = WaitNotice()
        func overdue(after seconds: Int) -> String? { notice.overdue(at: .now + .seconds(seconds)) }
        XCTAssertNil(overdue(after: 5), "nothing is under way")
        notice.note(.began(node: "http://a"))
        XCTAssertNil(overdue(after: 0))
        XCTAssertEqual(overdue(after: 2), "no response from http://a yet")
        XCTAssertNil(overdue(after: 3))
        notice.note(.ended(isDone: true))
        notice.note(.began(node: "http://a"))
        notice.note(.waits(because: TandemError(.unavailable, "nobody listens at http://a")))
        // A new call after a timeout continues the same wait.
        notice.note(.began(node: "http://a"))
        XCTAssertEqual(overdue(after: 2), "nobody listens at http://a")
    }
}
