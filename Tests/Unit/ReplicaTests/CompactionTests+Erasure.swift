import Consumers
import Messaging
import Raft
import SimulatedDisk
import Storage
import XCTest

@testable import Replica

extension CompactionTests {
    func testErasureLeavesNoCopyOfADeletedMessageInTheLog() throws {
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 60_000)))
        try send(20, to: "audit")
        guard case .committed(let ids, _, _) = try send(to: "secret name") else { return XCTFail("refused") }
        try run(for: 60)
        XCTAssertEqual(broker.compaction.erasureIndex, 0, "nothing was removed yet")
        try perform(.deleteMessage(ids.lowerBound))
        try run(for: 40)
        for name in try replica.disk.list("log") {
            let text = String(decoding: replica.disk.bytes(of: "log/" + name) ?? [], as: UTF8.self)
            XCTAssertFalse(text.contains("secret name"), name)
        }
        XCTAssertEqual(try stored().count, 20)
        let last = broker.appliedIndex
        try run(for: 120, step: 10)
        XCTAssertEqual(broker.appliedIndex, last)
    }

    func testFrequentDeletionsShareOneErasurePerThirdOfTheErasureDeadline() throws {
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 900_000)))
        try send(40, to: "audit")
        var erasures: Set<UInt64> = []
        for message in try stored().prefix(11) {
            try perform(.deleteMessage(message.id))
            try run(for: 30, step: 10)
            erasures.insert(broker.compaction.erasureIndex)
        }
        XCTAssertEqual(erasures.count, 2)
    }
}
