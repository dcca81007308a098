import TandemRaft
import TandemReplica
import XCTest

/// When a backup counts as caught up. Times are in milliseconds.
final class PrimaryProgressTests: XCTestCase {
    private var progress = PrimaryProgress()

    private func goal(_ commit: UInt64, at time: UInt64) -> LogIndex {
        progress.observe(LogIndex(commit), from: "a", now: Instant(nanoseconds: time * 1_000_000))
        return progress.goal(under: "a")
    }

    func testCatchUpTargetOfAReturningBackupIsTheLatestCommit() {
        XCTAssertEqual(goal(500, at: 5000), 500)
        XCTAssertEqual(goal(900, at: 60_000), 900, "away again")
    }

    func testNewPrimaryResetsTheCatchUpTarget() {
        XCTAssertEqual(goal(500, at: 5000), 500)
        XCTAssertEqual(progress.goal(under: "b"), 0)
        progress.observe(700, from: "b", now: Instant(nanoseconds: 5_100_000_000))
        XCTAssertEqual(progress.goal(under: "b"), 700)
    }

    func testCatchUpTargetExcludesCommitsOfTheLastSecond() {
        _ = goal(100, at: 5000)
        XCTAssertEqual(goal(200, at: 5500), 100)
        XCTAssertEqual(goal(300, at: 6000), 100)
        XCTAssertEqual(goal(400, at: 6500), 100)
        XCTAssertEqual(goal(500, at: 7000), 300)
    }
}
