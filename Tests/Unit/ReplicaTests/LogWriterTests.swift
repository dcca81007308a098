import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import XCTest

@testable import TandemReplica

final class LogWriterTests: XCTestCase {
    /// Records the writer's reports.
    private final class Shell: BackgroundShell {
        let now = Instant.zero
        var acceptsProposals: [Bool] = []
        var persisted: [PersistToken] = []

        func report(_ input: ReplicaInput) {
            if case .diskSpace(let space) = input { acceptsProposals.append(space.acceptsProposals) }
            if case .persisted(let token) = input { persisted.append(token) }
        }

        func log(_ level: LogLevel, _ text: String, _ details: [String: String]) {}
    }

    /// B13: the current segment has space for smaller writes, but they would wait behind this one.
    func testB13DiskStaysFullWhileAWriteWaitsForSpace() throws {
        let segmentBytes = 2 << 20
        let replica = try TestReplica(["a"], segmentBytes: segmentBytes)
        let first = try replica.directory.log.entry(at: 1)
        let payload = [UInt8](repeating: 1, count: segmentBytes + 1)
        let large = Entry(id: EntryID(term: 1, index: 2), kind: .command, payload: payload, after: first.chain)
        replica.disk.setCapacity(replica.disk.usedBytes)
        let shell = Shell()
        var writer = LogWriter(directory: replica.directory)
        writer.batch = [Persist(token: PersistToken(1), entries: [large])]

        for _ in 0..<3 { _ = try writer.step(shell) }

        XCTAssertTrue(replica.directory.diskSpace.acceptsProposals, "a small write would fit")
        XCTAssertEqual(shell.acceptsProposals, [false])
        XCTAssertEqual(shell.persisted, [])
    }
}
