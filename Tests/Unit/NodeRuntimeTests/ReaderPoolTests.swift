import Synchronization
import XCTest

@testable import TandemNodeRuntime

/// How the pool shares threads between subscribers that are catching up and other reads.
final class ReaderPoolTests: XCTestCase {
    private final class Ended: Sendable {
        let names = Mutex<[String]>([])

        func note(_ name: String) { names.withLock { $0.append(name) } }
    }

    func testCatchingUpSubscribersLeaveOneThreadForOtherReads() {
        let pool = ReaderPool(threads: 2, waitingMax: 100)
        let (gate, ended) = (DispatchSemaphore(value: 0), Ended())
        for number in 1...10 {
            XCTAssertTrue(
                pool.run(forFollower: true) {
                    gate.wait()
                    ended.note("follower \(number)")
                }
            )
        }
        let other = expectation(description: "somebody else is served")
        XCTAssertTrue(pool.run { other.fulfill() })
        wait(for: [other], timeout: 60)
        let last = expectation(description: "the followers are served too")
        XCTAssertTrue(pool.run(forFollower: true) { last.fulfill() })
        for _ in 1...10 { gate.signal() }
        wait(for: [last], timeout: 60)
        XCTAssertEqual(ended.names.withLock { $0 }, (1...10).map { "follower \($0)" })
    }

    func testSingleThreadAlternatesBetweenSubscribersAndOtherReads() {
        let pool = ReaderPool(threads: 1, waitingMax: 100)
        let (gate, ended) = (DispatchSemaphore(value: 0), Ended())
        let begun = expectation(description: "the thread is busy")
        XCTAssertTrue(
            pool.run {
                begun.fulfill()
                gate.wait()
            }
        )
        wait(for: [begun], timeout: 60)
        for _ in 1...3 {
            XCTAssertTrue(pool.run(forFollower: true) { ended.note("follower") })
            XCTAssertTrue(pool.run { ended.note("other") })
        }
        let last = expectation(description: "all are served")
        XCTAssertTrue(pool.run { last.fulfill() })
        gate.signal()
        wait(for: [last], timeout: 60)
        XCTAssertEqual(ended.names.withLock { $0 }, ["follower", "other", "follower", "other", "follower", "other"])
    }

    func testReadIsRejectedIfItsQueueIsFull() {
        let pool = ReaderPool(threads: 1, waitingMax: 1)
        let (begun, gate) = (expectation(description: "the first one runs"), DispatchSemaphore(value: 0))
        XCTAssertTrue(
            pool.run {
                begun.fulfill()
                gate.wait()
            }
        )
        wait(for: [begun], timeout: 60)
        XCTAssertTrue(pool.run {})
        XCTAssertTrue(pool.run(forFollower: true) {})
        XCTAssertFalse(pool.run {})
        gate.signal()
    }
}
