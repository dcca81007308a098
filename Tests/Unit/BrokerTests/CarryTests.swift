import TandemCoding
import XCTest

@testable import Messaging
@testable import TandemBroker

/// The stored forms of compaction, and the state that follows from them.
final class CarryTests: XCTestCase {
    private func payload(_ id: UInt64, key: IdempotencyKey? = nil) -> [UInt8] {
        let draft = Draft(sender: "alice", recipient: "bob", content: "message \(id)")
        return Command.stamped(Command.unstampedPayloads(of: [draft], key: key)[0], with: HybridTimestamp(rawValue: id))
    }

    private func carry(_ ids: ClosedRange<UInt64>, keeping survivors: [UInt64]) -> Carry {
        var carry = Carry(ids: ids)
        carry.items = survivors.map { Carry.Item(id: $0, payload: payload($0)) }
        return carry
    }

    /// Ten messages, followed by these carries.
    private func broker(_ carries: [Carry]) -> Broker {
        var broker = Broker()
        for id in 1...10 as ClosedRange<UInt64> { broker.recordMessage(at: id) }
        for carry in carries { broker.apply(carry, at: broker.appliedIndex + 1, term: 1, stamp: .zero) }
        return broker
    }

    func testFingerprintMatchesTheSipHashVectors() {
        let vectors = [
            0: "a3817f04ba25a8e66df67214c7550293", 1: "da87c1d86b99af44347659119b22fc45",
            15: "5493e99933b0a8117e08ec0f97cfc3d9",
        ]
        for (length, expected) in vectors {
            var bytes: [UInt8] = []
            Fingerprint(of: ArraySlice((0..<length).map(UInt8.init))).encode(into: &bytes)
            XCTAssertEqual(bytes.map { String(format: "%02x", $0) }.joined(), expected)
        }
    }

    func testCarryRoundTripsAndIncompleteEncodingsAreRejected() throws {
        let key = try XCTUnwrap(IdempotencyKey("order 1"))
        var full = carry(1...9, keeping: [2, 7])
        full.stubs = [KeyStub(StoredKey(key: key, count: 1), at: 3, payloads: [payload(3, key: key)])]
        full.remainder = carry(10...12, keeping: [11]).summary
        full.gaps = ["": 4, "jobs": 5]
        full.losses = ["worker": 2]
        XCTAssertEqual(try Carry(payload: full.payload), full)
        for length in 0..<full.payload.count {
            XCTAssertThrowsError(try Carry(payload: Array(full.payload.prefix(length))))
        }
        XCTAssertThrowsError(try Carry(payload: carry(1...9, keeping: [2, 7, 5]).payload))
        XCTAssertThrowsError(try Carry(payload: carry(1...9, keeping: [10]).payload))
    }

    func testKeyStubMatchesOnlyARetryOfTheSameRequest() throws {
        let key = try XCTUnwrap(IdempotencyKey("order 1"))
        let stub = KeyStub(StoredKey(key: key, count: 1), at: 3, payloads: [payload(3, key: key)])
        XCTAssertTrue(stub.matches([Command.stamped(payload(3), with: .zero)]))
        XCTAssertFalse(stub.matches([payload(4)]))
        XCTAssertFalse(stub.matches([payload(3), payload(3)]))
    }

    func testLogIsCutOnlyBeforeTheOldestBlock() {
        let carried = broker([carry(1...10, keeping: [2, 7]), carry(11...11, keeping: [])])
        XCTAssertEqual([carried.messageCount, carried.firstID, LogContents(carried).cutThrough], [2, 2, 10])
        let again = broker([carry(1...10, keeping: [2, 7]), carry(11...11, keeping: []), carry(2...7, keeping: [7])])
        XCTAssertEqual([again.messageCount, again.firstID, LogContents(again).cutThrough], [1, 7, 11])
    }

    func testRewritingTheStartOfABlockLeavesTheRestInTheOriginalLogEntry() {
        var clip = carry(2...5, keeping: [2])
        clip.remainder = carry(6...9, keeping: [7, 9]).summary
        let blocks = broker([carry(1...10, keeping: [2, 4, 7, 9]), clip]).directory.blocks
        XCTAssertEqual(blocks.map(\.ids), [2...2, 7...9])
        XCTAssertEqual(blocks.map(\.index), [12, 11])
    }

    func testRestoredStateIsIncompleteUntilItsLastCarryOrALaterTermIsApplied() throws {
        let carried = broker([carry(1...10, keeping: [2])])
        XCTAssertEqual(try Broker(checkpoint: carried.encodedAsCheckpoint), carried)
        let snapshot = try Broker(base: carried.state(at: 10, lastID: 10, stamp: .zero).encodedAsBase)
        XCTAssertFalse(LogContents(snapshot).isComplete)

        var replayed = snapshot
        replayed.apply(carry(1...10, keeping: [2]), at: 11, term: 1, stamp: .zero)
        XCTAssertEqual(LogContents(replayed).directory, carried.directory)
        XCTAssertTrue(LogContents(replayed).isComplete)
        var promoted = snapshot
        promoted.recordTerm(2)
        XCTAssertTrue(LogContents(promoted).isComplete)
    }

    func testLongestMatchingRetentionRuleAppliesAndRuleChangesPreserveGaps() throws {
        var removal = carry(1...10, keeping: [])
        removal.gaps = ["": 3]
        var broker = broker([removal])
        func apply(_ directive: Directive) throws {
            broker.apply(try Directive(payload: directive.payload), at: broker.appliedIndex + 1)
        }
        try apply(.setRule(RetentionRule(name: "all", recipient: "jobs.", isPrefix: true)))
        try apply(.setRule(RetentionRule(name: "mail", recipient: "jobs.mail", isPrefix: true)))
        try apply(.setRule(RetentionRule(name: "one", recipient: "jobs.mail.eu", isPrefix: false)))
        let names = ["job", "jobs.", "jobs.mail.eu", "jobs.mail.eu2"].map {
            broker.compaction.rules.rule(for: $0)?.name
        }
        XCTAssertEqual(names, [nil, "all", "one", "mail"])

        removal.gaps = ["mail": 9]
        broker.apply(removal, at: broker.appliedIndex + 1, term: 1, stamp: .zero)
        XCTAssertEqual(["audit", "jobs.x", "jobs.mail", nil].map(LogContents(broker).lastRemoved), [3, 3, 9, 9])
        try apply(.removeRule("mail"))
        XCTAssertEqual(["audit", "jobs.mail"].map(LogContents(broker).lastRemoved), [3, 9])
        XCTAssertEqual(try Broker(base: broker.encodedAsBase).compaction, broker.compaction)
    }
}
