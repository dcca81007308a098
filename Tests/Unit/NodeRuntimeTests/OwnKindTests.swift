import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import XCTest

@testable import TandemNodeRuntime

/// How a node determines its member kind before its replica starts.
final class OwnKindTests: XCTestCase {
    private let cluster = ClusterID(high: 1, low: 2)

    func testMemberKindInTheLogOverridesCommandLineFlags() throws {
        let directory = try directory(of: "w", 9)
        XCTAssertEqual(configuration("w").ownKind(in: directory), .voter)
        try directory.adopt(cluster: cluster, bootstrap: nil)
        try begin(directory, [("a", .voter, 1), ("b", .voter, 2), ("w", .witness, 9)])
        XCTAssertEqual(configuration("w").ownKind(in: directory), .witness)
    }

    func testMemberKindOfAFormerIncarnationIsIgnored() throws {
        let directory = try directory(of: "w", 9)
        try directory.adopt(cluster: cluster, bootstrap: nil)
        try begin(directory, [("a", .voter, 1), ("b", .voter, 2), ("w", .witness, 8)])
        XCTAssertEqual(configuration("w").ownKind(in: directory), .voter)
    }

    /// A witness must stay one even if its log is unreadable: it must neither store nor fetch messages.
    func testJoinedWitnessKeepsItsKindIfMembershipEntryIsCorrupt() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try directory(of: "w", 9, on: disk)
        try directory.adopt(cluster: cluster, bootstrap: nil, isWitness: true)
        try begin(directory, [("a", .voter, 1), ("b", .voter, 2), ("w", .witness, 9)])
        try directory.close()
        let path = "log/0000000001.log"
        let bytes = try XCTUnwrap(disk.bytes(of: path))
        let url = Array("http://w".utf8)
        let place = try XCTUnwrap(bytes.indices.dropLast(8).first { Array(bytes[$0..<$0 + 8]) == url })
        disk.flip(bit: 0, ofByte: place, in: path)
        let again = try self.directory(of: "w", 9, on: disk.reboot(.lost))
        XCTAssertEqual(again.log.corruption.lostRanges, [1...1])
        XCTAssertEqual(configuration("w").ownKind(in: again), .witness)
    }

    private func directory(
        of node: NodeID,
        _ incarnation: Incarnation,
        on disk: FaultyDisk = FaultyDisk(seed: 1)
    ) throws -> DataDirectory {
        try DataDirectory.open(
            on: disk,
            node: node,
            incarnation: incarnation,
            settings: StorageSettings()
        )
    }

    private func configuration(_ node: NodeID) -> NodeConfiguration {
        NodeConfiguration(id: node, url: "http://\(node)", members: [], seed: 1)
    }

    private func begin(
        _ directory: DataDirectory,
        _ members: [(id: NodeID, kind: Membership.Member.Kind, incarnation: Incarnation)]
    ) throws {
        let membership = Membership(
            members.map {
                Membership.Member(id: $0.id, kind: $0.kind, incarnation: $0.incarnation, url: "http://\($0.id)")
            }
        )
        let entry = Entry(
            id: EntryID(term: Term(1), index: 1),
            kind: .membership,
            payload: MembershipCoding.encode(membership, cluster: cluster),
            after: .empty
        )
        try directory.begin(HardState(term: Term(1), vote: nil), [entry])
    }
}
