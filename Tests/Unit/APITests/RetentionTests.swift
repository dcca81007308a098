import APITestSupport
import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemMessageQueries
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemNodeRuntime

/// `GET` and `PUT /retention`, and how readers learn of deleted messages.
final class RetentionTests: APITestCase {
    private func set(_ body: String) async throws -> Reply { try await ask(.put, "/retention", Self.json, body) }

    func testOmittedLimitStaysAndNullRemovesIt() async throws {
        let cases: [(String, RetentionPolicy, String)] = [
            (
                #"{"maxAge":"7d","maxMessages":1000000,"maxBytes":20971520}"#,
                RetentionPolicy(maxAge: 604_800_000, maxMessages: 1_000_000, maxBytes: 20_971_520),
                #"{"maxAge":"7d","maxBytes":20971520,"maxMessages":1000000}"#
            ),
            (
                #"{"maxAge":"90s","maxBytes":null}"#, RetentionPolicy(maxAge: 90_000, maxMessages: 1_000_000),
                #"{"maxAge":"90s","maxBytes":null,"maxMessages":1000000}"#
            ),
            (
                #"{"maxAge":null,"maxMessages":1e3}"#, RetentionPolicy(maxMessages: 1000),
                #"{"maxAge":null,"maxBytes":null,"maxMessages":1000}"#
            ),
            (#"{"maxMessages":null}"#, RetentionPolicy(), #"{"maxAge":null,"maxBytes":null,"maxMessages":null}"#),
        ]
        for (body, policy, answer) in cases {
            let reply = try await set(body)
            XCTAssertEqual(reply.status, 200, reply.text)
            XCTAssertEqual(reply.text, answer)
            XCTAssertEqual(replica.read(\.retentions.last), policy)
            let shown = try await ask(.get, "/retention")
            XCTAssertEqual(shown.text, answer)
        }
    }

    func testOmittedOptionsAreUnchangedAndNullResetsAnOption() async throws {
        let limits: String = #""maxAge":null,"maxBytes":null,"maxMessages":null"#
        let all: String = #"{"eraseWithin":"1d","keep":"log",\#(limits),"whenFull":"refuse"}"#
        let steps: [(body: String, answer: String)] = [
            (#"{"eraseWithin":"24h","whenFull":"refuse","keep":"log"}"#, all), (#"{"maxAge":null}"#, all),
            (#"{"eraseWithin":null,"whenFull":null,"keep":null}"#, #"{\#(limits),"whenFull":"refuse"}"#), (all, all),
            (#"{"whenFull":"drop","keep":"messages"}"#, #"{"eraseWithin":"1d",\#(limits),"whenFull":"drop"}"#),
        ]
        for (body, answer) in steps {
            let replies: [Reply] = [try await set(body), try await ask(.get, "/retention?consistency=linearizable")]
            XCTAssertEqual(replies.map(\.text), [answer, answer], body)
        }
    }

    func testUpgradedClusterReportsWholeLogRetentionUntilTheOperatorOptsIn() async throws {
        replica.update { $0.status.keepHoldsLog = true }
        let before = try await set(#"{"maxAge":"7d"}"#).object()
        XCTAssertEqual(before["keep"] as? String, "log")
        let after = try await set(#"{"maxAge":"7d","keep":"messages"}"#).object()
        XCTAssertNil(after["keep"])
    }

    /// Messages that are deleted by mistake can't be recovered.
    func testInvalidLimitsAreRejected() async throws {
        for body in [
            #"{"maxAge":7}"#, #"{"maxAge":"7"}"#, #"{"maxAge":"0s"}"#, #"{"maxAge":"-7d"}"#, #"{"maxAge":""}"#,
            #"{"maxMessages":0}"#, #"{"maxMessages":-1}"#, #"{"maxMessages":1.5}"#, #"{"maxMessages":"10"}"#,
            #"{"maxBytes":1000}"#, #"{"maxBytes":1e30}"#, #"{"maxbytes":20971520}"#, #"{"max_age":"7d"}"#,
            #"{"maxAge":"7d","maxAge":"8d"}"#, #"{"eraseWithin":"59s"}"#, #"{"eraseWithin":0}"#,
            #"{"whenFull":"block"}"#, #"{"keep":true}"#,
        ] {
            try assertProblem(try await set(body), 422, "invalid-field", outcome: "not-accepted")
        }
        try assertProblem(try await set("[]"), 422, "invalid-body", outcome: "not-accepted")
        try assertProblem(try await set(""), 400, "empty-body", outcome: "not-accepted")
        XCTAssertEqual(replica.read(\.retentions), [])
    }

    // MARK: Readers

    /// Stores ten messages, and deletes the first four.
    private func forgetSome() {
        for number in 1...10 { replica.store("\(number)") }
        replica.update { state in
            state.messages.removeFirst(4)
            (state.status.forgottenThrough, state.status.firstID) = (4, 5)
        }
    }

    func testDeletedMessageReturns410AndUnknownOne404() async throws {
        forgetSome()
        for consistency in ["", "?consistency=stale"] {
            let gone = try await ask(.get, "/messages/4\(consistency)")
            try assertProblem(gone, 410, "no-longer-kept")
            XCTAssertEqual(try gone.object()["firstId"] as? Int, 5)
            try assertProblem(try await ask(.get, "/messages/11\(consistency)"), 404, "no-such-message")
        }
        let kept = try await ask(.get, "/messages/5")
        XCTAssertEqual(kept.status, 200)
    }

    func testResumingBeforeOldestRetainedMessageReturns410() async throws {
        forgetSome()
        replica.update { $0.page = QueryResult(messages: [], more: false, scannedThrough: 10, forgottenThrough: 4) }
        let reply = try await ask(.get, "/messages?after=2")
        try assertProblem(reply, 410, "no-longer-kept")
        XCTAssertEqual(try reply.object()["firstId"] as? Int, 5)
        // A client that reads from the beginning or in descending order has no gap.
        for query in ["", "?after=0", "?after=2&order=desc"] {
            let reply = try await ask(.get, "/messages\(query)")
            XCTAssertEqual(reply.status, 200, query)
        }
    }
}
