import TandemBroker
import TandemCoding
import TandemConsumers
import TandemFormat
import TandemRaft
import TandemReplica
import TandemSimulatedDisk
import TandemStateMachine
import TandemStorage
import XCTest

@testable import TandemNodeRuntime

final class BackupTests: XCTestCase {
    private let cluster = ClusterID(high: 1, low: 2)

    private func open(_ disk: FaultyDisk) throws -> DataDirectory {
        let settings = StorageSettings(
            segmentBytes: 4096,
            firstSegmentBytes: 4096,
            reserveBytes: 0,
            preparesInBackground: false
        )
        return try DataDirectory.open(on: disk, node: "a", incarnation: 1, settings: settings)
    }

    /// A log of every kind of entry. Entries 6 and 7 are one batch.
    private func source(trimmedThrough trimmed: LogIndex = .zero) throws -> (DataDirectory, ReplicatedState) {
        let members = MembershipCoding.encode(Membership([], format: .latest), cluster: cluster)
        let message = Command.unstampedPayload(of: Draft(sender: "a", recipient: "b", content: "hello"))
        let contents: [(Entry.Kind, [UInt8])] = [
            (.membership, members),
            (.record, RecordPayload.unstamped(ConsumerRecord([.create("inbox", ConsumerSettings())]).body)),
            (.directive, Directive.revoke(Revocation(issuer: "shop", subject: "bob", through: 1)).payload),
            (.directive, Directive.retain(RetentionPolicy(maxAge: 1000)).payload),
            (.membership, members), (.command, message), (.command, message),
        ]
        let directory = try open(FaultyDisk(seed: 1))
        try directory.adopt(cluster: cluster, bootstrap: members)
        var (entries, state, base) = ([Entry](), ReplicatedState(), StoredSnapshot?.none)
        for (kind, payload) in contents {
            let id = EntryID(term: 1, index: LogIndex(UInt64(entries.count + 1)))
            let entry = Entry(
                id: id,
                kind: kind,
                continues: id.index == 6,
                payload: payload,
                after: entries.last?.chain ?? .empty
            )
            entries.append(entry)
            try state.apply(entry)
            guard id.index == trimmed else { continue }
            base = StoredSnapshot(entry: id, chain: entry.chain, membership: members, state: state.encodedAsBase)
        }
        try directory.begin(HardState(term: 1, vote: nil), entries)
        if let base { try directory.trim(to: base) }
        return (directory, state)
    }

    private func frames(_ log: SegmentedLog, _ base: StoredSnapshot?) -> [[UInt8]] {
        let now = Timestamp(millisecondsSinceEpoch: 1)
        var encoder = BackupEncoder(
            log: log,
            base: base,
            through: 6,
            cluster: cluster,
            format: .third,
            epoch: 2,
            now: now
        )
        var frames: [[UInt8]] = []
        while !encoder.isFinished { frames.append(encoder.next { XCTAssertEqual($0.code, .outOfRange) }) }
        return frames
    }

    private func restore(_ parts: [[UInt8]], into directory: DataDirectory? = nil) throws {
        var restorer = BackupRestorer(into: directory, url: "http://a")
        for part in parts { try restorer.read(part) }
        let summary = try restorer.finish()
        XCTAssertEqual(summary.consumers, 1)
    }

