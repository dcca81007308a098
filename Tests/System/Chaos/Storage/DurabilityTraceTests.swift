import Foundation
import TandemTesting
import XCTest

/// Checks the durability of a 201 against a system call trace: before the response was sent, the message was written to
/// the log and synced on as many nodes as it claims.
final class DurabilityTraceTests: ChaosTestCase {
    func testB21SingleNodeSyncsBeforeAcknowledging() async throws { try await trace(nodes: 1) }

    func testB21PairSyncsBeforeAcknowledging() async throws { try await trace(nodes: 2) }

    func testB21ThreeNodesSyncBeforeAcknowledging() async throws { try await trace(nodes: 3) }

    func testB21PairWithAWitnessSyncsBeforeAcknowledging() async throws { try await trace(nodes: 2, witness: true) }

    private func trace(nodes: Int, witness: Bool = false) async throws {
        let cluster = try await startCluster(nodes: nodes, witness: witness)
        let watched = try cluster.nodes.map { node in
            (node, try SystemCalls(of: try XCTUnwrap(cluster.processID(of: node)), in: cluster.directory))
        }
        let claims = try await sendMessages(to: cluster)
        var calls: [String: [SystemCalls.Call]] = [:]
        for (node, trace) in watched { calls[node] = try trace.stop() }

        for (content, copies) in claims {
            let replies = calls.values.joined().filter { $0.text.contains("HTTP/1.1 201") && $0.text.contains(content) }
            let reply = try XCTUnwrap(replies.map(\.end).min(), "no reply for \(content) in the trace")
            let synced = cluster.nodes.filter { node in
                Self.syncEnd(of: content, in: calls[node] ?? []).map { $0 <= reply } ?? false
            }
            XCTAssertGreaterThanOrEqual(
                synced.count,
                copies,
                "\(content): 201 claims \(copies) copies, synced before it on \(synced)"
            )
            XCTAssertGreaterThan(copies, nodes / 2)
            if let witness = cluster.witness {
                XCTAssertFalse(synced.contains(witness), "the witness was given \(content)")
            }
        }
    }

    /// When the sync of the log file that contains `content` completed.
    private static func syncEnd(of content: String, in calls: [SystemCalls.Call]) -> Double? {
        guard
            let written = calls.firstIndex(where: { call in
                (call.text.hasPrefix("pwrite") || call.text.hasPrefix("write")) && call.text.contains("/log/")
                    && call.text.contains(content)
            }), let file = calls[written].text.firstMatch(of: /\d+<([^>]+)>/)?.1
        else { return nil }
        return calls[written...].first { call in
            call.text.hasPrefix("fdatasync(") && call.text.contains("<\(file)>") && call.text.contains(" = 0")
        }?.end
    }

    /// Sends messages sequentially, and returns the number of copies that each 201 claimed. Rejections and timeouts
    /// are skipped, because strace can slow the nodes down enough to make the cluster briefly unavailable.
    private func sendMessages(to cluster: ThrowawayCluster) async throws -> [String: Int] {
        let client = AttentiveClient()
        let deadline = ContinuousClock.now + .seconds(60)
        var claims: [String: Int] = [:]
        while claims.count < 20 {
            let content = "traced-\(UUID().uuidString)"
            let answer = try await client.send(content, to: cluster.url(of: try await cluster.primary()))
            if [503, 504].contains(answer.status), ContinuousClock.now < deadline { continue }
            XCTAssertEqual(answer.status, 201, "\(answer)")
            claims[content] = try XCTUnwrap(answer.copies)
        }
        return claims
    }
}
