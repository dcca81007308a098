import XCTest

@testable import TandemRaft

final class DiskSpeedTests: XCTestCase {
    private var speed = DiskSpeed()
    private var now = Instant(nanoseconds: 1)
    private var lastToken: UInt64 = 0

    private var isSlow: Bool { speed.slowAverage(at: now) != nil }

    private func begin(bytes: Int = 100) -> PersistToken {
        lastToken += 1
        let payload = [UInt8](repeating: 0, count: bytes)
        var write = Persist(token: PersistToken(lastToken))
        write.entries = [Entry(id: EntryID(term: 1, index: 1), kind: .command, payload: payload, after: .empty)]
        speed.begin(write, at: now)
        return write.token
    }

    private func write(_ pattern: [Int], times: Int = 1, bytes: Int = 100) {
        for milliseconds in repeatElement(pattern, count: times).joined() {
            let token = begin(bytes: bytes)
            now = now + .milliseconds(milliseconds)
            speed.end(through: token, at: now)
        }
    }

    func testFastWritesInBetweenDoNotHideASlowDisk() {
        write([500, 500, 500, 1], times: 5)
        XCTAssertEqual(speed.slowAverage(at: now).map { Int($0 / .milliseconds(1)) }, 366)
        write([1], times: 16)
        XCTAssertFalse(isSlow)
    }

    func testOnePauseIsNotSlowness() {
        write([5, 30_000, 5])
        XCTAssertFalse(isSlow)
    }

    func testTimeForLargeWritesDoesNotCount() {
        write([250], times: 16, bytes: 4 << 20)
        XCTAssertFalse(isSlow)
    }

    func testWaitForAnEarlierWriteDoesNotCount() {
        for token in (1...16).map({ _ in begin() }) {
            now = now + .milliseconds(60)
            speed.end(through: token, at: now)
        }
        XCTAssertFalse(isSlow)
    }

    func testIdleDiskIsSlowAgainOnlyIfItsNextWriteIs() {
        for milliseconds in [250, 1] {
            write([250], times: 16)
            now = now + .seconds(60)
            XCTAssertFalse(isSlow)
            write([milliseconds])
            XCTAssertEqual(isSlow, milliseconds == 250)
        }
    }
}
