import APITestSupport
import HTTPTypes
import TandemAPI
import TandemBroker
import TandemMessageQueries
import TandemReplica
import TandemRetention
import TandemSecurity
import XCTest

@testable import TandemConsumers
@testable import TandemHTTPServer
@testable import TandemSharedAPI

final class QuotaTests: SecuredTestCase {
    private func send(_ bytes: Int, as name: String, _ change: (inout TokenClaims) -> Void = { _ in }) throws
        -> FakeExchange
    {
        let body = #"{"sender":"\#(name)","recipient":"bob","content":"\#(String(repeating: "x", count: bytes))"}"#
        return try post("/messages", user(name, change), body)
    }

    private func usage(by resource: String) throws -> [SubjectUsage] {
        let listing = try get("/usage?by=\(resource)", staff(.admin))
        eventually { listing.response != nil }
        return try JSONDecoder().decode(UsageReport.self, from: Data(listing.text.utf8)).subjects
    }

    func testBodySizeIsRoundedUp() {
        XCTAssertEqual([0, 16_384, 16_385, 32_767].map { RateLimiter.cost(bodyBytes: $0) }, [1, 1, 2, 2])
    }

    func testLargePageLeavesADebtOnlyForItsReader() throws {
        setDiskFilling(true)
        configuration.subjectLimits.rate = 1
        replica.store(String(repeating: "x", count: 4 << 20))
        XCTAssertEqual(try get("/messages?recipient=bob", user("bob")).outcome, "200")
        XCTAssertEqual(limit(of: try get("/messages/1", user("bob"))), "rate")
        XCTAssertEqual(try get("/messages?recipient=carol", user("carol")).outcome, "200")
        XCTAssertEqual(try usage(by: "responseBytes").map(\.subject), ["bob", "carol"])
    }

    func testReadsThatWaitedBehindALargeOneAreRejectedWithoutReading() throws {
        setDiskFilling(true)
        configuration.subjectLimits.rate = 1
        replica.store(String(repeating: "x", count: 1 << 20))
        let head = try Request.reading(.get, "/messages", headers: user("bob"), body: [], transport: .tls)
        let permits = try XCTUnwrap(router.authorizer?.authenticate(head).token?.account?.reads)
        permits.acquire(limit: 1, {}, delayed: { XCTFail("the first permit is free") })
        let reads = try ["/messages?recipient=bob", "/messages/1"].map { try get($0, user("bob")) }
        XCTAssertEqual(reads.map(\.outcome), ["waiting", "waiting"])
        XCTAssertEqual(try get("/messages?recipient=carol", user("carol")).outcome, "200")
        permits.release()
        eventually { reads[1].response != nil }
        XCTAssertEqual(reads.map(limit(of:)), ["200", "rate"])
    }

    func testStreamPausesWhileItsSubjectIsInDebt() throws {
        setDiskFilling(true)
        configuration.subjectLimits.rate = 1
        let target = "/messages?recipient=bob&follow=true"
        let streams = [try get(target, user("bob")), try get(target, staff(.admin))]
        for content in [String(repeating: "x", count: 4 << 20), "second"] { replica.store(content) }
        eventually { streams[1].text.utf8.count > 4 << 20 && streams[1].text.suffix(400).contains("second") }
        XCTAssertGreaterThan(streams[0].text.utf8.count, 4 << 20)
        XCTAssertFalse(streams[0].text.suffix(400).contains("second"))
        for read in streams { read.stream?.end() }
    }

    func testPausedStreamContinuesOnceTheDebtIsPaid() throws {
        setDiskFilling(true)
        configuration.subjectLimits.rate = 12
        let read = try get("/messages?recipient=bob&follow=true", user("bob"))
        for content in [String(repeating: "x", count: 4 << 20), "second"] { replica.store(content) }
        eventually { read.text.suffix(400).contains("second") }
        read.stream?.end()
    }

    func testDailyAllowanceRefillsEvenly() {
        var allowance = DailyAllowance()
        XCTAssertEqual(allowance.wait(for: 100_000, limit: 86_400, now: 0), 0)
        allowance.take(86_000)
        XCTAssertEqual([0, 599, 600].map { allowance.wait(for: 1000, limit: 86_400, now: $0) }, [600, 1, 0])
        XCTAssertEqual(allowance.wait(for: .max, limit: 0, now: 600), 0)
    }

