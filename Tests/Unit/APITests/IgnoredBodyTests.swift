import APITestSupport
import HTTPTypes
import Logging
import Synchronization
import TandemHTTPServer
import XCTest

@testable import TandemHTTPAPI

final class IgnoredBodyTests: XCTestCase {
    private let lines = LogLines()
    private var count: Int { lines.all.withLock { $0.count } }

    func testWarningIsRepeatedOnceAMinute() throws {
        let warning = IgnoredBodyWarning(logger: lines.logger(level: .warning))
        let request = try Request.reading(.get, "/messages", headers: [:], body: Array("hello".utf8))
        let start = ContinuousClock.now
        for (seconds, expected) in [(0, 1), (59, 1), (60, 2), (119, 2)] {
            warning.check(request, now: start + .seconds(seconds))
            XCTAssertEqual(count, expected, "after \(seconds) s")
        }
    }

    func testDiscardedBodyIsReportedButNoEmptyOne() throws {
        let warning = IgnoredBodyWarning(logger: lines.logger(level: .warning))
        let empty: [HTTPFields] = [[:], [.contentLength: "0"], [.transferEncoding: "chunked"]]
        for headers in empty { warning.check(try Request.reading(.get, "/messages", headers: headers, body: [])) }
        XCTAssertEqual(count, 0)
        warning.check(try Request.reading(.get, "/messages", headers: [.contentLength: "5"], body: []))
        XCTAssertEqual(count, 1)
    }
}
