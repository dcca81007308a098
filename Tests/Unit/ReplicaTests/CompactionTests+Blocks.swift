import Messaging
import Raft
import XCTest

@testable import Replica

extension CompactionTests {
    func testPolicyThatPassesRuledMessagesEachSecondLeavesFewBlocks() throws {
        try start(format: .latest, segmentBytes: 1 << 20) { $0.blockBytes = 8000 }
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
}
