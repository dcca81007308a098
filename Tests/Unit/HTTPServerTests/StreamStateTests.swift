import XCTest

@testable import TandemHTTPServer

final class StreamStateTests: XCTestCase {
    func testWaitingEventLoopIsWokenOnlyOnce() {
        var state = StreamState(bufferBytesMax: 10)
        XCTAssertEqual(state.write([1]), .none)
        XCTAssertEqual(state.next(atMost: 10), .bytes([1]))
        XCTAssertEqual(state.next(atMost: 10), .wait)
        XCTAssertEqual(state.write([2]), .tell)
        XCTAssertEqual(state.write([3]), .none)
        XCTAssertTrue(state.stopWaiting())
        XCTAssertFalse(state.stopWaiting())
        XCTAssertEqual(state.next(atMost: 10), .bytes([2, 3]))
    }

    func testChunkDoesNotExceedRequestedSize() {
        var state = StreamState(first: [1, 2, 3], bufferBytesMax: 10)
        XCTAssertEqual(state.next(atMost: 2), .bytes([1, 2]))
        XCTAssertEqual(state.bufferedBytes, 1)
        XCTAssertEqual(state.next(atMost: 2), .bytes([3]))
        XCTAssertEqual(state.next(atMost: 2), .wait)
    }

    func testChunkEndsAtEventBoundary() {
        var state = StreamState(first: Array("a\n\nb\nc\n\n".utf8), bufferBytesMax: 20)
        XCTAssertEqual(state.write(Array("d\n\n".utf8)), .none)
        for chunk in ["a\n\n", "b\nc\n\n", "d\n\n"] {
            XCTAssertEqual(state.next(atMost: 6), .bytes(ArraySlice(chunk.utf8)))
        }
    }

    func testFinishedStreamSendsItsBufferedBytesBeforeEnding() {
        var state = StreamState(bufferBytesMax: 10)
        XCTAssertEqual(state.write([1]), .none)
        XCTAssertEqual(state.finish(), .none)
        XCTAssertEqual(state.write([2]), .refused)
        XCTAssertEqual(state.next(atMost: 10), .bytes([1]))
        XCTAssertEqual(state.next(atMost: 10), .end)
        XCTAssertTrue(state.end())
        XCTAssertFalse(state.end())
    }

    func testOversizedWriteIsBufferedButNextWriteAbortsStream() {
        var state = StreamState(bufferBytesMax: 2)
        XCTAssertEqual(state.write([1, 2, 3]), .none)
        XCTAssertEqual(state.write([4]), .tell)
        XCTAssertEqual(state.phase, .cut)
        XCTAssertEqual(state.next(atMost: 10), .abort)
        XCTAssertEqual(state.write([5]), .refused)
    }
}
