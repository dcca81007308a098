import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

/// B1, B9: a vote costs one write and one sync, and then survives crashes and disk faults.
final class VoteTests: StorageTestCase {
    private let faults: [FaultyDisk.Fault] = [.powerCutBefore, .powerCutAfter, .powerCutWithin]
    private let fates: [PowerLossEffect] = [.lost, .kept, .drawn]

    private func vote(_ term: Term, _ token: UInt64) -> Persist {
        Persist(token: PersistToken(token), hardState: HardState(term: term, vote: "b"))
    }

    func testVoteCostsOneWriteAndOneSync() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        for term in 2...9 as ClosedRange<UInt64> {
            let before = disk.operations
            try directory.persist([vote(Term(term), term)])
            XCTAssertEqual(disk.operations - before, 2)
            // The vote survives the loss of all unsynced data.
            let found = try openFormed(disk.reboot(.lost))
            XCTAssertEqual(found.recovered.hardState, HardState(term: Term(term), vote: "b"))
        }
    }

    /// Cuts the power before, during and after each operation, including the copy to the second slot.
    func testB9LastVoteSurvivesPowerCutAtEveryOperation() throws {
        try skipUnlessExhaustive()
        func run(on disk: FaultyDisk, promised: inout [Term]) throws {
            let directory = try openFormed(disk)
            for term in 1...12 as ClosedRange<UInt64> {
                promised.append(Term(term))
                try directory.persist([vote(Term(term), term)])
                promised = [Term(term)]
                if term % 3 == 0 { try directory.copyVote() }
                if term % 5 == 0 { try directory.seal() }
            }
        }
        let rehearsal = FaultyDisk(seed: 0)
        var none: [Term] = [.zero]
        try run(on: rehearsal, promised: &none)
        for operation in 1...rehearsal.operations {
            for fault in faults {
                for seed in 0..<4 as Range<UInt64> {
                    let disk = FaultyDisk(seed: seed)
                    disk.inject(fault, at: operation)
                    var promised: [Term] = [.zero]
                    XCTAssertThrowsError(try run(on: disk, promised: &promised))
                    let found = try openFormed(disk.reboot()).recovered.hardState.term
                    XCTAssertTrue(promised.contains(found), "\(operation) \(fault): \(found), not \(promised)")
                }
            }
        }
    }

    /// A process is killed between write and sync, so the next one reads a vote that may never reach the disk. If the
    /// power fails during that startup, a torn write must not destroy the previous vote.
    func testB1UnsyncedVoteOfKilledProcessNeverCorruptsPreviousVote() throws {
        try skipUnlessExhaustive()
        try assertAnUnsyncedVoteIsNotBuiltOn(.powerCutAfter, operation: 1)
    }

    /// After a failed sync, another sync would report success without writing the vote.
    func testB11VoteWithFailedSyncNeverCorruptsPreviousVote() throws {
        try skipUnlessExhaustive()
        try assertAnUnsyncedVoteIsNotBuiltOn(.error, operation: 2)
    }

    private func assertAnUnsyncedVoteIsNotBuiltOn(_ first: FaultyDisk.Fault, operation: Int) throws {
        for seed in 0..<16 as Range<UInt64> {
            let disk = FaultyDisk(seed: seed)
            let directory = try openFormed(disk)
            try directory.persist([vote(5, 1)])
            disk.inject(first, at: disk.operations + operation)
            XCTAssertThrowsError(try directory.persist([vote(6, 2)]))
            let rehearsal = disk.restartProcess()
            XCTAssertEqual(try openFormed(rehearsal).recovered.hardState.term, 6)
            for operation in 1...rehearsal.operations {
                for (fault, fate) in faults.flatMap({ fault in fates.map { (fault, $0) } }) {
                    let again = disk.restartProcess()
                    again.inject(fault, at: operation)
                    XCTAssertThrowsError(try openFormed(again))
                    let found = try openFormed(again.reboot(fate)).recovered.hardState.term
                    XCTAssertTrue([5, 6].contains(found), "seed \(seed), \(operation) \(fault) \(fate): \(found)")
                }
            }
        }
    }

    func testVoteStoredInBothSlotsSurvivesCorruptionOfEither() throws {
        for finish in ["copyVote", "seal", "close"] {
            let disk = FaultyDisk(seed: 1)
            let directory = try openFormed(disk)
            for term in 5...6 as ClosedRange<UInt64> {
                try directory.persist([vote(Term(term), term)])
                switch finish {
                case "copyVote": try directory.copyVote()
                case "seal": try directory.seal()
                default: if term == 6 { try directory.close() }
                }
                guard finish != "close" || term == 6 else { continue }
                for place in [0, 4096] {
                    let copy = disk.reboot(.lost)
                    copy.flip(bit: 1, ofByte: place + 40, in: "vote")
                    let found = try openFormed(copy).recovered.hardState
                    XCTAssertEqual(found, HardState(term: Term(term), vote: "b"), "\(finish), place \(place)")
                }
            }
        }
    }

    func testCopyingAVoteThatIsInBothSlotsWritesNothing() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        try directory.persist([vote(5, 1)])
        try directory.copyVote()
        let before = disk.operations
        try directory.copyVote()
        XCTAssertEqual(disk.operations, before)
    }
}
