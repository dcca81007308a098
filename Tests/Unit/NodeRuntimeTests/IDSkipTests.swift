import TandemBroker
import TandemConsumers
import TandemFormat
import TandemRaft
import TandemSimulatedDisk
import TandemStateMachine
import TandemStorage
import TestSelection
import XCTest

/// A log that skips IDs keeps everything that it stores, whatever happens to the disk meanwhile.
final class IDSkipTests: XCTestCase {
    private let cluster = ClusterID(high: 1, low: 2)
    private let membership = Membership([.init(id: "a", kind: .voter, incarnation: 1, url: "a")], format: .latest)
    private let target: LogIndex = 1_000_000
    private let ids: ClosedRange<UInt64> = 2...41

    private func open(_ disk: FaultyDisk) throws -> DataDirectory {
        let settings = StorageSettings(
            segmentBytes: 2048,
            firstSegmentBytes: 2048,
            reserveBytes: 0,
            preparesInBackground: false
        )
        return try DataDirectory.open(on: disk, node: "a", incarnation: 1, settings: settings)
    }

    private func payload(of id: UInt64) -> [UInt8] {
        Command.unstampedPayload(
            of: Draft(sender: "a", recipient: "b", content: String(repeating: "\(id) ", count: 30))
        )
    }

    /// A disk whose log has the messages `ids`. The first ten are in a carry.
    private func makeDisk() throws -> FaultyDisk {
        let disk = FaultyDisk(seed: 1)
        let directory = try open(disk)
        let members = MembershipCoding.encode(membership, cluster: cluster)
        try directory.adopt(cluster: cluster, bootstrap: members)
        var last = Entry(bootstrapRecord: members)
        try directory.begin(HardState(term: 1, vote: nil), [last])
        var carry = Carry(ids: 1...11)
        carry.items = (2...11).map { Carry.Item(id: $0, payload: payload(of: $0)) }
        let contents: [(Entry.Kind, [UInt8])] = ids.map { (.command, payload(of: $0)) } + [(.record, carry.payload)]
        for (kind, payload) in contents {
            last = Entry(id: EntryID(term: 1, index: last.index.next), kind: kind, payload: payload, after: last.chain)
            try directory.persist([Persist(token: PersistToken(last.index.rawValue), entries: [last])])
        }
        try directory.close()
        return disk.restartProcess()
    }

    private func skip(in directory: DataDirectory, consumesLog: Bool = false) throws {
        var skip = IDSkip(to: target, keepingThrough: directory.log.summary.last.index, membership: membership)
        skip.blockBytes = 500
        skip.consumesLog = consumesLog
        try skip.perform(in: directory, from: ReplicatedState())
    }

    /// Asserts that the disk has every message and no staged file, and returns whether its log has skipped.
    @discardableResult
    private func assertIntact(_ disk: FaultyDisk, _ context: String) throws -> Bool {
        let directory = try open(disk)
        XCTAssertNil(directory.obstacle, context)
        XCTAssertEqual(directory.recovered.log, directory.log.summary, context)
        var state = try ReplicatedState(directory: directory)
        try state.replay(directory.log, through: directory.log.summary.last.index)
        let contents = LogContents(state.broker)
        XCTAssertTrue(contents.isComplete, context)
        XCTAssertEqual(state.broker.messageCount, UInt64(ids.count), context)
        XCTAssertEqual(contents.lastRemoved(for: nil), 0, context)
        for id in ids { XCTAssertEqual(try contents.payload(of: id, in: directory.log), payload(of: id), context) }
        XCTAssertEqual(try disk.list("").filter { $0.hasPrefix("staged") }, [], context)
        return directory.log.summary.base.index == target
    }

    func testAPowerFailureLeavesTheOldLogOrTheNewOne() throws {
        try skipUnlessExhaustive()
        let original = try makeDisk()
        var outcomes: [Bool] = []
        for operation in 1... {
            let disk = original.copy()
            let directory = try open(disk)
            disk.inject(.powerCutWithin, at: disk.operations + operation)
            let result = Result { try skip(in: directory) }
            let isOver = !disk.isDead
            outcomes.append(try assertIntact(disk.reboot(), "operation \(operation)"))
            guard isOver else { continue }
            try result.get()
            break
        }
        XCTAssertEqual([outcomes.first, outcomes.last], [false, true])
    }

    func testAFullDiskLeavesTheOldLog() throws {
        let disk = try makeDisk()
        let directory = try open(disk)
        disk.setWriteBudget(2500)
        XCTAssertThrowsError(try skip(in: directory)) { XCTAssertEqual(($0 as? StorageError)?.code, .diskFull) }
        XCTAssertEqual(try disk.list("").filter { $0.hasPrefix("staged") }, [])
        disk.setWriteBudget(nil)
        XCTAssertFalse(try assertIntact(disk.copy(), "full"))
        try skip(in: directory)
        XCTAssertTrue(try assertIntact(disk.reboot(.lost), "retried"))
    }

    func testASkipThatConsumesTheLogKeepsEveryMessage() throws {
        let disk = try makeDisk()
        try skip(in: try open(disk), consumesLog: true)
        XCTAssertTrue(try assertIntact(disk.reboot(.lost), "consumed"))
    }

    func testTheTargetFollowsTheClockAndStaysExactInJavaScript() {
        let start2027: Int64 = 1_798_761_600_000_000
        let first = IDSkip.target(after: 500, wall: start2027)
        XCTAssertEqual(first, 63_072_000_000_000)
        XCTAssertEqual(IDSkip.target(after: 500, wall: start2027 + 1_000_000), first.advanced(by: 1_000_000))
        XCTAssertEqual(IDSkip.target(after: first, wall: .min), first.advanced(by: 1 << 32))
        XCTAssertLessThan(IDSkip.target(after: 500, wall: .max), LogIndex(1 << 53))
    }
}
