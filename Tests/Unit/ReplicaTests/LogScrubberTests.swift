import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import XCTest

@testable import TandemReplica

final class LogScrubberTests: XCTestCase {
    private final class Shell: ScrubberShell {
        var now = Instant(nanoseconds: 1)
        var lines: [(text: String, details: [String: String])] = []
        let mustStop = false

        func report(_ input: ReplicaInput) {}

        func log(_ level: LogLevel, _ text: String, _ details: [String: String]) { lines.append((text, details)) }

        func copySource(for peer: Membership.Member, in cluster: ClusterID) -> any CopySource {
            preconditionFailure("the node has no peers")
        }
    }

    private let segment = "log/0000000001.log"

    /// A log whose last mark is corrupt, which loses no entry.
    private func makeCorruptLog(on disk: FaultyDisk) throws -> DataDirectory {
        let settings = StorageSettings(segmentBytes: 8192, firstSegmentBytes: 8192, preparesInBackground: false)
        let directory = try DataDirectory.open(on: disk, node: "a", incarnation: Incarnation(1), settings: settings)
        try directory.adopt(cluster: ClusterID(high: 7, low: 9), bootstrap: nil)
        let entry = Entry(id: EntryID(term: 1, index: 1), kind: .command, payload: [1, 2, 3], after: .empty)
        try directory.log.append([.append([entry])])
        let lastByte = try XCTUnwrap(disk.bytes(of: segment)?.lastIndex { $0 != 0 })
        disk.flip(bit: 0, ofByte: lastByte, in: segment)
        return directory
    }

    func testRepairOnAFullDiskIsLoggedOnceAndBacksOff() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try makeCorruptLog(on: disk)
        disk.setCapacity(disk.usedBytes)
        let shell = Shell()
        let start = shell.now
        var scrubber = LogScrubber(directory: directory, isWitness: false)
        scrubber.scan(every: .milliseconds(100), now: start)
        var attempts: [Duration] = []
        while shell.now < start + .seconds(20) {
            let operations = disk.operations
            let due = try XCTUnwrap(scrubber.step(shell))
            if disk.operations > operations { attempts.append(shell.now.since(start)) }
            shell.now = max(shell.now, due)
        }
        XCTAssertEqual(attempts, [0, 500, 1500, 3500, 7500, 15_500].map { Duration.milliseconds($0 as Int) })
        XCTAssertGreaterThan(scrubber.health.scrubs, 100, "the scrub continues meanwhile")
        XCTAssertEqual(shell.lines.map(\.text), ["can't repair a corrupt log segment yet"])
        XCTAssertEqual(shell.lines.first?.details["files"], segment)
        XCTAssertNotNil(shell.lines.first?.details["reason"])

        disk.setCapacity(nil)
        scrubber.scan(every: nil, now: shell.now)
        shell.now = try XCTUnwrap(scrubber.step(shell))
        XCTAssertNil(try scrubber.step(shell))
        XCTAssertEqual(directory.log.corruption, [])
        XCTAssertEqual(shell.lines.last?.text, "repaired a corrupt log segment; check the disk")
    }
}
