import TandemBroker
import TandemRaft
import TandemReplica
import XCTest

/// How a primary handles writes with an idempotency key.
final class WriteDeduplicatorTests: XCTestCase {
    private func key(_ text: String) throws -> IdempotencyKey { try XCTUnwrap(IdempotencyKey(text)) }

    private func payload(_ text: String, count: Int = 1) throws -> [UInt8] {
        let draft = Draft(sender: "a", recipient: "b", content: "c")
        return Command.unstampedPayloads(of: Array(repeating: draft, count: count), key: try key(text))[0]
    }

    /// A primary whose term starts at entry 10.
    private func primary() -> WriteDeduplicator<Int> {
        var keys = WriteDeduplicator<Int>()
        keys.add(earlier: KeyTable())
        XCTAssertEqual(keys.lead(since: 10), [])
        return keys
    }

    func testDuplicateWaitsForTheOriginalAndGetsItsIDs() throws {
        var keys = primary()
        XCTAssertEqual(keys.register(try key("k"), 1, leadingSince: 10, applied: 10), .new)
        XCTAssertEqual(keys.register(try key("k"), 2, leadingSince: 10, applied: 10), .inFlight)
        XCTAssertEqual(keys.register(try key("other"), 3, leadingSince: 10, applied: 10), .new)
        XCTAssertEqual(try keys.apply(try payload("k", count: 3), at: 11), [2], "the duplicate is released")
        XCTAssertEqual(keys.appliedCount, 1)
        XCTAssertEqual(keys.register(try key("k"), 2, leadingSince: 10, applied: 13), .stored(11...13))
    }

    func testKeyOfRejectedWriteCanBeReused() throws {
        var keys = primary()
        XCTAssertEqual(keys.register(try key("k"), 1, leadingSince: 10, applied: 10), .new)
        XCTAssertEqual(keys.register(try key("k"), 2, leadingSince: 10, applied: 10), .inFlight)
        XCTAssertEqual(keys.refuse(try key("k")), [2])
        XCTAssertEqual(keys.register(try key("k"), 2, leadingSince: 10, applied: 10), .new)
    }

    /// The log may contain unapplied keys that the previous primary accepted.
    func testIdempotencyKeysAreUnknownUntilThePrimaryAppliesItsFirstEntry() throws {
        var keys = primary()
        XCTAssertEqual(keys.register(try key("k"), 1, leadingSince: 10, applied: 9), .unknown)
        XCTAssertEqual(keys.register(try key("k"), 1, leadingSince: 12, applied: 12), .unknown, "another leadership")
        XCTAssertEqual(keys.register(try key("k"), 1, leadingSince: nil, applied: 12), .unknown)
        var started = WriteDeduplicator<Int>()
        XCTAssertEqual(started.lead(since: 10), [])
        XCTAssertEqual(
            started.register(try key("k"), 1, leadingSince: 10, applied: 10),
            .unknown,
            "keys are still read"
        )
    }

    func testLeaderChangeReleasesWaitingDuplicates() throws {
        var keys = primary()
        XCTAssertEqual(keys.register(try key("k"), 1, leadingSince: 10, applied: 10), .new)
        XCTAssertEqual(keys.register(try key("k"), 2, leadingSince: 10, applied: 10), .inFlight)
        XCTAssertEqual(keys.lead(since: nil), [2])
        XCTAssertEqual(keys.lead(since: 20), [])
        XCTAssertEqual(keys.register(try key("k"), 2, leadingSince: 20, applied: 20), .new, "it was never committed")
    }

    /// Otherwise a client would get the ids of deleted messages.
    func testKeysOfDeletedMessagesAreForgotten() throws {
        var keys = primary()
        for (text, id) in [("one", 11), ("two", 13)] as [(String, UInt64)] {
            XCTAssertEqual(try keys.apply(try payload(text, count: 2), at: id), [])
        }
        keys.forget(through: 12)
        XCTAssertEqual(keys.register(try key("one"), 1, leadingSince: 10, applied: 14), .new)
        XCTAssertEqual(keys.register(try key("two"), 1, leadingSince: 10, applied: 14), .stored(13...14))
    }

    func testFullTableKeepsTheLatestKeys() throws {
        var stored = KeyTable(capacity: 32)
        for number in 1...100 { stored.record(StoredKey(key: try key("\(number)"), count: 1), at: UInt64(number)) }
        XCTAssertGreaterThanOrEqual(stored.count, 32)
        XCTAssertLessThanOrEqual(stored.count, 34)
        for number in 69...100 { XCTAssertEqual(stored[try key("\(number)")], UInt64(number)...UInt64(number)) }
        XCTAssertNil(stored[try key("1")])
        var later = KeyTable(capacity: 32)
        later.record(StoredKey(key: try key("101"), count: 1), at: 101)
        later.add(earlier: stored)
        XCTAssertEqual(later[try key("101")], 101...101)
        XCTAssertEqual(later[try key("100")], 100...100)
    }

    /// The newest generation that a restart reads is partial, and must not displace a full one.
    func testTableKeepsItsCapacityAfterARestart() throws {
        let capacity = 160
        for countBefore in [capacity, capacity + 1, capacity + 9] {
            var earlier = KeyTable(capacity: capacity)
            for number in 1...countBefore {
                earlier.record(StoredKey(key: try key("\(number)"), count: 1), at: UInt64(number))
            }
            var table = KeyTable(capacity: capacity)
            table.add(earlier: earlier)
            for number in countBefore + 1...3 * capacity {
                XCTAssertNotNil(table[try key("\(number - capacity)")], "before key \(number) of \(countBefore)")
                XCTAssertLessThanOrEqual(table.count, capacity + 20)
                table.record(StoredKey(key: try key("\(number)"), count: 1), at: UInt64(number))
            }
        }
    }
}
