import APITestSupport
import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemNodeRuntime
import TandemReplica
import XCTest

@testable import TandemConsumers
@testable import TandemQueueAPI
@testable import TandemSharedAPI

/// `GET /backlogs` and `GET /consumers/{name}/activity`.
final class OverviewTests: APITestCase {
    private typealias Object = [String: Any]

    /// A time this many seconds after the fake replica's messages were stored.
    private func time(_ seconds: UInt64) -> Timestamp {
        Timestamp(millisecondsSinceEpoch: 1_700_000_000_999 + seconds * 1000)
    }

    private func setClock(_ seconds: UInt64) {
        let now = time(seconds)
        replica.update { $0.time = now }
    }

    override func setUp() { setClock(10) }

    private func create(_ name: String, jobs: Int = 0, _ change: (inout ConsumerSettings) -> Void = { _ in }) {
        var settings = ConsumerSettings(recipient: ExactText(name))
        change(&settings)
        replica.update { $0.consumers.apply(.create(ExactText(name), settings)) }
        for _ in 0..<jobs { replica.store(to: name, "job") }
    }

    /// Each listed consumer's name, followed by its reasons for attention.
    private func rows(_ query: String = "") async throws -> [String] {
        let page = try await ask(.get, "/backlogs?\(query)").object()
        return try XCTUnwrap(page["backlogs"] as? [Object]).map { row in
            let name = try XCTUnwrap((row["consumer"] as? Object)?["name"] as? String)
            return try ([name] + XCTUnwrap(row["attention"] as? [String])).joined(separator: " ")
        }
    }

    private func assertRows(_ query: String, _ expected: [String], line: UInt = #line) async throws {
        let found = try await rows(query)
        XCTAssertEqual(found, expected, line: line)
    }

    private func lease(_ id: UInt64, attempt: Int = 1, until seconds: UInt64 = 1000) async throws {
        let stamp = FakeReplica.stamp(of: id)
        let delivery = LeasedMessage(
            lease: Lease(id: id, stamp: stamp),
            attempt: attempt,
            until: time(seconds),
            message: Message(id: id, sender: "alice", recipient: "jobs", content: "job", hlc: stamp)
        )
        try await post("lease", "{}", result: .leased([delivery]))
    }

    /// Makes the replica report that a lease has expired. The lease's stamp is its attempt.
    private func expire(_ id: UInt64, attempt: Int, at seconds: UInt64) {
        let stamp = HybridTimestamp(rawValue: UInt64(attempt))
        let end = time(seconds)
        let message = OpenMessage(id: id, state: .leased, attempt: attempt, stamp: stamp, since: end, until: end)
        replica.update { $0.status.metrics.leaseTimeouts.add(message, of: "jobs", reason: "lease expired") }
    }

    private func post(_ action: String, _ body: String, result: ConsumerResult = .done) async throws {
        replica.update { $0.consumers.outcomes = [.success(result, copies: 2)] }
        let reply = try await ask(.post, "/consumers/jobs/\(action)", Self.json, body)
        XCTAssertLessThan(reply.status, 300, reply.text)
    }

    private func failures() async throws -> [String] {
        let activity = try await ask(.get, "/consumers/jobs/activity").object()
        return try XCTUnwrap(activity["failures"] as? [Object]).map { failure in
            ["id", "attempt", "time", "reason"].map { "\(failure[$0] ?? "-")" }.joined(separator: " ")
        }
    }

