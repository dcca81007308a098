import APITestSupport
import HTTPTypes
import TandemBroker
import TandemMessageQueries
import TandemNodeRuntime
import TandemReplica
import TandemRetention
import XCTest

@testable import TandemConsumers

/// The counts of `POST /preview`. The queue `a` has handled four of the ten messages to `bob`.
final class SetupPreviewTests: APITestCase {
    private static let removeA: String = "DELETE /consumers/a {}"

    override func setUp() {
        for _ in 1...10 { replica.store("job") }
        replica.update { state in
            state.consumers.apply(.create("a", ConsumerSettings(recipient: "bob")))
            state.consumers.apply(.seek("a", after: 4))
        }
    }

    private func addKeepingQueue(_ name: ExactText, after position: UInt64) {
        var settings = ConsumerSettings(recipient: "bob")
        settings.keep = true
        replica.update { state in
            state.consumers.apply(.create(name, settings))
            state.consumers.apply(.seek(name, after: position))
        }
    }

    /// Returns `undelivered`, `repeated` and `unprotected`.
    private func counts(_ requests: String..., isLowerBound: Bool = false) async throws -> [Int?] {
        let changes = requests.map { $0.split(separator: " ") }.map {
            #"{"method":"\#($0[0])","path":"\#($0[1])","body":\#($0[2])}"#
        }
        let reply = try await ask(.post, "/preview", Self.json, #"{"changes":[\#(changes.joined(separator: ","))]}"#)
        let preview = try reply.object()
        XCTAssertEqual(preview["isLowerBound"] as? Bool, isLowerBound, reply.text)
        XCTAssertTrue(replica.read(\.consumers.requests).isEmpty)
        return ["undelivered", "repeated", "unprotected"].map { preview[$0] as? Int }
    }

    func testAHandoverIsHarmlessOnlyAtTheSamePosition() async throws {
        let cases: [Int: [Int?]] = [1: [0, 3, 0], 4: [0, 0, 0], 9: [5, 0, 0]]
        for (position, expected) in cases {
            let create = #"PUT /consumers/b {"recipient":"bob","after":\#(position)}"#
            let handover = try await counts(create, Self.removeA)
            let seek = try await counts(#"POST /consumers/a/seek {"after":\#(position)}"#)
            let fanOut = try await counts(create)
            XCTAssertEqual([handover, seek, fanOut], [expected, expected, [0, 0, 0]])
        }
    }

    func testAQuotaCanRemoveJobsThatAQueueWithoutKeepTakesOver() async throws {
        let quota = #"{"recipient":"bob","untilHandled":true,"maxMessages":4,"whenFull":"refuse"}"#
        _ = try await ask(.put, "/retention/rules/quota", Self.json, quota)
        addKeepingQueue("behind", after: 4)
        addKeepingQueue("done", after: 10)
        let found = try await counts(#"PUT /consumers/b {"recipient":"bob","after":4}"#, "DELETE /consumers/behind {}")
        XCTAssertEqual(found, [0, 0, 6])
    }

    func testAQuotaRemovesOnlyTheJobsOfAQueueWithoutKeep() async throws {
        replica.update { $0.status.messageCount = 10 }
        addKeepingQueue("kept", after: 8)
        let quota = #"{"recipient":"bob","untilHandled":true,"maxMessages":1,"whenFull":"refuse"}"#
        let found = try await counts("PUT /retention/rules/quota \(quota)")
        // `untilHandled` removes the four that both queues have handled, and the quota the four that only `a` awaits.
        XCTAssertEqual(found, [0, 0, 8])
    }

    func testARemovedRuleExposesItsMessagesToThePolicy() async throws {
        _ = try await ask(.put, "/retention/rules/audit", Self.json, #"{"recipient":"bob"}"#)
        let (remove, limit) = ("DELETE /retention/rules/audit {}", #"PUT /retention {"maxBytes":"1GiB"}"#)
        let found = try await [counts(remove), counts(limit), counts(remove, limit)]
        XCTAssertEqual(found, [[0, 0, 0], [0, 0, 0], [0, 0, 10]])
    }

    func testTheHigherLimitOfThePolicyDoesNotReplaceThatOfARule() async throws {
        for _ in 1...10 { replica.store(to: "bea", "job") }
        _ = try await ask(.put, "/retention/rules/each", Self.json, #"{"recipientPrefix":"b","maxMessages":10}"#)
        _ = try await ask(.put, "/retention", Self.json, #"{"maxMessages":15}"#)
        let found = try await counts("DELETE /retention/rules/each {}")
        XCTAssertEqual(found, [0, 0, 20])
    }

    func testThePolicyComparesMaxBytesWithTheWholeLog() async throws {
        for (excess, expected) in [(0, 0), (1, 1), (10_000, 10)] {
            replica.update { $0.status.uncutBytes = UInt64(1 << 30 + excess) }
            let found = try await counts(#"PUT /retention {"maxBytes":"1GiB"}"#)
            XCTAssertEqual(found, [0, 0, expected])
        }
    }

    func testARemovedRuleExposesUnhandledJobsToAWiderRule() async throws {
        let dropping = #"{"recipientPrefix":"b","untilHandled":true,"maxMessages":2,"whenFull":"drop"}"#
        _ = try await ask(.put, "/retention/rules/wide", Self.json, dropping)
        _ = try await ask(.put, "/retention/rules/own", Self.json, #"{"recipient":"bob","untilHandled":true}"#)
        addKeepingQueue("kept", after: 7)
        let found = try await counts("DELETE /retention/rules/own {}")
        XCTAssertEqual(found, [0, 0, 6])
    }

    func testUnhandledJobsKeepHalfOfMaxBytes() async throws {
        addKeepingQueue("kept", after: 4)
        for (bytes, whenFull, expected) in [(1 << 29, "drop", 4), (1 << 30, "refuse", 4), (1 << 30, "drop", 10)] {
            replica.update { state in
                state.status.uncutBytes = 2 << 30
                state.status.cleaning.usage = StorageUsage(measuredAt: .latest)
                state.status.cleaning.usage?.total.unhandledBytes = bytes
            }
            let found = try await counts(#"PUT /retention {"maxBytes":"1GiB","whenFull":"\#(whenFull)"}"#)
            XCTAssertEqual(found, [0, 0, expected])
        }
    }

    func testAFailedReadMakesTheCountsLowerBounds() async throws {
        replica.update { $0.readFailure = .indexing }
        let found = try await counts(Self.removeA, isLowerBound: true)
        XCTAssertEqual(found, [0, 0, 0])
    }
}
