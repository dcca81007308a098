import APITestSupport
import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemMessageQueries
import TandemNodeRuntime
import TandemRaft
import TestSelection
import XCTest

@testable import TandemConsumers
@testable import TandemQueueAPI
@testable import TandemReplica
@testable import TandemRetention
@testable import TandemSharedAPI

/// What operators see of consumers that fall behind: in `/consumers`, `/metrics` and `/status`.
final class BacklogTests: APITestCase {
    /// A time this many seconds after the fake replica's messages were stored.
    private func time(_ seconds: UInt64) -> Timestamp {
        Timestamp(millisecondsSinceEpoch: 1_700_000_000_999 + seconds * 1000)
    }

    override func setUp() {
        let now = time(600)
        replica.update { $0.time = now }
    }

    private func create(_ name: String, jobs: Int = 0, _ change: (inout ConsumerSettings) -> Void = { _ in }) {
        var settings = ConsumerSettings(recipient: ExactText(name))
        change(&settings)
        replica.update { $0.consumers.apply(.create(ExactText(name), settings)) }
        for _ in 0..<jobs { replica.store(to: name, "job") }
    }

    private func scrape() async throws -> [String] {
        try await ask(.get, "/metrics").text.split(separator: "\n").map(String.init)
    }

    private func assertSamples(_ samples: [String], line: UInt = #line) async throws {
        let lines = try await scrape()
        XCTAssertEqual(samples.filter { !lines.contains("tandem_" + $0) }, [], line: line)
    }

    private func problems() async throws -> [String: String] {
        let problems = try await ask(.get, "/status").object()["problems"] as? [[String: Any]]
        return try XCTUnwrap(problems).reduce(into: [:]) { $0[$1["name"] as? String ?? ""] = $1["detail"] as? String }
    }

    func testAQueueWithoutWorkersShowsItsBacklogAndAge() async throws {
        create("idle")
        create("jobs", jobs: 777) { $0.keep = true }
        let expected = #""unread":777,"backlog":777,"backlogAgeSeconds":600"#
        for target in ["/consumers", "/consumers/jobs"] {
            let text = try await ask(.get, target).text
            XCTAssertTrue(text.contains(expected), text)
        }
        try await assertSamples([
            #"consumer_backlog_messages{consumer="jobs"} 777"#, #"consumer_backlog_age_seconds{consumer="jobs"} 600"#,
            #"consumer_paused{consumer="jobs"} 0"#, "backlog_messages 777", "backlog_consumers 1",
        ])
        replica.update { $0.consumers.apply(.ackThrough("jobs", 777)) }
        let lines = try await scrape()
        XCTAssertTrue(lines.contains("tandem_backlog_messages 0"))
    }

    func testMetricsCountAMailboxWithoutNamingIt() async throws {
        create("user:zelda", jobs: 3)
        let losses = Departures(dropped: 7).occurring(at: time(600))
        replica.update { $0.consumers.apply(.count("user:zelda", losses)) }
        try await assertSamples(["backlog_messages 3", "backlog_consumers 1"])
        let lines = try await scrape()
        XCTAssertEqual(lines.filter { $0.contains("zelda") }, [])
    }

