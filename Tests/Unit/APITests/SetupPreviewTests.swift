import APITestSupport
import HTTPTypes
import MessageQueries
import Messaging
import XCTest

@testable import Consumers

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
        replica.update { state in
            var settings = ConsumerSettings(recipient: "bob")
            settings.keep = true
            for (name, position) in [("behind", 4), ("done", 10)] as [(ExactText, UInt64)] {
                state.consumers.apply(.create(name, settings))
                state.consumers.apply(.seek(name, after: position))
            }
        }
        let found = try await counts(#"PUT /consumers/b {"recipient":"bob","after":4}"#, "DELETE /consumers/behind {}")
        XCTAssertEqual(found, [0, 0, 6])
    }

    func testARemovedRuleExposesItsMessagesToThePolicy() async throws {
        _ = try await ask(.put, "/retention/rules/audit", Self.json, #"{"recipient":"bob"}"#)
        let (remove, limit) = ("DELETE /retention/rules/audit {}", #"PUT /retention {"maxBytes":"1GiB"}"#)
        let found = try await [counts(remove), counts(limit), counts(remove, limit)]
        XCTAssertEqual(found, [[0, 0, 0], [0, 0, 0], [0, 0, 10]])
    }

    func testAFailedReadMakesTheCountsLowerBounds() async throws {
        replica.update { $0.readFailure = .indexing }
        let found = try await counts(Self.removeA, isLowerBound: true)
        XCTAssertEqual(found, [0, 0, 0])
    }
}
