import Messaging
import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

@testable import TandemReplica

/// Which messages retention deletes, and the snapshot that a trimmed log starts from.
final class RetentionCheckTests: XCTestCase {
    private let cluster = ClusterID(high: 7, low: 9)
    private let membership = Membership([])
    /// The base time of the messages. Each entry is one second later than the previous one.
    private let start: UInt64 = 1_700_000_000_000

    private struct Kept {
        var directory: DataDirectory
        /// The state after each entry, starting with that of the empty log.
        var brokers: [Broker]

        var broker: Broker { brokers[brokers.count - 1] }
    }

    /// A log of messages, some in batches, with no-ops between them.
    private func fill(
        entries count: Int,
        isOneBatch: Bool = false,
        expiry: (UInt64) -> Expiry? = { _ in nil }
    ) throws -> Kept {
        let settings = StorageSettings(
            segmentBytes: 4096,
            firstSegmentBytes: 2048,
            lowWaterBytes: 512,
            reserveBytes: 1024,
            preparesInBackground: false,
            now: { .zero }
        )
        let directory = try DataDirectory.open(
            on: FaultyDisk(seed: 1),
            node: "a",
            incarnation: 11,
            start: 0,
            settings: settings
        )
        try directory.adopt(cluster: cluster, bootstrap: [1, 2, 3])
        var kept = Kept(directory: directory, brokers: [Broker()])
        var chain = ChainValue.empty
        for index in 1...UInt64(count) {
            var broker = kept.broker
            var payload: [UInt8] = []
            if index % 5 == 0 {
                broker.advance(to: index)
            } else {
                let hlc = HybridTimestamp(millisecondsSinceEpoch: start + index * 1000)
                let draft = Draft(
                    sender: "a",
                    recipient: "b",
                    content: String(repeating: "x", count: 100),
                    expires: expiry(index)
                )
                payload = Command.message(draft, hlc: hlc).payload
                _ = broker.apply(try Command(payload: payload), at: index)
            }
            let entry = Entry(
                id: EntryID(term: 1, index: LogIndex(index)),
                kind: payload.isEmpty ? .noop : .command,
                // Entries 11 and 12 form a batch, as do 21 and 22, and so on.
                continues: isOneBatch ? index < UInt64(count) : index % 10 == 1,
                payload: payload,
                after: chain
            )
            chain = entry.chain
            try directory.persist([Persist(token: PersistToken(index), entries: [entry])])
            kept.brokers.append(broker)
        }
        return kept
    }

    private func excess(_ kept: Kept, _ policy: RetentionPolicy, seconds: UInt64 = 1000) throws -> UInt64? {
        let now = Timestamp(millisecondsSinceEpoch: start + seconds * 1000)
        return try RetentionCheck(log: kept.directory.log, broker: kept.broker, policy: policy, now: now).excess()
    }

    func testOldestBatchesAreDeletedWhenALimitIsExceeded() throws {
        let kept = try fill(entries: 100)
        XCTAssertEqual(kept.broker.messageCount, 80)
        XCTAssertNil(try excess(kept, RetentionPolicy()))
        XCTAssertNil(try excess(kept, RetentionPolicy(maxAge: 10_000_000, maxMessages: 80, maxBytes: 1 << 30)))

        XCTAssertEqual(try excess(kept, RetentionPolicy(maxMessages: 8)), 90)
        XCTAssertEqual(try excess(kept, RetentionPolicy(maxMessages: 7)), 90, "91 was sent with 92, which stays")
        XCTAssertEqual(try excess(kept, RetentionPolicy(maxMessages: 6)), 92)
        XCTAssertEqual(try excess(kept, RetentionPolicy(maxMessages: 1)), 98)

        // Messages sent at second 93 or later are kept.
        XCTAssertEqual(try excess(kept, RetentionPolicy(maxAge: 7000), seconds: 100), 92)
        XCTAssertEqual(try excess(kept, RetentionPolicy(maxAge: 7000), seconds: 2000), 100)
        XCTAssertEqual(try excess(kept, RetentionPolicy(maxAge: 7000, maxMessages: 6), seconds: 90), 92)

        let log = kept.directory.log
        let most = log.bytes(of: 51...100)
        XCTAssertEqual(try excess(kept, RetentionPolicy(maxBytes: UInt64(most))), 50)
        XCTAssertEqual(try excess(kept, RetentionPolicy(maxBytes: UInt64(most) - 1)), 50, "51 was sent with 52")
        XCTAssertEqual(try excess(kept, RetentionPolicy(maxBytes: 0)), 100)
    }