    func testSearchSortingAndTotalsCoverAllPages() async throws {
        for number in 1...9 { create("Mail-\(number)", jobs: number % 4) }
        create("other") { $0.recipient = "email" }
        create("paused") { $0.paused = true }
        try await assertRows("sort=backlog&limit=2", ["Mail-3", "Mail-7"])
        try await assertRows("sort=backlog&limit=2&offset=2", ["Mail-2", "Mail-6"])
        try await assertRows("sort=name&limit=2&offset=8&search=mAIl", ["Mail-9", "other"])
        try await assertRows("only=paused", ["paused"])
        try await assertRows("only=push", [])
        let text = try await ask(.get, "/backlogs?search=mail-&limit=1").text
        XCTAssertTrue(text.hasPrefix(#"{"totals":{"consumers":9,"attention":0,"backlog":13,"#), text)
        XCTAssertTrue(text.contains(#""complete":true"#), text)
        for query in ["sort=luck", "only=luck", "offset=10001", "limit=0"] {
            try assertProblem(await ask(.get, "/backlogs?\(query)"), 400, "invalid-parameter")
        }
    }

    func testConsumersThatNeedAttentionAreListedByUrgency() async throws {
        for name in ["dead", "failing", "idle"] { create(name) }
        for name in ["growing", "stalled"] { create(name, jobs: 5) }
        create("paused", jobs: 1) { $0.paused = true }
        let retry = time(1000)
        replica.update { state in
            state.consumers.addDeadLetter(1, to: "dead")
            state.consumers.open(2...2, of: "failing", as: .waiting, until: retry)
        }
        try await assertRows("only=attention", ["failing failing", "dead dead", "paused paused"])
        replica.store(to: "growing", "job")
        setClock(50)
        try await assertRows("search=growing", ["growing growing"])
        setClock(300)
        let expected = ["failing failing", "dead dead", "growing stalled", "stalled stalled", "paused paused", "idle"]
        try await assertRows("", expected)
    }

    func testFirstRequestFindsDeadLettersBeyondTheMeasuredConsumers() async throws {
        for number in 1000..<2200 { create("mail-\(number)") }
        create("z")
        replica.update { $0.consumers.addDeadLetter(1, to: "z") }
        try await assertRows("only=attention", ["z dead"])
    }

    func testScanThatRunsOutOfTimeIsReportedAsIncomplete() async throws {
        configuration.requestTimeout = .zero
        for number in 1000..<2200 { create("mail-\(number)") }
        let text = try await ask(.get, "/backlogs?limit=1").text
        XCTAssertTrue(text.contains(#""consumers":1000,"#) && text.contains(#""complete":false"#), text)
    }

    func testRetryAmongMoreSuccessesIsNotFailing() async throws {
        create("jobs", jobs: 3)
        replica.update { $0.consumers.open(1...1, of: "jobs", as: .waiting, until: .latest) }
        try await post("nack", #"{"leases":["1-1"],"reason":"no disk"}"#)
        let text = try await ask(.get, "/backlogs").text
        XCTAssertTrue(text.contains(#""attention":["failing"],"reason":"no disk""#), text)
        try await post("ack", #"{"leases":["2-1","3-1"]}"#)
        try await assertRows("", ["jobs"])
    }

    func testActivityListsNacksAndExpiredLeasesWithTheirTimes() async throws {
        create("jobs", jobs: 2)
        try await lease(1)
        try await post("nack", #"{"leases":["1-1"],"reason":"no disk"}"#)
        try await lease(1, attempt: 2, until: 20)
        try await lease(2, until: 20)
        try await post("release", #"{"leases":["2-1"]}"#)
        setClock(30)
        expire(1, attempt: 2, at: 20)
        try await lease(2)
        try await lease(1, attempt: 3, until: 35)
        try await post("extend", #"{"leases":["1-1"]}"#, result: .extended(until: time(40)))
        setClock(50)
        expire(1, attempt: 3, at: 40)
        replica.update { $0.consumers.addDeadLetter(1, to: "jobs") }
        let found = try await failures()
        XCTAssertEqual(
            found,
            ["1 3 \(time(40)) lease expired", "1 2 \(time(20)) lease expired", "1 1 \(time(10)) no disk"]
        )
    }

    func testTimeoutCountsOnceAndInTheStepInWhichItsLeaseEnded() async throws {
        create("jobs", jobs: 2)
        try await lease(1, until: 20)
        try await lease(2, until: 20)
        setClock(25)
        for id: UInt64 in [1, 2] { expire(id, attempt: 1, at: 20) }
        try await post("nack", #"{"leases":["1-1"]}"#)
        _ = try await failures()
        try await post("nack", #"{"leases":["2-1"]}"#)
        setClock(30)
        for target in ["/backlogs", "/consumers/jobs/activity"] {
            let rates = try await ask(.get, target).object()["rates"] as? Object
            XCTAssertEqual((rates?["failed"] as? [Int])?.suffix(3), [0, 1, 1])
        }
        let found = try await failures()
        XCTAssertEqual(found, ["1 1 \(time(25)) -", "2 1 \(time(20)) lease expired"])
    }

    func testRatesCountCompleteStepsOfTheLastFiveMinutes() async throws {
        func rates(_ target: String) async throws -> [[Int]] {
            let rates = try await ask(.get, target).object()["rates"] as? Object
            return try ["leased", "acknowledged", "failed"].map { try XCTUnwrap(rates?[$0] as? [Int]) }
        }
        create("jobs", jobs: 2)
        try await lease(1)
        try await lease(2)
        try await post("ack", #"{"leases":["1-1"]}"#)
        setClock(15)
        try await post("nack", #"{"leases":["2-1"]}"#)
        setClock(20)
        for target in ["/backlogs", "/consumers/jobs/activity"] {
            let recent = try await rates(target).map { Array($0.suffix(3)) }
            XCTAssertEqual(recent, [[0, 2, 0], [0, 1, 0], [0, 0, 1]])
        }
        let metrics = try await ask(.get, "/metrics").text
        XCTAssertTrue(metrics.contains(#"tandem_consumer_attempts_total{consumer="jobs",result="failure"} 1"#))
        setClock(320)
        let sum = try await rates("/backlogs").joined().reduce(0, +)
        XCTAssertEqual(sum, 0)
    }

    func testHistoryIsBoundedAndEndsWithItsConsumer() async throws {
        create("jobs", jobs: 151)
        let leases = (1...150).map { #""\#($0)-1""# }.joined(separator: ",")
        try await post("nack", #"{"leases":[\#(leases)]}"#)
        try await post("nack", #"{"leases":["151-1"]}"#)
        let kept = try await failures()
        XCTAssertEqual(kept.count, ConsumerHistory.failuresMax)
        XCTAssertEqual(kept.first, "151 - \(time(10)) -")
        replica.update { $0.consumers.outcomes = [.success(.done, copies: 2)] }
        _ = try await ask(.delete, "/consumers/jobs")
        let remaining = try await failures()
        XCTAssertEqual(remaining, [])
    }

    func testFailuresThatARetryHasOvercomeAreForgottenFirst() async throws {
        create("jobs", jobs: 101)
        try await post("nack", #"{"leases":["1-1","2-1"]}"#)
        try await lease(2, attempt: 2)
        try await post("ack", #"{"leases":["2-1"]}"#)
        let leases = (3...101).map { #""\#($0)-1""# }.joined(separator: ",")
        try await post("nack", #"{"leases":[\#(leases)]}"#)
        let oldest = try await failures().suffix(2).map { $0.prefix(2) }
        XCTAssertEqual(oldest, ["3 ", "1 "])
    }

    func testOperationsAreCountedAlsoAfterTheirConsumerIsRemoved() async throws {
        create("jobs", jobs: 2)
        try await lease(1)
        try await post("ack", #"{"leases":["1-1","2-1"]}"#)
        try await post("nack", #"{"leases":["3-1","4-1","5-1"]}"#)
        replica.update { $0.consumers.outcomes = [.success(.done, copies: 2)] }
        _ = try await ask(.delete, "/consumers/jobs")
        let metrics = try await ask(.get, "/metrics").text
        for (operation, count) in [("lease", 1), ("ack", 2), ("nack", 3)] {
            XCTAssertTrue(metrics.contains("tandem_consumer_operations_total{operation=\"\(operation)\"} \(count)\n"))
        }
    }

    func testWorkerOfAnEmptyQueueEvictsNoHistory() {
        var histories = ConsumerHistories()
        for number in 0...500 {
            histories.record(.lease(max: 1), .leased([]), of: ExactText("\(number)"), holder: nil, at: time(0))
        }
        XCTAssertEqual(histories.workQueues, Set((0..<500).map { ExactText("\($0)") }))
        histories.record(.ack([Lease(id: 1, stamp: .zero)]), .done, of: "busy", holder: nil, at: time(0))
        XCTAssertNotNil(histories["busy"])
    }

    func testOnlyIdleConsumersLoseTheirHistoryToNewOnes() {
        var histories = ConsumerHistories()
        func work(_ name: String, at seconds: UInt64) {
            let ack = ConsumerOperation.ack([Lease(id: 1, stamp: .zero)])
            histories.record(ack, .done, of: ExactText(name), holder: nil, at: time(seconds))
        }
        for number in 0...500 { work("\(number)", at: 0) }
        XCTAssertNil(histories["500"])
        work("0", at: 200)
        work("new", at: 400)
        XCTAssertEqual(["0", "1", "new"].map { histories[ExactText($0)] != nil }, [true, false, true])
    }
}
