import TandemBroker
import TandemRaft
import TandemRetention
import XCTest

@testable import TandemReplica

// Batches whose messages have their own keys.
extension CompactionTests {
    func testOverlappingBatchWaitsForTheKeysInFlightAndTakesNone() throws {
        let (first, second, third) = (propose(1...2), propose(2...3), propose(3...3))
        try settle()
        guard case .committed(let ids, _, _)? = first.all.first, case .committed(let last, _, _)? = third.all.first
        else { return XCTFail("refused") }
        XCTAssertEqual(takenIDs(of: second.all.first), [0: ids.upperBound...ids.upperBound, 1: last])
    }

    func testCompactedKeysAreLookedUpTogetherAndEndWithTheirStubs() throws {
        try createQueue("jobs")
        try setRule("jobs") { $0.untilHandled = true }
        try sendKeyed(1...30)
        try handle(30, of: "jobs")
        try run(for: 12)
        XCTAssertEqual(try stored(), [])
        let retry = propose(1...30)
        XCTAssertEqual(replica.shell.work.count { if case .findKeys = $0 { true } else { false } }, 1)
        try settle()
        XCTAssertEqual(takenIDs(of: retry.all.first)?.count, 30)

        try run(for: 660, step: 20)
        try sendKeyed(31...70)
        try handle(40, of: "jobs")
        try run(for: 12)
        XCTAssertEqual(takenIDs(of: try sendKeyed(1...31))?.keys.sorted(), [30])
    }

    func testBatchesUseOnlyTheirShareOfTheKeys() throws {
        var tuning = ReplicaSettings.Tuning()
        tuning.batchKeysMax = 200
        replica = try TestReplica(["a"], tuning: tuning)
        replica.core.context.step(.campaign)
        try run(for: 1)
        for number in 1...4 { try send(to: "jobs", key: "alone \(number)") }
        try sendKeyed(1...199)
        try run(for: 100, step: 20)
        guard case .committed = try sendKeyed(200...300) else { return XCTFail("other keys were counted") }
        guard case .notAccepted(.tooManyKeys(limit: 300, retryAfter: let wait)) = try sendKeyed(301...301) else {
            return XCTFail("the share was exceeded")
        }
        XCTAssertEqual(wait.components.seconds, 500)
        XCTAssertEqual(takenIDs(of: try sendKeyed(1...300))?.count, 300)
        guard case .committed = try send(to: "jobs", key: "301") else { return XCTFail("a single key was refused") }
        try run(for: 520, step: 20)
        guard case .committed = try sendKeyed(302...402) else { return XCTFail("the share did not return") }
    }

    func testSmallBatchesContinueAfterAnImportHasUsedTheShare() throws {
        var tuning = ReplicaSettings.Tuning()
        tuning.batchKeysMax = 200
        replica = try TestReplica(["a"], tuning: tuning)
        replica.core.context.step(.campaign)
        try run(for: 1)
        try sendKeyed(1...200)
        guard case .notAccepted(.tooManyKeys(limit: 200, _)) = try sendKeyed(201...301) else {
            return XCTFail("a large batch exceeded the share")
        }
        guard case .committed = try sendKeyed(201...300) else { return XCTFail("a small batch was refused") }
    }

    private func propose(_ numbers: ClosedRange<Int>) -> Told<WriteOutcome> {
        let told = Told<WriteOutcome>()
        let keys = numbers.compactMap { IdempotencyKey("\($0)") }
        let draft = Draft(sender: "alice", recipient: "jobs", content: String(repeating: "x", count: 300))
        let payloads = Command.adding(each: keys, to: keys.map { _ in Command.unstampedPayload(of: draft) })
        let proposal = MessageProposal(payloads, messageKeys: keys, copies: 1)
        let write = ClientWrite(proposal, holdUntil: replica.now + holdTime, completion: told.record)
        replica.turn(.write(write))
        return told
    }

    @discardableResult
    private func sendKeyed(_ numbers: ClosedRange<Int>) throws -> WriteOutcome {
        let told = propose(numbers)
        try settle()
        return try XCTUnwrap(told.all.first)
    }

    private func takenIDs(of outcome: WriteOutcome?) -> [Int: ClosedRange<UInt64>]? {
        if case .keysTaken(let ids, _) = outcome { ids } else { nil }
    }
}