    func testRestoredClusterHasTheSameStateAfterAPowerFailure() throws {
        for trimmed in [0, 3, 7] as [LogIndex] {
            let (original, expected) = try source(trimmedThrough: trimmed)
            let disk = FaultyDisk(seed: 2)
            try restore(frames(original.log, original.base).joined().map { [$0] }, into: open(disk))
            let restored = try open(disk.reboot(.lost))
            var state = try ReplicatedState(base: restored.base?.state)
            try state.replay(restored.log, through: restored.log.summary.last.index)
            XCTAssertEqual(restored.log.summary.membershipIndexes, [], "no entry names the old cluster")
            XCTAssertGreaterThan(state.broker.floor, 1 << 32, "the ids after the backup are skipped")
            XCTAssertEqual(state.broker.messageCount, trimmed == 7 ? 0 : 2)
            XCTAssertEqual(restored.recovered.checkpoint?.state, state.encodedAsCheckpoint)
            XCTAssertEqual(state.consumers, expected.consumers)
            XCTAssertEqual(state.broker.revocations, expected.broker.revocations)
            XCTAssertEqual(state.broker.lastID, 7)
            XCTAssertEqual(state.broker.retention, RetentionPolicy())
            let (membership, id) = try MembershipCoding.decode(XCTUnwrap(restored.identity.bootstrap))
            XCTAssertNotEqual(id, cluster)
            XCTAssertEqual([membership.epoch.number, membership.epoch.fork.rawValue], [3, 7])
        }
    }

    func testHeaderRecordsTheClusterFormatAndNewerFormatsAreRejected() throws {
        let (original, _) = try source(trimmedThrough: 3)
        var parser = BackupParser()
        var header = try XCTUnwrap(parser.read(frames(original.log, original.base)[0]).first).payload
        XCTAssertEqual(header.prefix(8), [3, 0, 0, 0, 0, 0, 0, 0])
        header[0] = Format.latest.rawValue
        XCTAssertEqual(try BackupHeader(header).format, .latest)
        header[0] += 1
        XCTAssertThrowsError(try BackupHeader(header)) { XCTAssertEqual($0 as? BackupError, .newer) }
    }

    func testRestoreRefusesEveryTruncatedOrCorruptBackup() throws {
        let (original, _) = try source(trimmedThrough: 3)
        let frames = frames(original.log, original.base)
        let bytes = Array(frames.joined())
        for position in bytes.indices {
            XCTAssertThrowsError(try restore([Array(bytes[..<position])])) {
                XCTAssertEqual($0 as? BackupError, .truncated(bytes: position))
            }
            var corrupt = bytes
            corrupt[position] ^= 1 << (position % 8)
            XCTAssertThrowsError(try restore([corrupt]), "byte \(position)")
        }
        for missing in frames { XCTAssertThrowsError(try restore(frames.filter { $0 != missing })) }
        XCTAssertThrowsError(try restore([bytes, [0]]))
    }

    func testOversizedFrameIsRefusedBeforeItsPayloadArrives() throws {
        func read(frameOf length: UInt32) throws -> [BackupFrame] {
            var head = [BackupFrame.Kind.entries.rawValue]
            head.append(littleEndian: length)
            head.append(littleEndian: UInt32(0))
            head.append(littleEndian: head[...].checksum)
            var parser = BackupParser()
            return try parser.read(BackupFrame.magic + head)
        }
        XCTAssertTrue(try read(frameOf: 385 << 20).isEmpty, "the largest batch must fit")
        XCTAssertThrowsError(try read(frameOf: 4_000_000_000)) {
            XCTAssertTrue("\($0)".contains("claims 4000000000 bytes"), "\($0)")
        }
    }

    func testBackupFailsWithReasonIfLogIsTrimmedMeanwhile() throws {
        XCTAssertThrowsError(try restore(frames(source(trimmedThrough: 3).0.log, nil))) {
            XCTAssertTrue("\($0)".contains("nearly full"), "\($0)")
        }
    }

    func testNodeRejectsSecondBackupUntilFirstIsReleased() throws {
        let nodes = try LocalCluster(1)
        defer { XCTAssertNoThrow(try nodes.tearDown()) }
        try nodes.startAll()
        let node = try XCTUnwrap(nodes.primary().running?.replica)
        func start() throws -> (any BackupStream)? {
            let outcome: BackupOutcome = try nodes.wait {
                node.backup(hold: .seconds(5), isStale: false, completion: $0)
            }
            return if case .started(let session) = outcome { session } else { nil }
        }
        try withExtendedLifetime(XCTUnwrap(start())) { XCTAssertNil(try start()) }
        _ = try nodes.eventually("another backup starts") { try? start() }
    }
}
