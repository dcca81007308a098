import TandemBroker
import TandemConsumers
import TandemRaft
import TandemSimulatedDisk
import TandemStateMachine
import TandemStorage
import TestSelection
import XCTest

@testable import TandemReplica
@testable import TandemRetention

extension CompactionTests {
    /// Fails each read of a replica's start and of its first compactions, once and from then on.
    func testReadErrorsChangeNoMessageAndNoQueue() throws {
        try skipUnlessExhaustive()
        try createQueue("jobs")
        try setRule("jobs") { $0.untilHandled = true }
        try send(to: "jobs")
        try perform(.consumer("jobs", .nack(lease(1, from: "jobs"), dead: true)))
        try send(2, to: "audit")
        for seconds in [12, 0] {
            try send(60, to: "jobs")
            try handle(60, of: "jobs")
            try run(for: seconds)
        }
        try send(3, to: "jobs")
        let old: TestReplica = replica
        let sound = old.disk.copy()
        try restart(old, on: sound)
        let reads = sound.reads
        XCTAssertNotEqual(replica.directory.base, old.directory.base, "the sweep includes a compaction")
        let messages = try stored()
        let queues = replica.core.applier.state.consumers
        for first in 1...reads {
            for last in [first, .max] {
                let faulty = old.disk.copy()
                faulty.failReads(first...last)
                do { try restart(old, on: faulty) } catch is StorageError {}
                try restart(old, on: faulty.restartProcess())
                let found = try stored()
                XCTAssertTrue(messages.allSatisfy(found.contains), "reads \(first) to \(last)")
                XCTAssertTrue(replica.core.applier.state.consumers == queues, "reads \(first) to \(last)")
            }
        }
        print("Read error sweep, replica: \(2 * reads) points")
    }

    private func restart(_ old: TestReplica, on disk: FaultyDisk) throws {
        let storage = StorageSettings(segmentBytes: 8192, firstSegmentBytes: 8192, preparesInBackground: false)
        let directory = try DataDirectory.open(on: disk, node: "a", incarnation: Incarnation(1), settings: storage)
        replica = try TestReplica(directory, on: disk, settings: old.core.settings, now: old.now)
        replica.core.context.step(.campaign)
        try run(for: 12)
    }
}
