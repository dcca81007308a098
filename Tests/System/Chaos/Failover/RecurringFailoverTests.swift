import Foundation
import TandemClient
import TandemTesting
import XCTest

final class RecurringFailoverTests: ChaosTestCase {
    func testOneSecondRecurrenceHasNoDuplicateThroughFailovers() async throws {
        let failovers: Int = min(rounds, 10)
        let cluster = try await startCluster(nodes: 3)
        let client: TandemClient = cluster.client()
        let tick = OutgoingMessage(sender: "cron", recipient: "ticks", content: "tick")
        let created: RecurringMessage = try await client.setRecurring(
            .init(name: "tick", .every(.seconds(1)), message: tick)
        )
        let mailbox: TandemConsumer = client.consumer("ticks")
        try await mailbox.set(.init(recipient: "ticks"))

        for round in 0...failovers {
            // A new occurrence shows that the current primary has taken over.
            try await mailbox.seek(to: .latest)
            let latest: Message? = try await mailbox.unread(wait: .seconds(30)).last
            let due: Timestamp = try XCTUnwrap(latest?.recurring?.due)
            guard round < failovers else { break }
            let primary: String = try await cluster.primary()
            // Kill within a few milliseconds of the next occurrence, while it may be partly replicated.
            let moment = Double(due.millisecondsSinceEpoch + 1000 + UInt64(round)) / 1000
            try await Task.sleep(for: .seconds(max(0, moment - Date().timeIntervalSince1970)))
            try await cluster.kill(primary)
            _ = try await cluster.primary()
            try await cluster.restart(primary)
        }

        try await client.removeRecurring("tick")
        try await mailbox.seek(to: .after(0))
        let messages: [Message] = try await mailbox.unread(limit: 1000)
        let times: [UInt64] = try messages.map { try XCTUnwrap($0.recurring).due.millisecondsSinceEpoch }
        XCTAssertGreaterThan(times.count, failovers)
        XCTAssertEqual(times.first, created.next[0].millisecondsSinceEpoch)
        XCTAssertEqual(times, Set(times).sorted(), "an occurrence is stored twice")
        XCTAssertEqual(Set(times.map { $0 % 1000 }).count, 1, "the interval drifts")
        for (message, due) in zip(messages, times) {
            XCTAssertGreaterThanOrEqual(message.timestamp.millisecondsSinceEpoch, due)
        }
        // A planned time is left out only if it had passed when the occurrence before it was stored.
        for (message, next) in zip(messages, times.dropFirst()) {
            XCTAssertLessThanOrEqual(next, message.timestamp.millisecondsSinceEpoch + 1000)
        }
        let planned: UInt64 = ((times.last ?? 0) - (times.first ?? 0)) / 1000 + 1
        print("\(failovers) primaries killed: \(times.count) messages for \(planned) planned times")
    }
}
