import Foundation
import FoundationNetworking
import TandemClient
import TandemTesting
import TandemURLSession
import XCTest

/// Cancels a subscription while its message arrives, as SwiftUI does when a view disappears.
final class CancelledSubscriptionTests: SystemTestCase {
    private static let rounds = ProcessInfo.processInfo.environment["TANDEM_LONG_TESTS"] == "1" ? 3000 : 50

    func testWithTheDefaultTransport() async throws {
        try await cancelSubscriptions { TandemClient(urls: $0) }
    }

    func testWithURLSession() async throws {
        try await cancelSubscriptions { TandemClient(urls: $0, session: .ephemeral) }
    }

    private func cancelSubscriptions(of makeClient: ([String]) -> TandemClient) async throws {
        let cluster = try await ThrowawayCluster.start(nodes: 1)
        addTeardownBlock { await cluster.stop() }
        let client = makeClient(cluster.urls)
        defer { client.close() }
        for round in 1...Self.rounds {
            let finished = expectation(description: "round \(round) has finished")
            let task = Task {
                defer { finished.fulfill() }
                try await CancelledSubscriptionTests.subscribeSendAndCancel(with: client)
            }
            await fulfillment(of: [finished], timeout: 60)
            try await task.value
        }
    }

    private static func subscribeSendAndCancel(with client: TandemClient) async throws {
        let (events, reported) = AsyncStream.makeStream(of: TandemClient.SubscriptionEvent.self)
        let subscriber = Task {
            defer { reported.finish() }
            for try await event in client.subscribe(matching: ReadFilter(recipients: ["bob"]), from: .latest) {
                reported.yield(event)
            }
        }
        let isOnline = await events.contains(.online)
        XCTAssertTrue(isOnline)
        try await client.send(from: "alice", to: "bob", content: "hello")
        subscriber.cancel()
        try await subscriber.value
    }
}
