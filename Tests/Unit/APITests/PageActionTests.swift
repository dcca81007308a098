import TandemBroker
import TandemMessageQueries
import XCTest

@testable import TandemSharedAPI

final class PageActionTests: XCTestCase {
    private var query = MessageQuery(after: 10, through: 100, limit: 2)

    private func action(
        messages count: Int,
        size: Int = 1,
        more: Bool,
        removedThrough: UInt64? = nil,
        waits: Bool = false
    ) -> PageAction {
        let draft = Draft(sender: "alice", recipient: "bob", content: String(repeating: "x", count: size))
        let messages = (0..<count).map { Message(draft, id: 20 + UInt64($0), hlc: .zero) }
        let page = QueryResult(messages: messages, more: more, scannedThrough: 50, forgottenThrough: removedThrough)
        return PageAction(for: page, of: query, waits: waits)
    }

    func testFullPageAndLastPageAreSent() {
        XCTAssertEqual(action(messages: 2, more: true), .respond)
        XCTAssertEqual(action(messages: 1, more: false), .respond)
        XCTAssertEqual(action(messages: 0, more: false), .respond)
    }

    func testPageWithSpaceReadsOn() {
        XCTAssertEqual(action(messages: 0, more: true), .readOn)
        XCTAssertEqual(action(messages: 1, more: true), .readOn)
    }

    func testLongPollWaitsOnlyAtTheEndOfTheLog() {
        XCTAssertEqual(action(messages: 0, more: false, waits: true), .awaitMessages)
        XCTAssertEqual(action(messages: 0, more: true, waits: true), .readOn)
        XCTAssertEqual(action(messages: 1, more: false, waits: true), .respond)
    }

    func testGapIsReportedOnlyToAReaderThatResumes() {
        XCTAssertEqual(action(messages: 1, more: false, removedThrough: 15), .respond)
        query.endsBeforeGap = true
        XCTAssertEqual(action(messages: 1, more: false, removedThrough: 15), .reportGap(through: 15))
        XCTAssertEqual(action(messages: 0, more: false, removedThrough: 15, waits: true), .reportGap(through: 15))
    }

    func testOnlyAProbeThatIsCutShortWaitsForMemory() {
        let size = PageAction.probeBytes
        XCTAssertEqual(action(messages: 1, size: size, more: true), .readOn)
        query.bytesMax = size
        XCTAssertEqual(action(messages: 1, size: size, more: false), .respond)
        XCTAssertEqual(action(messages: 2, more: true), .respond)
        query.endsBeforeGap = true
        guard case .awaitMemory(let droppedBytes) = action(messages: 1, size: size, more: true, removedThrough: 15)
        else { return XCTFail("the probe did not wait for memory") }
        XCTAssertGreaterThanOrEqual(droppedBytes, size)
    }
}
