import XCTest

@testable import TandemHTTPServer

final class ExchangeStateTests: XCTestCase {
    func testResponseGivenBeforeTheHandlerReturnsIsSentWithoutSuspending() {
        var state = ExchangeState<Int>()
        XCTAssertEqual(state.answer(1), .keep)
        guard case .reply(1) = state.handlerReturned() else { return XCTFail("\(state.phase)") }
    }

    func testLateResponseResumesTheSuspendedConnectionOnce() {
        var state = ExchangeState<Int>()
        guard case .suspend = state.handlerReturned() else { return XCTFail("\(state.phase)") }
        XCTAssertTrue(state.isParked)
        XCTAssertEqual(state.answer(1), .resume)
        XCTAssertEqual(state.answer(2), .drop)
        XCTAssertEqual(state.takeResponse(), 1)
        XCTAssertNil(state.takeResponse())
    }

    func testOnlyTheFirstResponseIsSentIfAHandlerRespondsTwice() {
        var state = ExchangeState<Int>()
        XCTAssertEqual(state.answer(1), .keep)
        XCTAssertEqual(state.answer(2), .drop)
        guard case .reply(1) = state.handlerReturned() else { return XCTFail("\(state.phase)") }
        XCTAssertEqual(state.answer(3), .drop)
    }

    func testDisconnectWhileParkedIsReportedOnceAndDropsResponse() {
        var state = ExchangeState<Int>()
        _ = state.handlerReturned()
        XCTAssertTrue(state.peerIsGone().wasOwed)
        XCTAssertFalse(state.peerIsGone().wasOwed)
        XCTAssertEqual(state.answer(1), .drop)
        XCTAssertNil(state.takeResponse())
    }

    func testDisconnectAfterResponseIsNotReported() {
        var state = ExchangeState<Int>()
        _ = state.handlerReturned()
        XCTAssertEqual(state.answer(1), .resume)
        XCTAssertFalse(state.peerIsGone().wasOwed)
        XCTAssertNil(state.takeResponse())
    }
}
