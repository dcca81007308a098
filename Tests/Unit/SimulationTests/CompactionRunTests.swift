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
}
