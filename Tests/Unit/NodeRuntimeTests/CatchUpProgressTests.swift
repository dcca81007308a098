import TandemAPI
import TandemRaft
import XCTest

@testable import TandemNodeRuntime

final class CatchUpProgressTests: XCTestCase {
    private var status = ReplicaStatus(nodeID: "b", url: "http://b:1", kind: .learner, role: .follower)
    private var detector = CatchUpDetector()
    private var estimator = CatchUpEstimator()

    func testEstimateFollowsTheRecentRate() {
        status.catchUpGoal = 10_000
        XCTAssertEqual(progress(at: 0, copied: 0), expected("copying", 0, of: 10_000, seconds: nil))
        XCTAssertEqual(progress(at: 5, copied: 5000), expected("copying", 5000, of: 10_000, seconds: 5))
        XCTAssertEqual(progress(at: 10, copied: 5500), expected("copying", 5500, of: 10_000, seconds: 45))
        XCTAssertEqual(progress(at: 15, copied: 5500), expected("copying", 5500, of: 10_000, seconds: nil))
    }

    func testNewWritesCountAgainstTheRate() {
        status.catchUpGoal = 1000
        _ = progress(at: 0, copied: 0)
        status.catchUpGoal = 1100
        XCTAssertEqual(progress(at: 1, copied: 200)?.secondsLeft, 9)
        status.catchUpGoal = 1500
        XCTAssertEqual(progress(at: 2, copied: 400), expected("copying", 400, of: 1500, seconds: nil))
    }

    func testFirstUnfinishedStageIsShownAndTheSlowestDecidesTheEstimate() {
        status.catchUpGoal = 1000
        _ = progress(at: 0, copied: 0, indexed: 0)
        XCTAssertEqual(progress(at: 1, copied: 500, indexed: 100), expected("copying", 500, of: 1000, seconds: 9))
        XCTAssertEqual(
            progress(at: 2, copied: 1000, applied: 800, indexed: 200),
            expected("applying", 800, of: 1000, seconds: 8)
        )
        status.catchUpGoal = nil
        status.isIndexing = true
        XCTAssertEqual(progress(at: 3, copied: 1000, indexed: 300), expected("indexing", 300, of: 1000, seconds: 7))
        status.isIndexing = false
        XCTAssertNil(progress(at: 4, copied: 1000, indexed: 990))
    }

    func testEntriesThatASnapshotSkipsAreNotProgress() {
        status.catchUpGoal = 10_000
        _ = progress(at: 0, copied: 0)
        status.oldestIndex = 9001
        XCTAssertEqual(progress(at: 1, copied: 9000), expected("copying", 0, of: 1000, seconds: nil))
        XCTAssertEqual(progress(at: 2, copied: 9100), expected("copying", 100, of: 1000, seconds: 9))
    }

    func testLagIsACatchUpOnlyAfterAStartOrAnAbsence() {
        XCTAssertEqual(goal(at: 0, primaryCommit: 100, isReady: false), 100)
        XCTAssertEqual(goal(at: 1, primaryCommit: 200, isReady: false), 200)
        XCTAssertNil(goal(at: 2, primaryCommit: 200, isReady: true))
        XCTAssertNil(goal(at: 3, primaryCommit: 900, isReady: false))
        XCTAssertEqual(goal(at: 9, primaryCommit: 950, isReady: false), 950)
    }

    func testGoalOutlastsThePrimaryUntilAnotherOneSetsIt() {
        XCTAssertEqual(goal(at: 0, primaryCommit: 900, isReady: false), 900)
        status.problems = [.init(name: .noPrimary, detail: "")]
        XCTAssertEqual(goal(at: 1, primaryCommit: 0, isReady: false), 900)
        status.problems = []
        XCTAssertEqual(goal(at: 2, primaryCommit: 800, isReady: false), 800)
        status.role = .leader
        XCTAssertNil(goal(at: 3, primaryCommit: 0, isReady: false))
    }

    func testRemovedNodeIsNotCatchingUp() {
        XCTAssertEqual(goal(at: 0, primaryCommit: 900, isReady: false), 900)
        status.problems = [.init(name: .notAMember, detail: "")]
        XCTAssertNil(goal(at: 1, primaryCommit: 0, isReady: false))
    }

    func testOnlyAnIncompleteNodeWarnsAgainstItsPromotion() {
        status.problems = [.init(name: .noPrimary, detail: "")]
        status.warnAgainstPromotionIfIncomplete()
        XCTAssertEqual(status.problems[0].detail, "")
        status.lacksCarries = true
        status.warnAgainstPromotionIfIncomplete()
        XCTAssertTrue(status.problems[0].detail.hasPrefix(" This node has not finished catching up from a snapshot"))
    }

    private func goal(at second: Int, primaryCommit: UInt64, isReady: Bool) -> UInt64? {
        status.isReady = isReady
        detector.update(&status, primaryCommit: primaryCommit, contact: Instant.zero + .seconds(second))
        return status.catchUpGoal
    }

    private func progress(
        at second: Int,
        copied: UInt64,
        applied: UInt64? = nil,
        indexed: UInt64? = nil
    ) -> ClusterStatus.CatchUp? {
        status.lastIndex = copied
        status.appliedIndex = applied ?? copied
        return estimator.update(status, indexed: indexed, now: Instant.zero + .seconds(second))
    }

    private func expected(_ stage: String, _ done: UInt64, of all: UInt64, seconds: UInt64?) -> ClusterStatus.CatchUp {
        ClusterStatus.CatchUp(stage: stage, doneEntries: done, totalEntries: all, secondsLeft: seconds)
    }
}