    /// An expired message uses disk space until all earlier messages are deleted too.
    func testOnlyAPrefixOfExpiredMessagesIsDeleted() throws {
        let hour = Expiry.after(.seconds(3600))
        let kept = try fill(entries: 40) { $0 <= 13 ? hour : $0 == 14 ? nil : hour }
        XCTAssertNil(try excess(kept, RetentionPolicy(), seconds: 3600))
        XCTAssertEqual(try excess(kept, RetentionPolicy(), seconds: 3604), 4)
        XCTAssertEqual(try excess(kept, RetentionPolicy(), seconds: 9000), 13)
        XCTAssertEqual(try excess(kept, RetentionPolicy(maxMessages: 20), seconds: 9000), 39, "the rest expired")
    }

    func testExpiredMessagesAreKeptForTheGracePeriod() throws {
        let kept = try fill(entries: 20) { $0 < 9 ? .after(.seconds(1)) : nil }
        func excess(at second: UInt64) throws -> UInt64? {
            let now = Timestamp(millisecondsSinceEpoch: start + second * 1000)
            let policy = RetentionPolicy()
            let log = kept.directory.log
            return try RetentionCheck(
                log: log,
                broker: kept.broker,
                policy: policy,
                now: now,
                expiredGracePeriod: .seconds(60)
            )
            .excess()
        }
        XCTAssertNil(try excess(at: 61))
        XCTAssertEqual(try excess(at: 65), 4)
        XCTAssertEqual(try excess(at: 600), 8)
    }

    /// Otherwise an idle cluster would keep writing deletion entries forever.
    func testLogWithoutMessagesTriggersNoDeletion() throws {
        let kept = try fill(entries: 25)
        var broker = kept.brokers[24]
        broker.apply(.forget(through: 24), at: 25)
        XCTAssertNil(broker.firstID)
        let now = Timestamp(millisecondsSinceEpoch: start + 1_000_000)
        let policy = RetentionPolicy(maxAge: 1000)
        XCTAssertNil(try RetentionCheck(log: kept.directory.log, broker: broker, policy: policy, now: now).excess())
    }

    /// A batch is deleted atomically, so the check must scan all of it.
    func testLargeBatchOfExpiredMessagesIsDeleted() throws {
        try skipUnlessExhaustive()
        let kept = try fill(entries: 66_001, isOneBatch: true) { _ in .after(.seconds(1)) }
        XCTAssertEqual(try excess(kept, RetentionPolicy(), seconds: 90_000), 66_001)
    }

    func testWrongClockSuspendsAgeRetention() throws {
        let kept = try fill(entries: 40) { _ in .after(.seconds(1)) }
        func excess(_ policy: RetentionPolicy) throws -> UInt64? {
            try RetentionCheck(log: kept.directory.log, broker: kept.broker, policy: policy, now: nil).excess()
        }
        XCTAssertNil(try excess(RetentionPolicy(maxAge: 1)))
        XCTAssertEqual(try excess(RetentionPolicy(maxMessages: 8)), 30, "the count limit needs no clock")
    }

    func testDeletedMessagesDoNotCountTowardsTheLimit() throws {
        var kept = try fill(entries: 100)
        kept.brokers[100] = kept.brokers[99]
        kept.brokers[100].apply(.forget(through: 60), at: 100)
        XCTAssertEqual(kept.broker.messageCount, 32)
        XCTAssertNil(try excess(kept, RetentionPolicy(maxMessages: 32)))
    }

    /// The snapshot must equal the result of applying exactly the trimmed entries.
    func testSnapshotTakenForATrimEqualsTheStateAtTheTrimIndex() throws {
        let kept = try fill(entries: 200)
        let directory = kept.directory
        let stored = directory.log.storedBytes
        XCTAssertNil(directory.log.possibleBeginning(through: 1), "no segment would go")
        var last = LogIndex.zero
        for through in [70, 71, 150, 199] as [LogIndex] {
            guard let index = directory.log.possibleBeginning(through: through) else { continue }
            XCTAssertGreaterThan(index, last)
            XCTAssertLessThanOrEqual(index, through)
            last = index
            let base = try StoredSnapshot(
                at: index,
                in: directory,
                of: cluster,
                membership: membership,
                applied: ReplicatedState(kept.broker)
            )
            XCTAssertEqual(base.state, kept.brokers[Int(index.rawValue)].encodedAsBase, "at \(index)")
            XCTAssertEqual(base.entry, EntryID(term: 1, index: index))
            try directory.trim(to: base)
            XCTAssertEqual(directory.log.summary.base, base.entry)
        }
        XCTAssertGreaterThan(last, 150)
        XCTAssertLessThan(directory.log.storedBytes, stored / 3)
    }
}
