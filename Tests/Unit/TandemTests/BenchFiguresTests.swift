import XCTest

@testable import TandemClientCommands
@testable import TandemCommandSupport

final class BenchFiguresTests: XCTestCase {
    func testQuantilesIncludeMergedLatencies() {
        var (one, other) = (BenchFigures(), BenchFigures())
        for milliseconds in 1...60 { one.succeed(after: .milliseconds(milliseconds)) }
        for milliseconds in 61...100 { other.succeed(after: .milliseconds(milliseconds)) }
        one.add(other)
        XCTAssertEqual(one.requests, 100)
        XCTAssertEqual(one.milliseconds(of: [0, 0.5, 0.9, 0.99, 1]), [1, 50, 90, 99, 100])
    }

    func testFailuresAreListedMostFrequentFirst() {
        var figures = BenchFigures()
        for reason in ["refused", "status 503", "status 503"] { figures.fail(reason) }
        figures.succeed(after: .milliseconds(2))
        figures.duration = .seconds(1)
        XCTAssertEqual(figures.reasons, "2 × status 503, 1 × refused")
        let report = BenchReport(figures, clients: 3, batch: 10)
        XCTAssertEqual(report.messages, 10)
        XCTAssertEqual(report.failed, 3)
        XCTAssertTrue(report.text.contains("3 requests failed: 2 × status 503, 1 × refused"), report.text)
    }
}
