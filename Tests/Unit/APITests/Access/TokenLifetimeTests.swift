import APITestSupport
import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemHTTPTransport
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemSecurity
import XCTest

@testable import TandemSharedAPI

final class TokenLifetimeTests: SecuredTestCase {
    private func waitUntil(line: UInt = #line, _ condition: () -> Bool) {
        let deadline = ContinuousClock.now + .seconds(30)
        while !condition(), .now < deadline { usleep(2000) }
        XCTAssertTrue(condition(), line: line)
    }

    private func assertReadsEnd(with problem: String, after change: () throws -> Void) throws {
        let bob = try user("bob")
        let events = try get("/messages?recipient=bob", bob + [.accept: "text/event-stream"])
        let lines = try get("/messages?recipient=bob&follow=true", bob)
        replica.store("before")
        let poll = try get("/messages?recipient=bob&after=1&wait=20s", bob)
        router.authorizer?.openReads.recheck()
        XCTAssertEqual(poll.outcome, "waiting")
        try change()
        waitUntil { poll.outcome == problem && [events, lines].allSatisfy { $0.stream?.isFinished == true } }
        XCTAssertEqual(replica.read(\.subscribers.count), 2)
        replica.store("after")
        XCTAssertTrue(events.text.contains("before"))
        XCTAssertTrue(events.text.hasSuffix("\n\nevent: unauthorized\ndata: \(poll.text)\n\n"), events.text)
        XCTAssertTrue(lines.text.hasSuffix("\n{\"unauthorized\":\(poll.text)}\n"), lines.text)
        XCTAssertEqual(try get("/messages/1", bob).outcome, problem)
        for read in [events, lines] { read.stream?.end() }
        XCTAssertEqual(router.authorizer?.openReads.count, 0)
    }

    func testReadsEndWhenTheirTokenExpires() throws {
        try assertReadsEnd(with: "token-expired") { setClock(Self.now + 60) }
    }

    func testReadsEndWhenTheirTokenIsRevoked() throws { try assertReadsEnd(with: "token-revoked") { revoke("bob") } }

    func testReadsEndWhenTheirTokensSigningKeyIsDropped() throws {
        let alice = try user("alice")
        try assertReadsEnd(with: "token-invalid") {
            try file.replace(with: file.read().adding().switching())
            configuration.server.credentials.reload()
            XCTAssertEqual(try get("/messages?recipient=alice", alice).outcome, "200")
            try file.replace(with: file.read().dropping())
            configuration.server.credentials.reload()
        }
    }

    func testLongPollRechecksItsTokenBeforeResponding() throws {
        let poll = try get("/messages?recipient=bob&wait=20s", user("bob"))
        revoke("bob")
        replica.store("after")
        waitUntil { poll.response != nil }
        XCTAssertEqual(poll.outcome, "token-revoked")
    }

    func testWitnessStreamEndsWhenEitherNodeRejectsItsToken() throws {
        replica.update { ($0.status.kind, $0.primaries) = (.witness, [.b, .b, .b]) }
        primaryResponds(.unauthorized)
        XCTAssertEqual(try get("/messages?recipient=bob&follow=true", user("bob")).text, "\n{\"unauthorized\":{}}\n")
        sender.hang()
        let read = try get("/messages?recipient=bob&follow=true&lastEventId=1", user("bob"))
        sender.hang()
        let starting = try get("/messages?recipient=bob&follow=true", user("bob"))
        revoke("bob")
        waitUntil { read.stream?.isFinished == true && read.text.contains("token-revoked") }
        waitUntil { starting.outcome == "token-revoked" }
    }