    func testExhaustedAllowanceRejectsOnlyTheWritesOfItsSubject() throws {
        configuration.subjectLimits.quotasPerSubject[.stored] = 10_000
        XCTAssertEqual(try [6000, 6000, 100].map { limit(of: try send($0, as: "eve")) }, ["201", "stored", "201"])
        XCTAssertEqual(replica.read(\.proposals).count, 2)
        let result = String(repeating: "x", count: 6000)
        let ack = #"{"through":1,"send":[{"sender":"eve","recipient":"x","content":"\#(result)"}]}"#
        XCTAssertEqual(limit(of: try post("/consumers/eve/ack", user("eve"), ack)), "stored")
        XCTAssertEqual(try get("/messages?recipient=eve", user("eve")).outcome, "200")
        XCTAssertEqual(try send(6000, as: "alice").outcome, "201")
        try assertMetric(#"rate_limited_total{limit="quota"} 2"#)
        let users = try usage(by: "rejections")
        XCTAssertEqual(users.map { "\($0.issuer) \($0.subject) \($0.requests) \($0.rejections)" }, ["shop eve 5 2"])
        XCTAssertEqual(try usage(by: "storedBytes").map(\.subject), ["eve", "alice"])
    }

    func testRefusedSubjectShowsInTheStatus() throws {
        configuration.subjectLimits.quotasPerSubject[.stored] = 1000
        try assertMetric(#"notice{name="subject-refused"} 0"#)
        XCTAssertEqual(try (1...2).map { _ in limit(of: try send(900, as: "eve")) }, ["201", "stored"])
        let status = try get("/status", staff(.status)).text
        XCTAssertTrue(status.contains("eve of shop is refused. The token's subject has used its daily"), status)
        try assertMetric(#"notice{name="subject-refused"} 1"#)
    }

    func testRefusalsExpireAndOneIssuerCannotHideAnother() {
        let refused = RefusedSubjects()
        func record(_ subject: String, of issuer: String, retryAfter: String?) {
            let claims = TokenClaims(issuer: issuer, subject: subject, scopes: [], issuedAt: 0)
            refused.record(claims, detail: "Why.", retryAfter: retryAfter, now: .zero)
        }
        record("bob", of: "blog", retryAfter: "100")
        for number in 1...100 { record("\(number)", of: "shop", retryAfter: nil) }
        XCTAssertEqual(refused.descriptions(now: .seconds(59)).count, 10)
        XCTAssertEqual(refused.descriptions(now: .seconds(159)), ["The subject bob of blog is refused. Why."])
        XCTAssertEqual(refused.descriptions(now: .seconds(160)), [])
    }

    func testClaimRaisesTheAllowanceOfASubjectButNotOfItsIssuer() throws {
        configuration.subjectLimits.quotasPerSubject[.stored] = 1000
        configuration.subjectLimits.quotasPerIssuer[.stored] = 15_000
        let outcomes = try (1...3).map { _ in limit(of: try send(6000, as: "eve") { $0.quotas[.stored] = 1 << 40 }) }
        XCTAssertEqual(outcomes, ["201", "201", "issuer-stored"])
        XCTAssertEqual(try send(6000, as: "eve") { $0.issuer = "blog" }.outcome, "201")
    }

    func testOperatorsTokenHasAnAllowanceOnlyByItsClaim() throws {
        configuration.subjectLimits.quotasPerSubject[.stored] = 1
        configuration.subjectLimits.quotasPerIssuer[.stored] = 1
        for _ in 1...2 { XCTAssertEqual(try send(6000, as: "ops") { $0.issuer = "tandem" }.outcome, "201") }
        let outcomes = try (1...2).map { _ in
            limit(of: try send(6000, as: "cron") { ($0.issuer, $0.quotas[.stored]) = ("tandem", 10_000) })
        }
        XCTAssertEqual(outcomes, ["201", "stored"])
        XCTAssertEqual(try usage(by: "requests").map(\.subject), ["cron"])
    }

    func testKeysAndDeletionsHaveTheirOwnAllowances() throws {
        configuration.subjectLimits.quotasPerSubject = [.keys: 1, .deletions: 1]
        let keyed = try ["a", "b"].map { limit(of: try post("/messages", user("alice") + [.idempotencyKey: $0])) }
        XCTAssertEqual(keyed, ["201", "keys"])
        XCTAssertEqual(try send(1, as: "alice").outcome, "201")
        replica.store("hello")
        replica.update { $0.consumers.outcomes = [.success(.done, copies: 2)] }
        let deletions = try (1...2).map { _ in limit(of: try exchange(.delete, "/messages/1", user("alice"))) }
        XCTAssertEqual(deletions, ["204", "deletions"])
        XCTAssertEqual(try usage(by: "keys").map { [$0.keys, $0.deletions] }, [[1, 1]])
    }

    func testEachMessageWithItsOwnKeyCountsTowardsTheAllowance() throws {
        configuration.subjectLimits.quotasPerSubject = [.keys: 3]
        func send(_ keys: String..., as name: String) throws -> String {
            let messages = keys.map { #"{"key":"\#($0)","sender":"\#(name)","recipient":"bob","content":"x"}"# }
            let headers: HTTPFields = try user(name) + [.idempotencyKey: "ignored"]
            return limit(of: try post("/messages", headers, "[\(messages.joined(separator: ","))]"))
        }
        XCTAssertEqual(try send("a", "b", as: "alice"), "201")
        XCTAssertEqual(try send("c", "d", as: "alice"), "keys")
        XCTAssertEqual(try send("c", as: "alice"), "201")
        XCTAssertEqual(try send("a", "b", as: "eve"), "201", "each subject has its own keys")
        replica.update { $0.writeOutcomes = [.notAccepted(.tooManyKeys(limit: 9, retryAfter: .seconds(5)))] }
        XCTAssertEqual(try send("c", as: "eve"), "batch-keys")
    }

    func testADeletionThatCompactionOvertakesSucceedsAndIsChargedOnce() throws {
        configuration.subjectLimits.quotasPerSubject = [.deletions: 1]
        replica.store("hello")
        replica.update { $0.consumers.outcomes = [.failure(.outdatedRead), .success(.done, copies: 2)] }
        XCTAssertEqual(limit(of: try exchange(.delete, "/messages/1", user("alice"))), "204")
        XCTAssertEqual(replica.read(\.consumers.requests.count), 2)
    }

    func testConfinedApplicationCannotUseItsDailyKeysAtOnceThroughAnyNode() throws {
        configuration.subjectLimits.quotasPerIssuer[.keys] = 100
        configuration.subjectLimits.keyBurst = 2
        func send(as name: String, of issuer: String, prefix: ExactText?, key: String? = "k") throws -> String {
            var headers: HTTPFields = try user(name) { ($0.issuer, $0.prefix) = (issuer, prefix) }
            headers[.idempotencyKey] = key
            headers[.forwardedBy] = transport == .peer ? "b" : nil
            return limit(of: try post("/messages", headers, #"{"sender":"\#(name)","recipient":"a/","content":"x"}"#))
        }
        XCTAssertEqual(try send(as: "a/1", of: "shop", prefix: "a/"), "201")
        transport = .peer
        XCTAssertEqual(try ["a/2", "a/3"].map { try send(as: $0, of: "shop", prefix: "a/") }, ["201", "issuer-keys"])
        transport = .tls
        XCTAssertEqual(try send(as: "a/3", of: "shop", prefix: "a/", key: nil), "201")
        XCTAssertEqual(try send(as: "a/4", of: "blog", prefix: "a/"), "201")
        XCTAssertEqual(try (5...7).map { try send(as: "a/\($0)", of: "old", prefix: nil) }, ["201", "201", "201"])
    }

    func testScheduleCostsEachStartedDayOfItsDelay() throws {
        configuration.subjectLimits.quotasPerSubject[.schedules] = 4
        func schedule(_ delay: String, as name: String) throws -> String {
            replica.update { $0.consumers.outcomes = [.success(.scheduled([]), copies: 2)] }
            let body = #"[{"sender":"\#(name)","recipient":"bob","content":"x","deliver":"\#(delay)"}]"#
            return limit(of: try post("/messages", user(name), body))
        }
        let outcomes = try ["49h", "25h", "1s", "1s"].map { try schedule($0, as: "eve") }
        XCTAssertEqual(outcomes, ["202", "schedules", "202", "schedules"])
        XCTAssertEqual(try schedule("1s", as: "alice"), "202")
        XCTAssertEqual(try usage(by: "schedules").map(\.schedules), [4, 1])
    }

    func testRecurringMessageMustFitTheDailyAllowance() throws {
        let content = String(repeating: "x", count: 10_000)
        let body = #"{"every":"1s","message":{"sender":"eve","recipient":"bob","content":"\#(content)"}}"#
        let refused = try exchange(.put, "/recurring/r", Self.json + user("eve"), bytes: Array(body.utf8))
        XCTAssertTrue(refused.text.contains("at least 21s"), refused.text)
    }

    func testCronExpressionMustFitTheDailyAllowanceUnlessItIsPaused() throws {
        configuration.subjectLimits.quotasPerSubject[.stored] = 1_000_000
        let timetables = [#""cron":"* * * * *""#, #""cron":"0 * * * *""#, #""cron":"* * * * *","paused":true"#]
        XCTAssertEqual(try timetables.map { try setRecurring("r", $0) }, ["invalid-field", "waiting", "waiting"])
    }

    func testResumedRecurringMessageMustFitTheDailyAllowance() throws {
        let definition = Recurring.Definition(
            Draft(sender: "eve", recipient: "bob", content: String(repeating: "x", count: 10_000)),
            timetable: .every(.seconds(1)),
            creator: Creator(issuer: "shop", subject: "eve", issuedAt: Self.now)
        )
        let paused = Recurring(name: "r", definition: definition, progress: .init(state: .paused, next: .latest))
        replica.update { $0.consumers.apply(.recurring(.define(paused))) }
        let refused = try exchange(
            .patch,
            "/recurring/r",
            Self.json + user("eve"),
            bytes: Array(#"{"paused":false}"#.utf8)
        )
        XCTAssertTrue(refused.text.contains("at least 21s"), refused.text)
    }

    func testRunningARecurringMessageTakesFromTheDailyAllowance() async throws {
        configuration.subjectLimits.quotasPerSubject[.stored] = 15_000
        let draft = Draft(sender: "eve", recipient: "bob", content: String(repeating: "x", count: 10_000))
        let creator = Creator(issuer: "shop", subject: "eve", issuedAt: Self.now)
        let definition = Recurring.Definition(draft, timetable: .every(.seconds(1)), creator: creator)
        let paused = Recurring(name: "r", definition: definition, progress: .init(state: .paused, next: .latest))
        replica.update { $0.consumers.apply(.recurring(.define(paused))) }
        for expected in [201, 429] {
            let reply = try await ask(.post, "/recurring/r/run", user("eve"))
            XCTAssertEqual(reply.status, expected, reply.text)
        }
        XCTAssertEqual(replica.read(\.messages).count, 1)
    }

    func testRecurringMessagesOfAllSubjectsMustFitTheAllowanceOfTheirIssuer() throws {
        configuration.subjectLimits.quotasPerIssuer[.stored] = 200_000
        let definition = Recurring.Definition(
            Draft(sender: "eve", recipient: "bob", content: "x"),
            timetable: .every(.seconds(60)),
            creator: Creator(issuer: "shop", subject: "another", issuedAt: Self.now)
        )
        let first = Recurring(name: "first", definition: definition, progress: .init(state: .active, next: .latest))
        replica.update { $0.consumers.apply(.recurring(.define(first))) }
        XCTAssertEqual(try setRecurring("second", #""every":"1m""#), "issuer-stored")
        XCTAssertEqual(try setRecurring("first", #""every":"1m""#), "waiting")
        XCTAssertEqual(try setRecurring("second", #""every":"1m""#, issuer: "blog"), "waiting")
    }

    private func setRecurring(_ name: String, _ timetable: String, issuer: String = "shop") throws -> String {
        let body = #"{\#(timetable),"message":{"sender":"eve","recipient":"bob","content":"x"}}"#
        let headers: HTTPFields = try Self.json + user("eve") { $0.issuer = issuer }
        return limit(of: try exchange(.put, "/recurring/\(name)", headers, bytes: Array(body.utf8)))
    }

    func testSubjectsOfAConfinedApplicationShareARateThatNoClaimRaises() throws {
        configuration.subjectLimits.ratePerIssuer = 1
        func read(as name: String, of issuer: String) throws -> String {
            let headers = try user("a/\(name)") { ($0.issuer, $0.prefix, $0.rate) = (issuer, "a/", 1_000_000) }
            return limit(of: try get("/messages?recipient=a/\(name)", headers))
        }
        let outcomes = try (1...30).map { try read(as: "\($0)", of: "shop") }
        XCTAssertEqual([outcomes[0], outcomes[29]], ["200", "issuer-rate"])
        XCTAssertEqual(try read(as: "1", of: "blog"), "200")
    }

    private func unreadPage(_ name: String) throws -> FakeExchange {
        let head = try Request.reading(
            .get,
            "/messages?recipient=\(name)&limit=2",
            headers: user(name),
            body: [],
            transport: .tls
        )
        let attachment = router.admit(head).attachment
        let exchange = FakeExchange(
            Request(
                method: .get,
                target: head.target,
                path: head.path,
                query: head.query,
                transport: .tls,
                attachment: attachment
            )
        )
        router.handle(exchange)
        return exchange
    }

    func testPagesBehindUnreadOnesAreReadInFullOnlyOnceTheyHaveMemory() throws {
        configuration.server.memory = MemoryBudget(limit: 80 << 20)
        configuration.server.memoryWait = .seconds(60)
        for _ in 1...3 { replica.store(from: "alice", to: "eve", String(repeating: "x", count: 200_000)) }
        let head = try Request.reading(.get, "/messages", headers: user("eve"), body: [], transport: .tls)
        let share = try XCTUnwrap(router.authorizer).authenticate(head).memoryShare
        var unread = configuration.server.memory.reserve(10 << 20, for: .responses, share: share)
        let pages = try ["eve", "eve", "eve"].map(unreadPage)
        XCTAssertEqual(replica.read(\.pageReadings).map(\.bytesMax), [8 << 20, 256 << 10, 256 << 10])

        XCTAssertNotNil(unread.take())
        eventually { pages.allSatisfy { $0.response != nil } }
        XCTAssertEqual(pages.map(\.outcome), ["200", "200", "200"])
        XCTAssertEqual(replica.read(\.pageReadings).dropFirst(3).map(\.bytesMax), [8 << 20, 8 << 20, 8 << 20])
    }

    func testUnreadPagesHoldOnlyTheShareOfTheirSubject() throws {
        configuration.server.memory = MemoryBudget(limit: 800_000)
        configuration.server.memoryWait = .milliseconds(1)
        for name in ["eve", "bob"] { replica.store(from: "alice", to: name, String(repeating: "x", count: 60_000)) }
        let pages = try ["eve", "eve", "bob"].map(unreadPage)
        eventually { pages[1].response != nil }
        XCTAssertEqual(pages.map(\.outcome), ["200", "overloaded", "200"])
        XCTAssertEqual(try usage(by: "memoryBytes").count, 2)
        withExtendedLifetime(pages) {}
    }

    func testLedgerForgetsOnlyIdleAccountsThatStoredLittle() throws {
        let ledger = SubjectLedger(memoryLimit: 800, subjectsKept: 2)
        let secret = configuration.server.credentials.secret
        func account(_ name: String) throws -> SubjectAccount {
            try XCTUnwrap(ledger.account(for: JWT.verify(token(name), secret: secret)))
        }
        let cached = try account("cached")
        for number in 1...20 { try account("\(number)").take(100 - number, of: .stored, limits: (1000, 0), now: .zero) }
        let kept = ledger.largest(by: .storedBytes, limit: 100, now: .zero).map(\.subject)
        XCTAssertTrue(kept.starts(with: ["1", "2"]) && kept.count <= 5, "\(kept)")
        XCTAssertIdentical(try account("cached"), cached)
        XCTAssertEqual(ledger.largest(by: .storedBytes, limit: 100, now: .seconds(7200)), [])
    }
}
