import TandemRaft
import XCTest

@testable import TandemReplica
@testable import TandemStorage

final class ScrubScheduleTests: XCTestCase {
    /// The steps of 256 KiB that a scrub with an interval of one hour takes in ten minutes.
    private func steps(logBytes: Int, bytesMax: Int = 1 << 30, appended: Int = 0) -> Int {
        var schedule = ScrubSchedule(interval: .seconds(3600), bytesMax: bytesMax, now: .zero)
        var steps = 0
        while let due = schedule.due, due < .zero + .seconds(600) {
            schedule.read(ScrubCursor.Step(bytes: 256 << 10), of: logBytes, appended: appended, now: due)
            steps += 1
        }
        return steps
    }

    func testIdleRateHasALimit() {
        XCTAssertEqual(steps(logBytes: 1 << 29), 342)
        XCTAssertEqual(steps(logBytes: 1 << 30), 683)
        XCTAssertEqual(steps(logBytes: 10 << 30), 683)
        XCTAssertEqual(steps(logBytes: 10 << 30, bytesMax: .max), 6827)
    }

    func testWritesRaiseTheLimitUpToOneScanInEachInterval() {
        XCTAssertEqual(steps(logBytes: 10 << 30, appended: 128 << 10), 1366)
        XCTAssertEqual(steps(logBytes: 10 << 30, appended: 1 << 30), 6827)
    }
}
