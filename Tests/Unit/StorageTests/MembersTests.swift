import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import XCTest

/// A node must know which members to ask for copies, even if the lost entry is the membership itself.
final class MembersTests: StorageTestCase {
    private let path = "log/0000000001.log"
    private let a = Membership.Member(id: "a", kind: .voter, incarnation: 11, url: "http://a:1")
    private let b = Membership.Member(id: "b", kind: .voter, incarnation: 21, url: "http://b:1")

    func testMembersStayKnownWhenMembershipEntryIsCorruptedWhileOpen() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openJoined(disk)
        try directory.persist([membership([a, b], token: 1, after: directory)])
        XCTAssertEqual(try directory.everyKnownMember(), [a, b])
        try corruption("http://b:1", on: disk)
        assertThrows("damaged", try directory.log.entry(at: 1))
        XCTAssertEqual(try directory.everyKnownMember(), [a, b])
    }

    func testMembersStayKnownAfterRestartAndCorruption() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openJoined(disk)
        try directory.persist([membership([a, b], token: 1, after: directory)])
        try directory.close()
        let again = try openJoined(disk.reboot(.lost))
        try corruption("http://b:1", on: disk)
        XCTAssertEqual(try again.everyKnownMember(), [a, b])
    }

    func testPeersFileProvidesMembersWhenStartupFindsCorruptMembership() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openJoined(disk)
        let part = membership([a, b], token: 1, after: directory)
        try directory.persist([part])
        // The node has heard from the peer.
        _ = try directory.persistPeer(b, BootHistory(count: 1))
        try directory.close()
        try corruption("http://b:1", on: disk)
        let again = try openJoined(disk.reboot(.lost))
        XCTAssertEqual(again.log.corruption.lostRanges, [1...1])
        XCTAssertEqual(try again.everyKnownMember(), [b])
        // The repaired entry is cached too, in case it becomes corrupt again.
        try again.repair(part.entries)
        XCTAssertEqual(again.log.corruption, [])
        XCTAssertEqual(try again.everyKnownMember(), [a, b])
    }

    func testTruncatedAndTrimmedMembershipsAreForgotten() throws {
        let c = Membership.Member(id: "c", kind: .learner, incarnation: 31, url: "http://c:1")
        let directory = try openJoined(FaultyDisk(seed: 1))
        try directory.persist([membership([a, b], token: 1, after: directory)])
        try directory.persist([membership([a, b, c], token: 2, after: directory)])
        XCTAssertEqual(try directory.everyKnownMember(), [a, b, c])
        var cut = membership([a], token: 3, after: directory)
        cut.truncateAfter = 1
        cut.entries = []
        try directory.persist([cut])
        XCTAssertEqual(try directory.everyKnownMember(), [a, b])
        try directory.persist([membership([a], token: 4, after: directory)])
        XCTAssertEqual(try directory.everyKnownMember(), [a, b])
        let base = try directory.log.entry(at: 2)
        try directory.trim(
            to: StoredSnapshot(entry: base.id, chain: base.chain, membership: base.payload, state: [])
        )
        XCTAssertEqual(try directory.everyKnownMember(), [a])
    }

    /// If a new node reuses a name, both incarnations are listed, because each may have copies.
    func testRejoinedMemberIsListedWithBothIncarnations() throws {
        let newer = Membership.Member(id: "b", kind: .learner, incarnation: 22, url: "http://b:2")
        let directory = try openJoined(FaultyDisk(seed: 1))
        try directory.persist([membership([a, b], token: 1, after: directory)])
        try directory.persist([membership([a, newer], token: 2, after: directory)])
        XCTAssertEqual(try directory.everyKnownMember(), [a, b, newer])
    }

    /// A logged change may never commit. It is known to be committed once another follows or a checkpoint covers it.
    func testMemberKindIsReportedOnlyOnceItsMembershipChangeIsKnownToBeCommitted() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openJoined(disk)
        try directory.persist([membership([a, b], token: 1, after: directory)])
        XCTAssertEqual(try directory.committedKinds(of: b.identity), [])
        try directory.persist([membership([a], token: 2, after: directory)])
        XCTAssertEqual(try directory.committedKinds(of: b.identity), [b.kind])

        let other = try openJoined(FaultyDisk(seed: 2))
        let part = membership([a, b], token: 1, after: other)
        try other.persist([part])
        let entry = try XCTUnwrap(part.entries.first)
        other.keepCheckpoint(at: entry.id, chain: entry.chain) { [] }
        XCTAssertEqual(try other.committedKinds(of: b.identity), [b.kind])
        XCTAssertEqual(try other.committedKinds(of: MemberIdentity(id: "b", incarnation: 22)), [])
    }

    // MARK: Helpers

    /// Opens the directory of a node that joined later, and so has no bootstrap record to learn the members from.
    private func openJoined(_ disk: FaultyDisk) throws -> DataDirectory {
        let directory = try open(disk)
        if directory.identity.cluster == nil { try directory.adopt(cluster: cluster, bootstrap: nil) }
        return directory
    }

    private func membership(
        _ members: [Membership.Member],
        token: UInt64,
        after directory: DataDirectory
    ) -> Persist {
        let summary = directory.log.summary
        var part = Persist(token: PersistToken(token))
        part.entries = [
            Entry(
                id: EntryID(term: Term(1), index: summary.last.index.next),
                kind: .membership,
                payload: MembershipCoding.encode(Membership(members), cluster: cluster),
                after: summary.lastChain
            )
        ]
        return part
    }

    private func corruption(_ text: String, on disk: FaultyDisk) throws {
        let bytes = try XCTUnwrap(disk.bytes(of: path))
        let pattern = Array(text.utf8)
        let place = bytes.indices.dropLast(pattern.count).first { Array(bytes[$0..<$0 + pattern.count]) == pattern }
        disk.flip(bit: 1, ofByte: try XCTUnwrap(place), in: path)
    }
}
