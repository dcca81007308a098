import Synchronization
import TestSelection
import XCTest

@testable import TandemClient

final class TokenBackoffTests: TandemClientTestCase {
    private struct NoToken: Error {}

    func testPausesDoubleUpToFiveSeconds() throws {
        var backoff = TokenBackoff()
        var now = ContinuousClock.now
        for seconds in [0.5, 1, 2, 4, 5, 5] {
            // Further failures within a pause don't count.
            for _ in 1...3 { backoff.recordFailure(at: now) }
            let end = try XCTUnwrap(backoff.end)
            XCTAssertGreaterThanOrEqual(end - now, .seconds(seconds * 0.75))
            XCTAssertLessThanOrEqual(end - now, .seconds(seconds))
            now = end
        }
    }

    func testSubscriptionsAndWorkersWaitForTheBackoff() async throws {
        try skipUnlessExhaustive()
        let (fetches, fetched) = AsyncStream.makeStream(of: ContinuousClock.Instant.self)
        let client = client(try deadURL()) {
            $0.tokenProvider = TokenProvider {
                fetched.yield(.now)
                throw NoToken()
            }
        }
        let subscriber = Task { for try await _ in client.subscribe(matching: ReadFilter()) {} }
        let worker = Task { try await client.consumer("jobs").work { _ in } }
        var previous = ContinuousClock.now
        // Without the backoff, each of the two fetches at least every 1.25 s.
        var hasPaused = false
        for await time in fetches.prefix(12) {
            hasPaused = time - previous >= .seconds(1.5)
            if hasPaused { break }
            previous = time
        }
        XCTAssertTrue(hasPaused)
        subscriber.cancel()
        worker.cancel()
        try await subscriber.value
        try await worker.value
    }

    func testACallOfTheApplicationFetchesDuringTheBackoff() async throws {
        let node = try node { _, _ in .json(#"{"version":"1"}"#) }
        let hasFailed = Atomic(false)
        let provider = TokenProvider {
            guard hasFailed.exchange(true, ordering: .relaxed) else { throw NoToken() }
            return "token"
        }
        let client = client(node.url) { $0.tokenProvider = provider }
        _ = try await failure(of: client.version)
        let version = try await client.version()
        XCTAssertEqual(version, "1")
    }
}
