import APITestSupport
import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemHTTPTransport
import TandemMessageQueries
import TandemNodeRuntime
import TandemReplica
import XCTest

@testable import TandemNodeAPI
@testable import TandemSharedAPI

/// `POST /messages?ifLast=ID`.
final class ConditionalSendTests: APITestCase {
    private var storedCount: Int { replica.read(\.messages.count) }

    private func assertDiffers(_ reply: Reply, lastID: Int, line: UInt = #line) throws {
        try assertProblem(reply, 409, "last-differs", outcome: "not-accepted", line: line)
        XCTAssertEqual(try reply.object()["lastId"] as? Int, lastID, line: line)
    }

    private func assertStatus(_ reply: Reply, _ status: Int, line: UInt = #line) {
        XCTAssertEqual(reply.status, status, reply.text, line: line)
    }

    private func batch(_ fields: String...) -> String {
        "[" + fields.map { #"{"sender":"alice","content":"x",\#($0)}"# }.joined(separator: ",") + "]"
    }

    func testSendIsStoredOnlyAfterTheMessageThatItNames() async throws {
        try assertDiffers(await send("?ifLast=7"), lastID: 0)
        assertStatus(try await send("?ifLast=0"), 201)
        replica.store(to: "carol", "for another recipient")
        for wrong in ["0", "2", "3", "\(Int64.max)"] { try assertDiffers(await send("?ifLast=\(wrong)"), lastID: 1) }
        assertStatus(try await send("?ifLast=1"), 201)
        try assertDiffers(await send("?ifLast=1"), lastID: 3)
        XCTAssertEqual(storedCount, 3)
    }

    func testExpiredMessageIsNotTheLastOne() async throws {
        replica.store("lasting")
        assertStatus(try await ask(.post, "/messages", Self.json, batch(#""recipient":"bob","expires":"1s""#)), 201)
        try assertDiffers(await send("?ifLast=2"), lastID: 1)
        assertStatus(try await send("?ifLast=1"), 201)
    }

    func testEveryKindOfBodyHasTheCondition() async throws {
        let requests: [(target: String, type: String, body: String)] = [
            ("/messages/batch?", MediaType.json, "[\(Self.draft),\(Self.draft)]"),
            ("/messages?", MediaType.lines, "\(Self.draft)\n\(Self.draft)"),
            ("/messages?", MediaType.form, Self.draft),
            ("/messages?", MediaType.form, "sender=alice&recipient=bob&content=x"),
            ("/messages?sender=alice&recipient=bob&", MediaType.text, "x"),
            ("/messages?sender=alice&recipient=bob&", MediaType.lines, "x\ny"),
        ]
        for (target, type, body) in requests {
            let conditional = "\(target)ifLast=\(storedCount)"
            assertStatus(try await ask(.post, conditional, [.contentType: type], body), 201)
            try assertDiffers(await ask(.post, conditional, [.contentType: type], body), lastID: storedCount)
        }
        XCTAssertEqual(storedCount, 9)
    }

    func testInvalidConditionsAreRejected() async throws {
        for value in ["", "-1", "1.0", "null", "9223372036854775808", "0&ifLast=0"] {
            try assertProblem(await send("?ifLast=\(value)"), 400, "invalid-parameter", outcome: "not-accepted")
        }
        let bodies: [String: String] = [
            "recipient": batch(#""recipient":"\#u{E9}""#, #""recipient":"e\#u{301}""#),
            "deliver": batch(#""recipient":"bob","deliver":"1h""#),
        ]
        for (field, body) in bodies {
            let reply = try await ask(.post, "/messages?ifLast=0", Self.json, body)
            try assertProblem(reply, 422, "invalid-field", outcome: "not-accepted")
            XCTAssertEqual(try reply.object()["field"] as? String, field)
        }
        XCTAssertEqual(replica.read(\.proposals), [])
    }

    func testRetryOfAStoredSendIsReplayed() async throws {
        assertStatus(try await send("?ifLast=0", [.idempotencyKey: "first"]), 201)
        let retry = try await send("?ifLast=0", [.idempotencyKey: "first"])
        assertStatus(retry, 201)
        XCTAssertEqual(retry.header("Idempotency-Replayed"), "true")
        try assertDiffers(await send("?ifLast=0", [.idempotencyKey: "second"]), lastID: 1)
        assertStatus(try await send("?ifLast=1", [.idempotencyKey: "second"]), 201)
    }

    func testBatchWithKeysNeedsTheConditionOnlyForNewMessages() async throws {
        let (old, new) = (#""recipient":"bob","key":"old""#, #""recipient":"bob","key":"new""#)
        for _ in 1...2 { assertStatus(try await ask(.post, "/messages?ifLast=0", Self.json, batch(old)), 201) }
        try assertDiffers(await ask(.post, "/messages?ifLast=0", Self.json, batch(old, new)), lastID: 1)
        assertStatus(try await ask(.post, "/messages?ifLast=1", Self.json, batch(old, new)), 201)
        XCTAssertEqual(storedCount, 2)
    }

    func testOnlyARefusalNeedsAReadBarrier() async throws {
        replica.update { $0.readOutcomes = [.notAccepted(.noQuorum)] }
        assertStatus(try await send("?ifLast=0"), 201)
        try assertProblem(await send("?ifLast=0"), 503, "no-quorum", outcome: "not-accepted")
    }

    func testMessageThatTheIndexLacksIsFoundByTheReplica() async throws {
        replica.store("indexed")
        replica.store("not indexed")
        replica.update { $0.indexedThrough = 1 }
        try assertDiffers(await send("?ifLast=1"), lastID: 2)
        XCTAssertEqual(replica.read(\.proposals.count), 1)
    }

    func testUncommittedRivalIsNoReasonToRefuse() async throws {
        replica.update { $0.writeOutcomes = [.notAccepted(.outdatedBasis(index: 9))] }
        assertStatus(try await send("?ifLast=0"), 201)
    }

    func testSendThatIsOutdatedUntilItsDeadlineGets503() async throws {
        configuration.requestTimeout = .zero
        replica.update { $0.writeOutcomes = [.notAccepted(.outdatedBasis(index: 9))] }
        try assertProblem(await send("?ifLast=0"), 503, "overloaded", outcome: "not-accepted")
    }

    func testFailedReadIsNotAnEmptyRecipient() async throws {
        let failures: [(ReadFailure, Int, String)] = [
            (.overloaded, 503, "overloaded"), (.repairing, 503, "repairing"), (.indexing, 503, "indexing"),
            (.catchingUp, 503, "not-caught-up"), (.storage("an I/O error"), 500, "storage-failure"),
        ]
        for (failure, status, name) in failures {
            replica.update { $0.readFailure = failure }
            try assertProblem(await send("?ifLast=0"), status, name, outcome: "not-accepted")
        }
        XCTAssertEqual(replica.read(\.proposals), [])
    }

    func testEmptyPageThatWasCutShortIsContinued() throws {
        for recipient in ["bob", "carol", "carol"] { replica.store(to: recipient, "x") }
        replica.update { $0.heldPages = [] }
        let request = try exchange(.post, "/messages?ifLast=0", Self.json, bytes: Array(Self.draft.utf8))
        let complete = try XCTUnwrap(replica.read { $0.heldPages?.first })
        replica.update { $0.heldPages = nil }
        complete(.success(QueryResult(messages: [], more: true, scannedThrough: 2)))
        XCTAssertEqual(request.outcome, "last-differs")
        XCTAssertEqual(replica.read { $0.pageReadings.map(\.through) }, [3, 1, 3])
    }

    func testBackupForwardsEveryParameterThatItsRewrittenBodyLacks() throws {
        replica.follow(.b)
        let conflict = HTTPClientResponse(status: .conflict, headers: Self.json, body: Array("{}".utf8))
        sender.answer(.success(conflict))
        let target = "/messages?sender=alice&ifLast=41&recipient=bob&group=g&copies=2"
        let request = try exchange(.post, target, [.contentType: MediaType.text], bytes: Array("x".utf8))
        XCTAssertEqual(request.outcome, "409")
        XCTAssertEqual(sender.sent.map(\.url), ["\(Primary.b.url)/messages?ifLast=41&copies=2"])
        XCTAssertEqual(replica.read(\.pageReadings), [])

        let body = try MessageBody(Array(Self.draft.utf8), format: .json, configuration.messageLimits)
        let future = try exchange(.post, "/messages?future=a%26b&access_token=secret").request
        XCTAssertEqual(body.jsonRequest(replacing: future, limit: 1000).target, "/messages?future=a%26b")
    }
}
