import Synchronization
import TandemBroker
import TandemRaft
import TandemSimulatedDisk
import TandemStateMachine
import XCTest

@testable import TandemReplica
@testable import TandemRetention
@testable import TandemStorage

extension CompactionTests {
    func testPolicyThatPassesRuledMessagesEachSecondLeavesFewBlocks() throws {
        try start(segmentBytes: 1 << 20) { $0.blockBytes = 8000 }
        try setRule("audit")
        try change(.policy(RetentionPolicy(maxAge: 1000)))
        var blocksMax = 0
        for _ in 0..<40 {
            try send(to: "audit")
            try send(to: "chat")
            try run(for: 1, step: 1)
            blocksMax = max(blocksMax, broker.directory.blocks.count)
        }
        try run(for: 4)
        XCTAssertEqual(try stored().map(\.recipient), Array(repeating: "audit", count: 40))
        XCTAssertLessThanOrEqual(blocksMax, 6)
    }

    func testLoadingKeysReadsNoBlockWithoutStubs() throws {
        try setRule("chat") { $0.limits.maxMessages = 1 }
        try send(10, to: "audit")
        try send(80, to: "chat")
        try run(for: 30)
        try send(to: "audit", key: "latest")
        let block = try XCTUnwrap(broker.directory.blocks.first)
        let log = replica.directory.log
        let record = try XCTUnwrap(log.positions.withLock { $0.record(of: LogIndex(block.index)) })
        replica.disk.flip(bit: 0, ofByte: try record.offset() + 200, in: record.file.path)
        XCTAssertThrowsError(try LogContents(broker).read(block, in: log))
        XCTAssertEqual(try KeyTable.read(from: log, LogContents(broker), through: log.summary.last.index).count, 1)
    }
}
