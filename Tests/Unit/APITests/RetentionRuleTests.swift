import APITestSupport
import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemRetention
import XCTest

/// `/retention/rules`.
final class RetentionRuleTests: APITestCase {
    @discardableResult
    private func set(_ name: String, _ body: String) async throws -> Reply {
        try await ask(.put, "/retention/rules/\(name)", Self.json, body)
    }

    func testRuleIsStoredReturnedAndRemoved() async throws {
        let answer: String =
            #"{"maxAge":"7d","maxBytes":1024,"maxMessages":5,"name":"a/b","paused":true,"recipientPrefix":"jobs.","#
            + #""state":"paused","untilHandled":true,"whenFull":"refuse"}"#
        let replies: [Reply] = [try await set("a%2Fb", answer), try await ask(.get, "/retention/rules/a%2Fb")]
        XCTAssertEqual(replies.map(\.text), [answer, answer])
        var expected = RetentionRule(name: "a/b", recipient: "jobs.", isPrefix: true)
        expected.limits = RetentionPolicy(maxAge: 604_800_000, maxMessages: 5, maxBytes: 1024)
        expected.untilHandled = true
        expected.whenFull = .refuse
        expected.isPaused = true
        XCTAssertEqual(replica.status.compaction.rules.sorted, [expected])

        let removal: Reply = try await ask(.delete, "/retention/rules/a%2Fb")
        XCTAssertEqual(removal.status, 204)
        try assertProblem(try await ask(.get, "/retention/rules/a%2Fb"), 404, "no-such-rule")
        replica.update { $0.directiveOutcomes = [.refused(.noSuchRule)] }
        try assertProblem(
            try await ask(.delete, "/retention/rules/a%2Fb"),
            404,
            "no-such-rule",
            outcome: "not-accepted"
        )
    }

