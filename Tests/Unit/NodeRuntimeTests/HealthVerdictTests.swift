import TandemAPI
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemNodeRuntime

final class HealthVerdictTests: XCTestCase {
    private func verdict(lacksOlderCommits: Bool = false, hasSlowDisk: Bool = false) -> HealthVerdict {
        var status = ReplicaStatus(nodeID: "a", url: "http://a:1", kind: .voter, role: .leader)
        status.leader = Primary(id: "a", url: "http://a:1")
        status.commitIndex = 900
        status.members = [
            .init(id: "a", url: "http://a:1", kind: .voter, matchIndex: 900),
            .init(id: "b", url: "http://b:1", kind: .voter, matchIndex: 900),
            .init(id: "c", url: "http://c:1", kind: .voter, matchIndex: 500, lacksOlderCommits: lacksOlderCommits),
        ]
        status.members[1].hasSlowDisk = hasSlowDisk
        return status.verdict()
    }

    func testBackupThatLacksOnlyTheLatestWritesIsCurrent() {
        XCTAssertEqual(
            verdict(lacksOlderCommits: false),
            HealthVerdict(.ok, "a is the primary; 3 of 3 copies are current")
        )
    }

    func testVoterWithASlowDiskIsAWarning() {
        XCTAssertEqual(
            verdict(hasSlowDisk: true),
            HealthVerdict(.warning, "a is the primary; 3 of 3 copies are current; the disk of b is slow")
        )
    }

    func testBackupThatIsCatchingUpIsNotCurrent() {
        XCTAssertEqual(
            verdict(lacksOlderCommits: true),
            HealthVerdict(.warning, "a is the primary; 2 of 3 copies are current")
        )
    }
}
