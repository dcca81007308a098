import Foundation
import TandemTesting
import XCTest

/// `tandem bench` against a cluster.
final class BenchTests: CommandTestCase {
    func testReportedCountMatchesStoredMessages() throws {
        let result = try tandem("bench", "--clients", "3", "--duration", "300ms", "--batch", "2", "--json")
        XCTAssertEqual(result.status, 0, result.errors)
        let report = try XCTUnwrap(JSONSerialization.jsonObject(with: Data(result.output.utf8)) as? [String: Any])
        XCTAssertEqual(report["failed"] as? Int, 0)
        let stored = try (0..<3).map { number in
            try contents(tandem("receive", "--to", "tandem-bench-\(number)", "--json").output).count
        }
        XCTAssertGreaterThan(stored.min() ?? 0, 0, "\(stored)")
        XCTAssertEqual(report["messages"] as? Int, stored.reduce(0, +))
        let times = try XCTUnwrap(report["milliseconds"] as? [String: Double])
        let ordered = try ["median", "p90", "p99", "longest"].map { try XCTUnwrap(times[$0]) }
        XCTAssertEqual(ordered, ordered.sorted())
        XCTAssertGreaterThan(ordered[0], 0)
    }

    func testAnUnoptimizedBuildSaysSo() async throws {
        // Another test counts the benchmark's messages in the shared cluster.
        let texts = try await withThrowawayCluster(nodes: 1) { cluster in
            let result = try tandem("bench", "--clients", "1", "--duration", "100ms", "--url", cluster.urls[0])
            return [result.errors, cluster.log(of: "a")]
        }
        // The tests and the program come from the same build.
        for text in texts { XCTAssertEqual(text.contains("not optimized"), _isDebugAssertConfiguration(), text) }
    }

    func testRejectedMessageFailsWithTheServersReason() throws {
        let result = try tandem("bench", "--size", "2MiB", "--duration", "300ms")
        XCTAssertEqual(result.status, 1)
        XCTAssertTrue(result.errors.contains("1048576"), result.errors)
    }
}
