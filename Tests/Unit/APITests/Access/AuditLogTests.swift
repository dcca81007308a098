import APITestSupport
import HTTPTypes
import Logging
import Synchronization
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemSecurity
import TestSelection
import XCTest

@testable import TandemSharedAPI

final class AuditLogTests: SecuredTestCase {
    private let log = LogLines()
    private var lines: [[String: String]] { log.all.withLock { $0 }.map { $0.mapValues(\.description) } }

    override func setUpWithError() throws {
        try super.setUpWithError()
        logger = log.logger(level: .info)
    }

    func testAdministrativeCallNamesItsCallerTargetAndOutcome() throws {
        let call = try post("/revocations", staff(.admin), #"{"subject":"bob","issuer":"shop"}"#)
        call.expire()
        XCTAssertEqual(call.outcome, "200")
        let expected = [
            "action": "POST /revocations", "target": "shop bob", "issuer": "tandem", "subject": "ops",
            "outcome": "succeeded", "status": "200",
        ]
        XCTAssertEqual(lines, [expected])
    }

    func testEveryWriteExceptEverydayWorkIsAudited() throws {
        func isAudited(_ route: Route) -> Bool {
            route.isAudited(Request(method: route.method, target: "/", path: "/"))
        }
        let routine = router.routes.filter { $0.requirement != .peer && $0.method != .get && !isAudited($0) }
        let work = ["lease", "ack", "nack", "release", "extend"].map { "POST /consumers/{name}/\($0)" }
        let sends = ["POST /messages", "POST /messages/batch"]
        XCTAssertEqual(
            Set(routine.map { "\($0.method) \($0.path)" }),
            Set(work + sends + ["POST /hooks/{name}", "POST /preview", "OPTIONS /readyz", "OPTIONS /health"])
        )
        let auditedReads = router.routes.filter { $0.method == .get && isAudited($0) }
        XCTAssertEqual(auditedReads.map(\.path.description), ["/backup"])
        XCTAssertEqual(try post("/messages", user("alice")).outcome, "201")
        XCTAssertEqual(try get("/messages/1", user("bob")).outcome, "200")
        XCTAssertEqual(lines, [])
    }

    func testBulkCancellationNamesItsFilter() throws {
        try exchange(.delete, "/scheduled?recipient=bob&sender=eve&after=1", staff(.admin)).expire()
        XCTAssertEqual(lines.map { $0["target"] }, ["recipient=bob sender=eve"])
    }

    func testLinesHaveNoBodiesOrTokens() throws {
        let token = try token("bob")
        _ = try post("/revocations", staff(.admin), #"{"issuer":"Shop","subject":"\#(token)","note":"private"}"#)
        _ = try post("/consumers/bob/seek", user("bob"), #"{"id":"private"}"#)
        _ = try post("/messages", user("bob"), #"{"sender":"a","recipient":"b","content":"private"}"#)
        XCTAssertEqual(lines.map { $0["target"] }, ["Shop [redacted]", "bob", nil])
        XCTAssertEqual(lines.map { $0["outcome"] }, ["failed", "failed", "denied"])
        XCTAssertFalse("\(lines)".contains("private"))
    }

    func testDenialNamesTheSubjectOnlyIfItsSignatureIsValid() throws {
        revoke("eve")
        _ = try post("/leader", user("bob"), "{}")
        _ = try get("/messages/1", user("eve"))
        _ = try get("/backup", [.authorization: "Bearer \(token("ops", secret: .generate()))"])
        XCTAssertEqual(lines.map { $0["subject"] }, ["bob", "eve", nil])
        XCTAssertEqual(
            lines.map { $0["problem"] },
            ["scope-missing", "token-revoked", "token-invalid"].map { "/problems/\($0)" }
        )
    }

    func testDenialAfterTheHandlerHasReturnedIsLoggedOnce() throws {
        configuration.subjectLimits.quotasPerSubject[.schedules] = 1
        let message = #"{"sender":"eve","recipient":"bob","content":"x","deliver":"1h"}"#
        let outcomes = try (1...2).map { _ in limit(of: try post("/messages", user("eve"), message)) }
        XCTAssertEqual(outcomes, ["waiting", "schedules"])
        var settings = ConsumerSettings(recipient: "bob")
        settings.push = .init(url: "https://hooks.test/", secrets: ["whsec_x"])
        replica.update { $0.consumers.apply(.create("bob", settings)) }
        XCTAssertEqual(
            try post("/consumers/bob/lease", user("bob") { $0.issuer = "tandem" }, "{}").outcome,
            "scope-missing"
        )
        XCTAssertEqual(lines.map { $0["action"] }, ["POST /messages", "POST /consumers/{name}/lease"])
        XCTAssertEqual(lines.map { $0["subject"] }, ["eve", "bob"])
        XCTAssertEqual(lines.map { $0["status"] }, ["429", "403"])
    }

    func testOnlyAPeerCanSayThatItForwardedACall() throws {
        let headers = try user("bob") + [.forwardedBy: "b"]
        _ = try exchange(.delete, "/messages/7", headers)
        transport = .peer
        _ = try exchange(.delete, "/messages/7", headers)
        XCTAssertEqual(lines.map { $0["via"] }, [nil, "b"])
    }

    func testCallThatGetsNoResponseIsLoggedAsUnknown() throws {
        let exchange = FakeExchange(Request(method: .delete, target: "/", path: "/"))
        _ = AuditLog(logger: logger).follow(exchange, AuditedAction("a", target: "b"), by: .anonymous)
        XCTAssertEqual(lines, [["action": "a", "target": "b", "outcome": "unknown"]])
    }

    func testFloodOfDenialsIsLimitedAndHidesNoOtherStatus() throws {
        try skipUnlessExhaustive()
        for _ in 1...1000 { _ = try get("/status") }
        XCTAssertLessThan(lines.count, 500)
        _ = try get("/status", user("bob"))
        XCTAssertEqual(lines.last?["subject"], "bob")
        eventually { (try? get("/status")) != nil && lines.last?["suppressed"] != nil }
    }
}
