import Foundation
import Synchronization

/// Runs `body` with a new cluster, and always stops the cluster afterwards.
///
/// It prints the nodes' logs if `body` throws, or if an assertion of XCTest or Swift Testing fails in it. If
/// `TANDEM_TEST_URL` is set, the test shares that cluster instead; see ``ThrowawayCluster``.
///
/// ```swift
/// try await withThrowawayCluster(nodes: 3) { cluster in
///     let sent = try await cluster.client().send(from: "shop", to: "stock", content: "2 chairs")
///     try await cluster.kill(cluster.primary())
///     #expect(try await cluster.client().message(id: sent.id) == sent)
/// }
/// ```
///
/// - Parameters:
///   - nodes: The number of voters: 1, 2, 3 or 5.
///   - witness: Whether to add a witness for automatic failover. Requires two voters.
///   - secured: Whether the cluster requires TLS and tokens.
///   - flags: Additional `tandem serve` flags for every node.
///   - body: The test.
/// - Returns: The value of `body`.
nonisolated(nonsending) public func withThrowawayCluster<Value>(
    nodes: Int = 3,
    witness: Bool = false,
    secured: Bool = false,
    flags: [String] = [],
    _ body: nonisolated(nonsending) (ThrowawayCluster) async throws -> Value
) async throws -> Value {
    let cluster = try await ThrowawayCluster.start(
        nodes: nodes,
        witness: witness,
        secured: secured,
        flags: flags,
        places: [:]
    )
    var result: Result<Value, any Error> = .failure(CancellationError())
    var hasThrown = false
    let hasFailed = await failsAssertion {
        do {
            result = .success(try await body(cluster))
        } catch {
            result = .failure(error)
            hasThrown = true
        }
    }
    // A new task waits for the processes even if the test was cancelled.
    await Task { [hasThrown] in await cluster.stop(printingLogs: hasFailed || hasThrown) }.value
    return try result.get()
}

// A statically linked program has no testing frameworks. Other platforms than Linux have no logs to print.
#if os(Linux) && canImport(Testing) && canImport(XCTest)
    import Testing
    import XCTest

    private final class FailureCounter: XCTestObservation, Sendable {
        /// XCTest runs one test at a time in each process, so one observer serves all.
        static let ofXCTest = {
            let counter = FailureCounter()
            XCTestObservationCenter.shared.addTestObserver(counter)
            return counter
        }()

        private let failures = Atomic(0)
        var count: Int { failures.load(ordering: .relaxed) }

        func increment() { failures.add(1, ordering: .relaxed) }

        func testCase(_ test: XCTestCase, didFailWithDescription text: String, inFile file: String?, atLine line: Int) {
            increment()
        }
    }

    nonisolated(nonsending) private func failsAssertion(in body: nonisolated(nonsending) () async -> Void) async -> Bool
    {
        guard Test.current != nil else {
            let earlier = FailureCounter.ofXCTest.count
            await body()
            return FailureCounter.ofXCTest.count > earlier
        }
        // The matcher is the only way to observe an issue from within a test. It matches none, so each still fails.
        let counter = FailureCounter()
        await withKnownIssue(isIntermittent: true) {
            await body()
        } matching: { _ in
            counter.increment()
            return false
        }
        return counter.count > 0
    }
#else
    nonisolated(nonsending) private func failsAssertion(in body: nonisolated(nonsending) () async -> Void) async -> Bool
    {
        await body()
        return false
    }
#endif
