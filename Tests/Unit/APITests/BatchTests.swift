import APITestSupport
import HTTPTypes
import TandemBroker
import TandemMessageQueries
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemSharedAPI

/// Batches, plain text and idempotency keys.
class BatchTests: APITestCase {
    private static let second = #"{"sender":"bob","recipient":"alice","content":"hi"}"#

    func testArrayIsStoredAsOneBatch() async throws {
        let reply = try await ask(.post, "/messages", Self.json, "[\(Self.draft), \(Self.second)]")
        XCTAssertEqual(reply.status, 201, reply.text)
        XCTAssertEqual(reply.header("Location"), "/messages?after=0&before=3")
        XCTAssertEqual(reply.header("Durability"), "fsync; copies=2")
        XCTAssertEqual(try contents(reply), ["hello", "hi"])
        XCTAssertEqual(replica.read(\.proposals).map(\.payloads.count), [2])
        let single = try await ask(.post, "/messages", Self.json + [.prefer: "return=minimal"], "[\(Self.draft)]")
        XCTAssertEqual(single.text, #"[{"id":3}]"#)
    }

    func testNDJSONLinesAreStoredAsOneBatch() async throws {
        for type in ["application/x-ndjson", "application/jsonl; charset=utf-8"] {
            for text in ["\(Self.draft)\n\(Self.second)", "\u{FEFF}\(Self.draft)\r\n\r\n\(Self.second)\r\n"] {
                let reply = try await ask(.post, "/messages", [.contentType: type], text)
                XCTAssertEqual(reply.status, 201, reply.text)
                XCTAssertEqual(try contents(reply), ["hello", "hi"])
            }
        }
    }

    func testBatchWithAnInvalidMessageReportsItsPositionAndStoresNothing() async throws {
        let bad = #"{"sender":"a","recipient":"","content":"x"}"#
        let array = try await ask(.post, "/messages", Self.json, "[\(Self.draft),\(bad)]")
        try assertProblem(array, 422, "invalid-field", outcome: "not-accepted")
        XCTAssertEqual(try array.object()["position"] as? Int, 2)
        let type: HTTPFields = [.contentType: "application/x-ndjson"]
        let lines = try await ask(.post, "/messages", type, "\(Self.draft)\n\n{oops\n")
        try assertProblem(lines, 400, "malformed-json", outcome: "not-accepted")
        XCTAssertEqual(try lines.object()["position"] as? Int, 2)
        XCTAssertTrue(lines.text.contains("Line 3"), lines.text)
        XCTAssertEqual(replica.read(\.proposals), [])
    }

    func testBatchAboveLimitReturns413() async throws {
        configuration.batchMax = 2
        for (type, body) in [
            ("application/json", "[\(Self.draft),\(Self.draft),\(Self.draft)]"),
            ("application/x-ndjson", "\(Self.draft)\n\(Self.draft)\n\(Self.draft)\n"),
        ] {
            let reply = try await ask(.post, "/messages", [.contentType: type], body)
            try assertProblem(reply, 413, "too-many-messages", outcome: "not-accepted")
            XCTAssertEqual(try reply.object()["limit"] as? Int, 2)
        }
    }

    // MARK: Plain text

    func testPlainTextIsStoredUnchanged() async throws {
        let type: HTTPFields = [.contentType: "text/plain; charset=utf-8"]
        let text = "a \"quoted\" line\r\nand \\ another\n"
        let reply = try await ask(.post, "/messages?sender=alice&recipient=b%20b", type, "\u{FEFF}" + text)
        XCTAssertEqual(reply.status, 201, reply.text)
        XCTAssertEqual(try reply.object()["content"] as? String, text)
        XCTAssertEqual(try reply.object()["recipient"] as? String, "b b")
        let nobody = try await ask(.post, "/messages?sender=alice", type, text)
        try assertProblem(nobody, 422, "invalid-field", outcome: "not-accepted")
        XCTAssertEqual(try nobody.object()["field"] as? String, "recipient")
        let both = try await ask(.post, "/messages?sender=alice", Self.json, Self.draft)
        try assertProblem(both, 422, "conflicting-parameters", outcome: "not-accepted")
        let latin = try await ask(.post, "/messages?sender=a&recipient=b", type, bytes: [0x63, 0xE9])
        try assertProblem(latin, 422, "invalid-body", outcome: "not-accepted")
    }

    /// Browsers send plain text from any page without a preflight request.
    func testForeignOriginCannotSendPlainText() async throws {
        let origin = try XCTUnwrap(HTTPField.Name("Origin"))
        func send(_ page: String) async throws -> Reply {
            let headers: HTTPFields = [.contentType: "text/plain", origin: page, .hostField: "localhost:12345"]
            return try await ask(.post, "/messages?sender=a&recipient=b", headers, "x")
        }
        for page in ["https://evil.example", "null", "http://localhost:8080"] {
            try assertProblem(try await send(page), 403, "foreign-page", outcome: "not-accepted")
        }
        let own = try await send("http://localhost:12345")
        XCTAssertEqual(own.status, 201)
    }

    // MARK: Keys

    func testRetryWithSameKeyIsStoredOnce() async throws {
        let first = try await send("", [.idempotencyKey: "order 7"])
        let again = try await send("", [.idempotencyKey: "\"order 7\""])
        XCTAssertEqual(again.status, 201)
        XCTAssertEqual(again.body, first.body)
        XCTAssertEqual(again.header("Location"), first.header("Location"))
        XCTAssertNil(first.header("Idempotency-Replayed"))
        XCTAssertEqual(again.header("Idempotency-Replayed"), "true")
        XCTAssertEqual(replica.read(\.messages).count, 1)
        let other = try await ask(.post, "/messages", Self.json + [.idempotencyKey: "order 7"], Self.second)
        try assertProblem(other, 422, "key-reused", outcome: "not-accepted")
        let batch = "[\(Self.draft),\(Self.second)]"
        let stored = try await ask(.post, "/messages", Self.json + [.idempotencyKey: "all"], batch)
        let repeated = try await ask(.post, "/messages", Self.json + [.idempotencyKey: "all"], batch)
        XCTAssertEqual(repeated.body, stored.body)
        XCTAssertEqual(replica.read(\.messages).count, 3)
        for body in ["[\(Self.draft),\(Self.second),\(Self.second)]", "[\(Self.draft)]", Self.draft] {
            let other = try await ask(.post, "/messages", Self.json + [.idempotencyKey: "all"], body)
            try assertProblem(other, 422, "key-reused", outcome: "not-accepted")
        }
        var two: HTTPFields = [.idempotencyKey: "d1"]
        two.append(HTTPField(name: .idempotencyKey, value: "d2"))
        let joined = try await send("", two)
        XCTAssertEqual(joined.status, 400, "together they would be a third key")
        let empty = try await send("", [.idempotencyKey: "\"\""])
        try assertProblem(empty, 400, "invalid-key", outcome: "not-accepted")
        XCTAssertEqual(replica.read(\.messages).count, 3)
    }

    func testRetryIsRejectedOnlyIfAReadProvesThatAPartOfTheBatchIsLost() async throws {
        let headers = Self.json + [.idempotencyKey: "all"]
        let batch = "[\(Self.draft),\(Self.second),\(Self.second)]"
        let stored = try await ask(.post, "/messages", headers, batch)
        XCTAssertEqual(stored.status, 201)
        replica.update { state in
            state.messages.remove(at: 1)
            state.readFailure = .overloaded
        }
        try assertProblem(try await ask(.post, "/messages", headers, batch), 504, "timed-out", outcome: "unknown")
        replica.update { $0.readFailure = nil }
        let partial = try await ask(.post, "/messages", headers, batch)
        try assertProblem(partial, 422, "key-reused", outcome: "not-accepted")
        XCTAssertTrue(partial.text.contains("a part of it was lost"), partial.text)
        // Retention has removed the start of the batch since its key was checked.
        replica.update { $0.messages.removeFirst(1) }
        try assertProblem(try await ask(.post, "/messages", headers, batch), 504, "timed-out", outcome: "unknown")
    }

    private func contents(_ reply: Reply) throws -> [String?] {
        let list = try JSONSerialization.jsonObject(with: Data(reply.body)) as? [[String: Any]]
        return try XCTUnwrap(list).map { $0["content"] as? String }
    }
}

/// Runs the same tests over a socket.
final class LiveBatchTests: BatchTests {
    override class var isLive: Bool { true }

    // SwiftPM finds a subclass only if it declares a test.
    override func testArrayIsStoredAsOneBatch() async throws {
        try await super.testArrayIsStoredAsOneBatch()
    }
}
