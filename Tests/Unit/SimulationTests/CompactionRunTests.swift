import TandemSimulation
import TestSelection
import XCTest

final class CompactionRunTests: XCTestCase {
    /// A carry that is in flight when the backup fails commits with the witness alone.
    func testPrimaryTrimsCompactedEntriesOnlyOnceItsBackupHasTheirCopies() throws {
        try skipUnlessExhaustive()
        let knobs = "compaction 2\nthinkMax 40000\ndegradeAfter 100000\nfirstSegmentBytes 2048\nsegmentBytes 2048"
        // The backup is cut off for most of the time, so that many passes begin before the primary notices.
        let outages = stride(from: 500_000, to: 4_000_000, by: 430_000).map {
            "at \($0) pause b\nat \($0 + 350_000) resume b"
        }
        for seed in 1...3 {
            let text = "seed \(seed)\nnodes 2+w\n\(knobs)\nat 300000 transfer a\n" + outages.joined(separator: "\n")
            let world = World(try Scenario(text: text))
            XCTAssertEqual(world.run(), [], "seed \(seed)")
            XCTAssertGreaterThan(world.statistics.carries, 5, "seed \(seed)")
        }
    }

    /// Without a rule or a reachable limit, the log has too little garbage for most passes.
    func testDeletedMessagesAreCompactedThroughAFailover() throws {
        try skipUnlessExhaustive()
        let knobs = "keepMessages 100000\nworkers 3\ncontentBytesMax 700\nduration 3000000"
        let faults = "at 300000 transfer a\nat 1200000 pause a\nat 2000000 resume a"
        let carries = try [0, 1].map { limit -> Int in
            let world = World(try Scenario(text: "seed 1\nnodes 3\n\(knobs)\ndeletionsMax \(limit)\n\(faults)"))
            XCTAssertEqual(world.run(), [], "limit \(limit)")
            return world.statistics.carries
        }
        XCTAssertGreaterThan(carries[1], carries[0])
    }

    func testMessagesKeepTheirOwnKeysThroughFailoversAndCompactions() throws {
        let knobs = "compaction 2\nbatchMax 4\nkeyPermille 1000\nmessageKeyPermille 1000\nthinkMax 200000"
        let faults = ["a", "b", "c"].enumerated().map { number, node in
            "at \(900_000 * number + 700_000) pause \(node)\nat \(900_000 * number + 1_500_000) resume \(node)"
        }
        let world = World(try Scenario(text: "seed 1\nnodes 3\n\(knobs)\n" + faults.joined(separator: "\n")))
        XCTAssertEqual(world.run(), [])
        XCTAssertGreaterThan(world.statistics.carries, 0)
        XCTAssertGreaterThan(world.statistics.elections, 1)
    }
}