    func testCountContinuesWhereItsStepsStop() async throws {
        create("jobs", jobs: 10)
        replica.update { $0.countBudget = 4 }
        let text = try await ask(.get, "/consumers/jobs").text
        XCTAssertTrue(text.contains(#""unread":10,"backlog":10,"backlogAgeSeconds":600"#), text)
    }

    func testCountThatStopsEarlyIsMarkedAndStillDrawsAttention() async throws {
        create("rare") { ($0.filter.match, $0.keep) = (["kind": ["rare"]], true) }
        for _ in 0..<3 { replica.store(to: "rare", "other") }
        replica.update { $0.countBudget = 0 }
        let text = try await ask(.get, "/consumers/rare").text
        XCTAssertTrue(text.contains(#""unread":0,"unreadIsLowerBound":true,"backlog":0,"backlogAgeSeconds":600"#), text)
        try await assertSamples([#"consumer_backlog_age_seconds{consumer="rare"} 600"#])
        let overview = try await ask(.get, "/backlogs?only=attention").text
        XCTAssertTrue(overview.contains(#""attention":["stalled"]"#), overview)
    }

    func testCountThatReachesItsLimitIsMarked() async throws {
        create("jobs", jobs: 1) { $0.keep = true }
        replica.update { state in
            state.status.appliedIndex = 300_000
            state.countsEveryID = true
        }
        let text = try await ask(.get, "/consumers/jobs").text
        XCTAssertTrue(text.contains(#""unread":100000,"unreadIsLowerBound":true,"backlog":100000"#), text)
    }

    func testALongAttemptNeedsAttentionUnlessItHasATimeout() async throws {
        let start = time(0)
        let stamp = HybridTimestamp(millisecondsSinceEpoch: start.millisecondsSinceEpoch)
        let job = OpenMessage(id: 1, state: .leased, attempt: 1, stamp: stamp, since: start, until: .latest)
        for (seconds, timeout, isHung) in [
            (1799, nil, false), (1800, nil, true), (1800, Duration.seconds(7200), false),
        ] {
            create("jobs") { $0.timeout = timeout }
            let now = time(UInt64(seconds))
            replica.update { state in
                state.time = now
                state.consumers.apply(.open("jobs", [job]))
            }
            let text = try await ask(.get, "/consumers").text
            XCTAssertEqual(text.contains(#""attention":["hung"]"#), isHung, text)
        }
    }

    func testBacklogAgeOfARetryStartsWhenItsBackoffEnds() async throws {
        for (name, due) in [("due", time(500)), ("later", time(700))] {
            create(name)
            replica.update { state in
                state.consumers.open(1...2, of: ExactText(name), as: .waiting, until: due)
                state.consumers.open(3...3, of: ExactText(name), as: .dead)
            }
        }
        try await assertSamples([
            #"consumer_backlog_age_seconds{consumer="due"} 100"#, #"consumer_backlog_age_seconds{consumer="later"} 0"#,
            #"consumer_messages{consumer="due",state="dead"} 1"#, "backlog_messages 4", "dead_messages 2",
        ])
    }

    func testMetricsStayBoundedWithManyQueuesAndStillShowAStalledQueue() async throws {
        try skipUnlessExhaustive()
        for number in 100..<400 { create("mail-\(number)", jobs: 1) }
        create("paused") { $0.paused = true }
        create("x-large", jobs: 5)
        create("x-kept") { $0.keep = true }
        create("x-worked", jobs: 1)
        create("z-oldest")
        replica.update { state in
            for name in (100..<400).map({ "mail-\($0)" }) + ["x-large"] {
                state.consumers.apply(.noteWorkers(ExactText(name)))
            }
            state.consumers.open(1...1, of: "z-oldest", as: .waiting)
            state.consumers.outcomes = [.success(.leased([]), copies: 1)]
        }
        _ = try await ask(.post, "/consumers/x-worked/lease", Self.json)
        // The first scrape does not wait for the pages after the first.
        _ = try await scrape()
        try await assertSamples(["backlog_messages 307", "backlog_consumers 303"])
        let series = try await scrape().filter { $0.hasPrefix("tandem_consumer_backlog_messages{") }
        XCTAssertEqual(series.count, BacklogSeries.rankedMax + 3)
        for name in ["x-large", "x-kept", "x-worked", "z-oldest"] {
            XCTAssertTrue(series.contains { $0.contains("\"\(name)\"") }, name)
        }
    }

    func testMetricsKeepTheLastKnownBacklogIfReadingItFails() async throws {
        create("jobs", jobs: 2) { $0.keep = true }
        _ = try await scrape()
        replica.update { $0.readFailure = .overloaded }
        try await assertSamples([#"consumer_backlog_messages{consumer="jobs"} 2"#])
    }

    func testConsumerListThatTimesOutContinuesOnTheNextPage() async throws {
        configuration.requestTimeout = .zero
        for name in ["a", "b"] { create(name, jobs: 1) }
        let first = try await ask(.get, "/consumers").object()
        XCTAssertEqual(first["more"] as? Bool, true)
        let second = try await ask(.get, XCTUnwrap(first["next"] as? String))
        XCTAssertTrue(second.text.hasPrefix(#"{"consumers":[{"name":"b""#), second.text)
        XCTAssertEqual(try second.object()["more"] as? Bool, false)
    }

    func testRemovedUnhandledMessagesAppearInStatusAndMetrics() async throws {
        replica.update { _ = $0.status.metrics.unhandledRemovals.add(35, of: "jobs", now: .zero) }
        let detail = try await problems()["unhandled-removed"] ?? ""
        XCTAssertTrue(detail.contains("35 unhandled messages of the consumer jobs"), detail)
        try await assertSamples(["unhandled_messages_removed_total 35", #"problem{name="unhandled-removed"} 1"#])
    }

    func testConsumerAtItsOpenLimitIsReportedInLeasesAndStatus() async throws {
        try skipUnlessExhaustive()
        for name in ["full", "other"] { create(name) }
        replica.update { state in
            state.consumers.open(1...UInt64(ConsumerLimits.openMax), of: "full", as: .dead)
            state.consumers.outcomes = Array(repeating: .success(.leased([]), copies: 1), count: 2)
        }
        let other = try await ask(.post, "/consumers/other/lease", Self.json)
        XCTAssertEqual(other.text, #"{"deliveries":[]}"#)
        let reason = try await ask(.post, "/consumers/full/lease", Self.json).object()["heldBack"] as? String
        XCTAssertEqual(reason?.contains("The consumer full gets no new messages"), true)
        let problems = try await problems()
        XCTAssertEqual(problems, ["consumer-stuck": try XCTUnwrap(reason)])
    }

    func testNearlyFullConsumerStateIsReportedWithItsLargestPart() async throws {
        try skipUnlessExhaustive()
        let draft = Draft(sender: "a", recipient: "b", content: String(repeating: "x", count: 75 << 20))
        let schedule = Schedule(draft, due: .latest)
        replica.update { state in
            state.consumers.apply(.schedule(schedule))
            state.consumers.outcomes = [.failure(.stateFull)]
        }
        let warning = try await problems()["state-filling"] ?? ""
        let refusal = try await ask(.put, "/consumers/new", Self.json, "{}")
        try assertProblem(refusal, 507, "state-full", outcome: "not-accepted")
        for text in [warning, refusal.text] {
            XCTAssertTrue(text.contains("75 MiB are scheduled and recurring") && text.contains("Cancel"), text)
        }
    }
}