    func testFailedPreconditionLeavesTheRuleAsItIs() async throws {
        let stored = try await set("a", #"{"recipient":"a","maxAge":"365d","paused":true}"#).text
        let body = #"{"recipient":"a","maxAge":"1d"}"#
        for (name, header) in [("a", HTTPField.Name.ifNoneMatch), ("b", .ifMatch)] {
            let reply = try await ask(.put, "/retention/rules/\(name)", Self.json + [header: "*"], body)
            try assertProblem(reply, 412, "precondition-failed", outcome: "not-accepted")
        }
        let list = try await ask(.get, "/retention/rules").text
        XCTAssertTrue(list.contains("[\(stored)]"), list)
        for (name, header) in [("a", HTTPField.Name.ifMatch), ("b", .ifNoneMatch)] {
            let reply = try await ask(.put, "/retention/rules/\(name)", Self.json + [header: "*"], body)
            XCTAssertEqual(reply.status, 200)
        }
    }

    func testPatchChangesOnlyTheGivenSettings() async throws {
        func patch(_ body: String) async throws -> Reply {
            try await ask(.patch, "/retention/rules/a", Self.json, body)
        }
        try assertProblem(try await patch(#"{"paused":true}"#), 404, "no-such-rule", outcome: "not-accepted")
        let settings = #""untilHandled":true,"maxAge":"7d","maxMessages":5,"maxBytes":"1GiB","whenFull":"refuse""#
        var expected = try await set("a", #"{"recipient":"a",\#(settings)}"#).text
        let steps = [
            (#"{"paused":true}"#, #""paused":false"#, #""paused":true"#),
            (#"{"maxAge":null}"#, #""7d""#, "null"), (#"{"maxBytes":"2KiB"}"#, "1073741824", "2048"),
            (#"{"recipientPrefix":"b"}"#, #""recipient":"a""#, #""recipientPrefix":"b""#),
        ]
        for (body, old, new) in steps {
            XCTAssertTrue(expected.contains(old), expected)
            expected.replace(old, with: new)
            let reply = try await patch(body)
            XCTAssertEqual(reply.text, expected.replacing("no-keep-consumer", with: "paused"))
        }
        let invalid = [#"{"recipientPrefix":null}"#, #"{"maxBytes":null,"maxMessages":null}"#]
        for body in invalid + ["1GB", "1B", "9999999999TiB"].map({ #"{"maxBytes":"\#($0)"}"# }) {
            try assertProblem(try await patch(body), 422, "invalid-field", outcome: "not-accepted")
        }
    }

    func testUntilHandledSaysIfNoKeepConsumerCoversItsRecipients() async throws {
        func create(_ name: ExactText, keep: Bool = true, _ change: (inout MessageFilter) -> Void) {
            var settings = ConsumerSettings()
            settings.keep = keep
            change(&settings.filter)
            replica.update { $0.consumers.apply(.create(name, settings)) }
        }
        func uncovered() async throws -> [String] {
            let rules = try await ask(.get, "/retention/rules").object()["rules"] as? [[String: Any]]
            let selected = try XCTUnwrap(rules).filter { $0["state"] as? String == "no-keep-consumer" }
            return selected.compactMap { $0["name"] as? String }
        }
        let scopes = ["exact": #""recipient":"jobs.a""#, "jobs": #""recipientPrefix":"jobs.""#]
        for (name, scope) in scopes {
            let stored = try await set(name, #"{\#(scope),"untilHandled":true}"#).object()
            XCTAssertEqual(stored["state"] as? String, "no-keep-consumer")
        }
        var steps: [[String]] = []
        create("plain", keep: false) { $0.recipient = "jobs.a" }
        create("elsewhere") { $0.recipientPrefix = "mail." }
        var former = MessageFilter()
        former.recipient = "jobs.a"
        let beforeCutover = MessageFilter.Period(former, through: 1)
        replica.update { $0.consumers.apply(.setPeriods("elsewhere", [beforeCutover])) }
        steps.append(try await uncovered())
        create("first") { $0.recipients = ["jobs.a", "other"] }
        steps.append(try await uncovered())
        create("second") { $0.recipientPrefix = "jobs.b." }
        steps.append(try await uncovered())
        XCTAssertEqual(steps, [["exact", "jobs"], ["jobs"], []])
    }

    func testOmittedAndNullSettingsHaveTheirDefaults() async throws {
        let defaults: String = #"{"maxAge":null,"maxBytes":null,"maxMessages":null,"name":"a","paused":false,"#
        let cases: [(body: String, scope: String)] = [
            (#"{"recipient":"bob","recipientPrefix":null,"paused":null}"#, #""recipient":"bob""#),
            (#"{"recipientPrefix":""}"#, #""recipientPrefix":"""#),
        ]
        for (body, scope) in cases {
            let reply: Reply = try await set("a", body)
            XCTAssertEqual(reply.text, defaults + scope + #","state":"active","untilHandled":false,"whenFull":null}"#)
        }
    }

    func testInvalidRuleNamesItsFieldAndChangesNothing() async throws {
        let long = String(repeating: "x", count: 257)
        let scopes: [(String, String)] = [
            ("{}", "recipient"), (#"{"recipient":""}"#, "recipient"), (#"{"recipient":7}"#, "recipient"),
            (#"{"recipient":"a","recipientPrefix":""}"#, "recipientPrefix"), (#"{"prefix":"a"}"#, "prefix"),
            (#"{"recipientPrefix":"\#(long)"}"#, "recipientPrefix"), (#"{"recipientPrefix":"\n"}"#, "recipientPrefix"),
        ]
        let settings: [(String, String)] = [
            (#""maxAge":"0s""#, "maxAge"), (#""maxAge":7"#, "maxAge"), (#""maxMessages":0"#, "maxMessages"),
            (#""maxBytes":1023"#, "maxBytes"), (#""untilHandled":"yes""#, "untilHandled"), (#""paused":1"#, "paused"),
            (#""maxAge":"1d","whenFull":"drop""#, "whenFull"), (#""maxMessages":1,"whenFull":"wait""#, "whenFull"),
            (#""eraseWithin":"1d""#, "eraseWithin"),
        ]
        var cases: [(name: String, body: String, field: String)] = scopes.map { ("a", $0, $1) }
        for (setting, field) in settings { cases.append(("a", #"{"recipient":"a",\#(setting)}"#, field)) }
        for name in [long, "a%09b"] { cases.append((name, #"{"recipient":"a"}"#, "name")) }
        for (name, body, field) in cases {
            let reply: Reply = try await set(name, body)
            try assertProblem(reply, 422, "invalid-field", outcome: "not-accepted")
            XCTAssertEqual(try reply.object()["field"] as? String, field, body)
        }
        XCTAssertTrue(replica.status.compaction.rules.isEmpty)
    }

    func testConflictingOrExcessRuleReturns422WithTheReason() async throws {
        replica.update { $0.directiveOutcomes = [.refused(.conflict("other")), .refused(.tooManyRules)] }
        let conflict: Reply = try await set("a", #"{"recipientPrefix":"jobs."}"#)
        try assertProblem(conflict, 422, "invalid-field", outcome: "not-accepted")
        XCTAssertTrue(conflict.text.contains("recipientPrefix is the same as in the rule other"), conflict.text)
        let excess: Reply = try await set("a", #"{"recipientPrefix":"jobs."}"#)
        try assertProblem(excess, 422, "invalid-body", outcome: "not-accepted")
        XCTAssertEqual(try excess.object()["limit"] as? Int, 10_000)
    }

    func testNextLinksReachEveryRuleWithThePrefix() async throws {
        for name in ["b3", "a", "b1", "c", "b2"] { try await set(name, #"{"recipient":"\#(name)"}"#) }
        var target: String = "/retention/rules?prefix=b&limit=2"
        for (names, more) in [(["b1", "b2"], true), (["b3"], false)] {
            let page = try await ask(.get, target).object()
            XCTAssertEqual((page["rules"] as? [[String: Any]])?.compactMap { $0["name"] as? String }, names)
            XCTAssertEqual(page["more"] as? Bool, more)
            target = try XCTUnwrap(page["next"] as? String)
        }
    }
}
