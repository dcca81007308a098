import TandemBroker
import TandemRaft
import TandemStorage
import XCTest

@testable import TandemReplica

/// How often a backup updates a usage ledger with many recipients.
final class CatchUpLedgerTests: XCTestCase {
    private static let recipientCount = 8300

    func testCatchUpDelaysCostlyUpdatesButNotForever() throws {
        var replica = try TestReplica(["a", "b", "c"])
        let end = LogIndex(UInt64(3 * Self.recipientCount))
        for _ in 0..<2 {
            try receive(Self.recipientCount, commit: end, on: &replica)
            XCTAssertTrue(try updatesLedger(withinTenths: 12, commit: end, on: &replica))
        }
        try receive(1, commit: end, on: &replica)
        XCTAssertFalse(try updatesLedger(withinTenths: 30, commit: end, on: &replica))
        XCTAssertTrue(try updatesLedger(withinTenths: 30, commit: end, on: &replica), "a trim may wait for it")
    }

    func testBackupThatHasCaughtUpUpdatesWithTheNextTick() throws {
        var replica = try TestReplica(["a", "b", "c"])
        let end = LogIndex(UInt64(2 * Self.recipientCount + 2))
        for count in [Self.recipientCount, Self.recipientCount, 1] {
            try receive(count, commit: end, on: &replica)
            XCTAssertTrue(try updatesLedger(withinTenths: 12, commit: end, on: &replica))
        }
    }

    /// Appends and applies one message for each of the first `count` recipients.
    private func receive(_ count: Int, commit: LogIndex, on replica: inout TestReplica) throws {
        let summary = replica.directory.log.summary
        var entries: [Entry] = []
        for number in 0..<count {
            let id = EntryID(term: 2, index: summary.last.index.advanced(by: number + 1))
            let payload = Command.unstampedPayload(of: Draft(sender: "s", recipient: "r\(number)", content: ""))
            let chain = entries.last?.chain ?? summary.lastChain
            entries.append(Entry(id: id, kind: .command, payload: payload, after: chain))
        }
        let request = AppendEntries(term: 2, previous: summary.last, entries: entries, commit: commit)
        replica.turn(TestReplica.asked(.appendEntries(request), Told()))
        try replica.writeAll()
        while replica.core.applier.hasBacklog { replica.turn() }
    }

    /// Lets tenths of a second pass, in contact with the primary. Returns whether the ledger was updated.
    private func updatesLedger(withinTenths tenths: Int, commit: LogIndex, on replica: inout TestReplica) throws -> Bool
    {
        var hasUpdated = false
        for _ in 0..<tenths {
            replica.turn(after: .milliseconds(100))
            try receive(0, commit: commit, on: &replica)
            let work = replica.shell.work
            replica.shell.work = []
            for case .updateUsage(let update) in work {
                hasUpdated = true
                replica.turn(.diskWork(DiskWork.updateUsage(update).run(in: replica.directory) {}))
            }
        }
        return hasUpdated
    }
}