    func testRevocationResponseIsDelayedUntilTheNextSecond() async throws {
        let app = try user("server") { $0.scopes = [.revoke] }
        for body in [#"{"issuer":"shop"}"#, #"{"issuer":"tandem","subject":"ops"}"#] {
            XCTAssertEqual(try post("/revocations", app, body).outcome, "scope-missing")
        }
        for body in [#"{"issuer":"tandem"}"#, #"{"issuer":"A"}"#, #"{"issuer":"shop","subject":""}"#, "{}"] {
            XCTAssertEqual(try post("/revocations", staff(.admin), body).outcome, "invalid-field")
        }
        let revocation = try post("/revocations", app, #"{"issuer":"shop","subject":"alice"}"#)
        XCTAssertEqual(revocation.limit, .seconds(1))
        revocation.expire()
        XCTAssertEqual(revocation.text, #"{"issuer":"shop","subject":"alice","through":1800000000}"#)
        XCTAssertEqual(try post("/messages", user("alice")).outcome, "token-revoked")
        XCTAssertEqual(try post("/messages", user("alice") { $0.issuedAt += 1 }).outcome, "201")
        let list = try await ask(.get, "/revocations", staff(.admin))
        XCTAssertEqual(list.text, "{\"revocations\":[\(revocation.text)]}")
    }

    func testRequestsWaitUntilTheRevocationsAreKnown() throws {
        configuration.hold = .seconds(60)
        replica.update { $0.revocations.isComplete = false }
        let requests = [try post("/messages", user("alice")), try get("/messages?recipient=bob", user("bob"))]
        XCTAssertEqual(requests.map(\.outcome), ["waiting", "waiting"])
        XCTAssertEqual(try get("/status", staff(.status)).outcome, "200")
        revoke("alice")
        replica.update { $0.revocations.isComplete = true }
        waitUntil { requests.allSatisfy { $0.response != nil } }
        XCTAssertEqual(requests.map(\.outcome), ["token-revoked", "200"])
    }

    func testANodeThatDoesNotKnowTheRevocationsServesNoMessages() async throws {
        configuration.hold = .zero
        replica.update { $0.revocations.isComplete = false }
        try assertProblem(await ask(.get, "/messages?consistency=stale", staff(.admin)), 503, "forming")
        XCTAssertTrue(try get("/messages", staff(.admin) + [.accept: "text/event-stream"]).text.contains("retry:"))
    }

    func testStreamRechecksItsTokenBeforeEachWrite() throws {
        let read = try get("/messages?recipient=bob&follow=true", user("bob"))
        revoke("bob")
        replica.store("confidential")
        waitUntil { read.text.contains("token-revoked") }
        XCTAssertFalse(read.text.contains("confidential"))
    }

    func testLongPollRechecksItsTokenOnTimeout() throws {
        let poll = try get("/messages?recipient=bob&wait=20s", user("bob"))
        revoke("bob")
        poll.expire()
        XCTAssertEqual(poll.outcome, "token-revoked")
    }

    func testARemovedNodeServesOnlyItsStatus() throws {
        replica.store("hello")
        let read = try get("/messages?recipient=bob&follow=true", user("bob"))
        replica.update { $0.revocations.isRemoved = true }
        XCTAssertEqual(try get("/messages/1", user("bob")).outcome, "not-a-member")
        XCTAssertEqual(try post("/messages", user("alice") + [.forwardedBy: "b"]).outcome, "not-primary")
        XCTAssertEqual(try get("/status", staff(.status)).outcome, "200")
        waitUntil { read.stream?.isFinished == true }
        XCTAssertFalse(read.text.contains("unauthorized"))
    }

    func testRejectedRetryOfAWriteReportsAnUnknownOutcome() throws {
        for (status, expected) in [(401, "timed-out"), (429, "timed-out"), (503, "timed-out"), (201, "201")] {
            replica.update { $0.writeOutcomes = [.notAccepted(.notPrimary(.b))] }
            sender.answer(.success(HTTPClientResponse(status: .init(code: status), wasResent: true)))
            XCTAssertEqual(try post("/messages", user("alice") + [.idempotencyKey: "key"]).outcome, expected)
        }
    }
}
