import TandemAPI
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemNodeRuntime

final class StallTests: XCTestCase {
    private var detector = StallDetector()
    private let disk = DiskMonitor()
    private var now = Instant(nanoseconds: 1)
    private var status = ReplicaStatus(nodeID: "a", url: "http://a", kind: .voter, role: .follower)

    func testABackupIsStalledUntilItAppliesAnEntry() {
        XCTAssertNil(report(after: 60_000, primaryCommit: 9).stall, "idle time does not count")
        XCTAssertNil(report(after: 1500, primaryCommit: 9).stall)
        XCTAssertNotNil(report(after: 500, primaryCommit: 9).stall)
        status.appliedIndex = 1
        XCTAssertNil(report(after: 1, primaryCommit: 9).stall)
    }

    func testAHungDiskIsReportedButKeepsItsClientsWhileNoOtherNodeCommits() {
        disk.beginWrite(at: now)
        XCTAssertEqual(report(after: 1000).problems, [])
        let later = report(after: 9000)
        XCTAssertEqual(later.problems.map(\.name), [.diskStalled])
        XCTAssertNil(later.stall)
    }

    func testAPrimaryIsStalledAsSoonAsItIsReplacedDuringAWrite() {
        status.role = .leader
        disk.beginWrite(at: now)
        XCTAssertNil(report(after: 1000).stall)
        status.role = .follower
        XCTAssertNotNil(report(after: 200, primaryCommit: 9).stall)
    }

    private func report(after milliseconds: Int, primaryCommit: UInt64 = 0) -> ReplicaStatus {
        now = now + .milliseconds(milliseconds)
        var report = status
        detector.update(&report, primaryCommit: primaryCommit, disk: disk, now: now)
        return report
    }
}
