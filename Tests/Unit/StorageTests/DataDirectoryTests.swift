import TandemRaft
import TandemSimulatedDisk
import XCTest

@testable import TandemStorage

/// Tests the identity, the vote, locking and the order of writes.
final class DataDirectoryTests: StorageTestCase {
    private var generator = SeededGenerator(seed: 3)

    private func part(_ token: UInt64, _ count: Int, term: Term = 1, after model: LogModel = LogModel()) -> Persist {
        Persist(
            token: PersistToken(token),
            entries: Workload.entries(count, term: term, after: model, using: &generator)
        )
    }

    func testIdentitySurvivesReopen() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try open(disk, incarnation: 42)
        XCTAssertTrue(directory.recovered.isNew)
        XCTAssertEqual(directory.identity, DirectoryIdentity(node: "a", incarnation: 42))
        XCTAssertEqual(directory.recovered.boots.count, 1)
        try directory.adopt(cluster: cluster, bootstrap: [5])
        try directory.close()
        let again = try open(disk, incarnation: 43)
        XCTAssertFalse(again.recovered.isNew)
        XCTAssertEqual(
            again.recovered.identity,
            DirectoryIdentity(node: "a", incarnation: 42, cluster: cluster, bootstrap: [5])
        )
        XCTAssertEqual(again.recovered.boots.count, 2)
    }

    func testWitnessFlagAndJoinCompletionArePersisted() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try open(disk)
        try directory.adopt(cluster: cluster, bootstrap: nil, isWitness: true)
        XCTAssertFalse(try open(disk.reboot(.lost)).identity.hasFinishedJoining)
        XCTAssertTrue(try open(disk.reboot(.lost)).identity.isWitness)
        try directory.recordJoined()
        var expected = directory.identity
        expected.hasFinishedJoining = true
        XCTAssertEqual(directory.identity, expected)
        XCTAssertEqual(try open(disk.reboot(.lost)).identity, expected)
        let before = disk.operations
        try directory.recordJoined()
        XCTAssertEqual(disk.operations, before)
    }

    func testSecondOpenFailsWhileDirectoryIsLocked() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try open(disk)
        assertThrows("locked", try open(disk))
        try directory.close()
        _ = try open(disk)
    }

    func testFailedOpenReleasesLock() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try open(disk, node: "b")
        try directory.adopt(cluster: cluster, bootstrap: nil)
        try directory.close()
        assertThrows("foreign", try open(disk, node: "a"))
        _ = try open(disk, node: "b")
    }

    func testNodeWithoutAClusterCanBeRenamed() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try open(disk, node: "b")
        var expected = directory.identity
        try directory.close()
        expected.node = "c"
        XCTAssertEqual(try open(disk, node: "c").identity, expected)
        XCTAssertEqual(try DataDirectory.openExisting(on: disk.reboot(.lost), start: 1).identity, expected)
    }

    func testBackupTimeIsKeptUnlessItsFileIsCorruptOrForeign() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        XCTAssertNil(try directory.savedBackupTime())
        directory.saveBackupTime(1_800_000_000_123)
        try directory.close()
        XCTAssertEqual(try openFormed(disk.copy()).savedBackupTime(), 1_800_000_000_123)

        let bytes = try XCTUnwrap(disk.bytes(of: "last-backup"))
        let truncated = disk.copy()
        truncated.plant(Array(bytes.dropLast()), at: "last-backup")
        XCTAssertNil(try openFormed(truncated).savedBackupTime())

        let otherDisk = FaultyDisk(seed: 2)
        let other = try DataDirectory.open(on: otherDisk, node: "b", incarnation: 99, settings: settings())
        try other.adopt(cluster: cluster, bootstrap: nil)
        otherDisk.plant(bytes, at: "last-backup")
        XCTAssertNil(try other.savedBackupTime())
    }

    func testVoteSurvivesPowerCut() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        for (token, state) in [HardState(term: 3, vote: "b"), HardState(term: 4, vote: nil)].enumerated() {
            try directory.persist([Persist(token: PersistToken(UInt64(token) + 1), hardState: state)])
            XCTAssertEqual(directory.hardState, state)
            XCTAssertEqual(try openFormed(disk.reboot(.lost)).recovered.hardState, state)
        }
    }

    /// Parts without a vote share one write and one sync. A vote is synced separately, after the preceding parts and
    /// before the following ones.
    func testAppendCostsOneWriteAndOneSync() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk, settings: settings(segmentBytes: 65536, firstSegmentBytes: 65536))
        var model = LogModel()
        var parts: [Persist] = []
        for token in 1...20 as ClosedRange<UInt64> {
            parts.append(part(token, 3, after: model))
            model.apply(parts[parts.count - 1])
        }
        var before = disk.operations
        try directory.persist(parts)
        XCTAssertEqual(disk.operations - before, 2)
        parts = [part(21, 1, after: model)]
        model.apply(parts[0])
        parts.append(part(22, 1, after: model))
        parts[1].hardState = HardState(term: 5, vote: "a")
        before = disk.operations
        try directory.persist(parts)
        // One write and one sync each for the entries of part 21, the vote, and the entries of part 22.
        XCTAssertEqual(disk.operations - before, 6)
    }

    func testUnchangedVoteIsNotRewritten() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        try directory.persist([Persist(token: PersistToken(1), hardState: HardState(term: 3, vote: "b"))])
        let before = disk.operations
        try directory.persist([Persist(token: PersistToken(2), hardState: HardState(term: 3, vote: "b"))])
        XCTAssertEqual(disk.operations, before)
    }

    func testSyncLatenciesAreRecorded() throws {
        let directory = try openFormed(FaultyDisk(seed: 1))
        try directory.persist([part(1, 1)])
        XCTAssertEqual(directory.syncLatencies.quantile(0.99), .zero)
    }

    // MARK: Files of a later release (after LogCabin's readMetadata_unknownFormatVersion)

    /// The directory is rejected as unsupported rather than corrupt, and the file is not modified.
    func testUnknownVersionOfAnyFileIsUnsupported() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        try directory.persist([part(1, 3)])
        let entry = try directory.log.entry(at: 3)
        try directory.trim(to: StoredSnapshot(entry: entry.id, chain: entry.chain, membership: [1], state: [2]))
        let peer = Membership.Member(id: "b", kind: .voter, incarnation: 21, url: "http://b")
        _ = try directory.persistPeer(peer, BootHistory(count: 1))
        try directory.close()
        for path in ["identity", "base", "base.copy", "peers", "peers.copy", "vote"] {
            let copy = disk.copy()
            let bytes = try XCTUnwrap(copy.bytes(of: path))
            let changed =
                path == "vote"
                ? Self.withUnknownVersion(bytes[..<512]) + bytes[512..<4096] + Self.withUnknownVersion(bytes[4096...])
                : Self.withUnknownVersion(bytes[...])
            copy.plant(changed, at: path)
            assertThrows("unsupported", try openFormed(copy))
            XCTAssertEqual(copy.bytes(of: path), changed, path)
        }
    }

    /// Simulates a file from a later release: changes the version and recomputes the checksum.
    private static func withUnknownVersion(_ bytes: ArraySlice<UInt8>) -> [UInt8] {
        var changed = Array(bytes)
        changed[8] = 9
        var checksum = CRC32C()
        checksum.update(changed[..<(changed.count - 4)])
        for place in 0..<4 {
            changed[changed.count - 4 + place] = UInt8(truncatingIfNeeded: checksum.value >> UInt32(8 * place))
        }
        return changed
    }
}
