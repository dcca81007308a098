import APITestSupport
import HTTPTypes
import TandemHTTPServer
import TandemMessageQueries
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemBroker
@testable import TandemConsumers
@testable import TandemQueueAPI
@testable import TandemSharedAPI

/// The rare cases of one job's state, of searches and of totals. `ConsumerOperatorTests` has the usual ones.
final class JobTests: APITestCase {
    private static let start = Timestamp(millisecondsSinceEpoch: 1_700_000_010_000)

    override func setUp() {
        var settings = ConsumerSettings(recipient: "bob")
        settings.keep = true
        settings.deadTo = "failed"
        replica.update { state in
            state.time = Self.start
            state.consumers.apply(.create("jobs", settings))
        }
    }

    private func store(
        count: Int = 1,
        to recipient: String = "bob",
        _ change: (UInt64, inout Draft) -> Void = { _, _ in }
    ) {
        replica.update { state in
            for _ in 0..<count {
                let id = state.status.appliedIndex + 1
                var draft = Draft(sender: "alice", recipient: recipient, content: "job")
                change(id, &draft)
                state.messages.append(Message(draft, id: id, hlc: FakeReplica.stamp(of: id)))
                state.status.appliedIndex = id
            }
        }
    }

    private func text(_ target: String) async throws -> String { try await ask(.get, target).text }

    private var lastOperation: ConsumerOperation? {
        if case .consumer(_, let operation, _)? = replica.read(\.consumers.requests.last) { operation } else { nil }
    }

    func testWaitContinuesWithoutAPrimary() throws {
        store()
        let waiting = try exchange(.get, "/consumers/jobs/messages/1?wait=40s")
        XCTAssertEqual(waiting.outcome, "waiting")
        replica.update { state in
            state.readOutcomes = [.notAccepted(.noPrimary)]
            state.consumers.addDeadLetter(1, to: "jobs")
            state.status.appliedIndex += 1
        }
        eventually { waiting.response != nil }
        XCTAssertTrue(waiting.text.hasPrefix(#"{"id":1,"state":"dead","attempt":1"#), waiting.text)
    }

    func testWaitEndsWithTheCurrentStateWhenTheNodeStops() throws {
        store()
        let waiting = try exchange(.get, "/consumers/jobs/messages/1?wait=40s")
        lifecycle.stop()
        eventually { waiting.response != nil }
        XCTAssertTrue(waiting.text.hasPrefix(#"{"id":1,"state":"unread""#), waiting.text)
    }

    func testJobTellsWhetherItsLeaseExpired() async throws {
        store()
        for (reason, expired) in [("lease expired", true), ("lease expired (reported by the worker)", false)] {
            var open = OpenMessage(id: 1, state: .dead, attempt: 1, stamp: .zero, since: Self.start, until: Self.start)
            open.reason = reason
            replica.update { [open] in $0.consumers.apply(.open("jobs", [open])) }
            let job = try await text("/consumers/jobs/messages/1")
            XCTAssertTrue(job.contains(#""leaseExpired":\#(expired)"#), job)
        }
    }

    func testForgottenMoveIsFoundInTheDeadLetterQueue() async throws {
        store(count: 2)
        store(to: "failed") {
            $1.dead = DeadLetter(consumer: "jobs", id: 1, recipient: "bob", attempts: 3, reason: "no")
        }
        replica.update { state in
            state.consumers.apply(.ackThrough("jobs", 3))
            state.consumers.apply(.moved("jobs", [1] + Array(5000..<6000)))
        }
        let states = try await [text("/consumers/jobs/messages/1"), text("/consumers/jobs/messages/2")]
        XCTAssertTrue(states[0].hasPrefix(#"{"id":1,"state":"moved","attempt":3,"reason":"no""#), states[0])
        XCTAssertTrue(states[1].hasPrefix(#"{"id":2,"state":"done","outcome":"unknown""#), states[1])
    }

    func testReturnedJobIsFoundAmongTheUnreadOnceItsLinkIsForgotten() async throws {
        store(count: 1500) { id, draft in draft.scheduled = id == 1400 ? 1 : nil }
        replica.update { state in
            state.consumers.apply(.ackThrough("jobs", 1))
            state.consumers.apply(.moved("jobs", [1]))
        }
        let job = try await text("/consumers/jobs/messages/1")
        XCTAssertTrue(job.hasPrefix(#"{"id":1400,"state":"unread""#), job)
    }

    func testPackedDeadLettersAreSearchedByGroupInBoundedPages() async throws {
        store(count: 1002) { id, draft in draft.extras.fields.group = id % 1000 == 2 ? "rare" : nil }
        replica.update { state in
            state.consumers.open(1...1002, of: "jobs", as: .dead)
            state.consumers.apply(.pack("jobs", Array(1...1002)))
            state.consumers.outcomes = [.success(.count(1), copies: 2), .success(.count(1), copies: 2)]
        }
        let page = try await ask(.get, "/consumers/jobs/open?group=rare").object()
        XCTAssertEqual((page["open"] as? [Any])?.count, 1)
        XCTAssertEqual(page["next"] as? String, "/consumers/jobs/open?group=rare&after=1000")
        let byReason = try await text("/consumers/jobs/open?reason=x")
        XCTAssertTrue(byReason.hasPrefix(#"{"withoutReason":1002,"open":[],"#), byReason)
        XCTAssertTrue(byReason.hasSuffix(#""more":false}"#), byReason)

        let redrive = try await ask(.post, "/consumers/jobs/redrive", Self.json, #"{"group":"rare"}"#)
        XCTAssertEqual(redrive.text, #"{"count":2}"#)
        guard case .redrive(let ids, _)? = lastOperation else { return XCTFail("nothing was redriven") }
        XCTAssertEqual(ids, [1002])
    }

    private func skippedBySeek() async throws -> UInt64? {
        replica.update { $0.consumers.outcomes = [.success(.done, copies: 2)] }
        let reply = try await ask(.post, "/consumers/jobs/seek", Self.json, #"{"after":"latest"}"#)
        XCTAssertEqual(reply.status, 204)
        return if case .seek(_, _, let unread, _, _, _)? = lastOperation { unread.skipped } else { nil }
    }

    func testSeekCountsAnyNumberOfMessagesAndSucceedsIfItCannotCount() async throws {
        store()
        replica.update { state in
            state.status.appliedIndex = 1_200_000
            state.countsEveryID = true
        }
        let counted = try await skippedBySeek()
        replica.update { $0.readFailure = .indexing }
        let uncounted = try await skippedBySeek()
        XCTAssertEqual([counted, uncounted], [1_200_000, 0])
    }

    func testNewFilterCountsNoJobThatItKeepsAndThatExpiresMeanwhile() async throws {
        let later = Timestamp(millisecondsSinceEpoch: Self.start.millisecondsSinceEpoch + 1)
        var settings = ConsumerSettings(recipient: nil)
        settings.filter.recipients = ["bob", "carol"]
        settings.keep = true
        replica.update { [settings] in $0.consumers.apply(.create("both", settings)) }
        store(to: "carol") { $1.expires = .at(Self.start) }
        store(to: "bob") { $1.expires = .at(later) }
        for countsBeforeExpiry in 0...4 {
            replica.update { state in
                state.time = Self.start
                state.timesAfterCounts = Array(repeating: Self.start, count: countsBeforeExpiry) + [later]
                state.consumers.outcomes = [.failure(.noSuchConsumer)]
            }
            _ = try await ask(.patch, "/consumers/both", Self.json, #"{"recipients":["bob","dave"]}"#)
            guard case .change(let unread, _, _)? = lastOperation else { return XCTFail("the filter was not changed") }
            XCTAssertEqual(unread, Departures(expired: 1), "after \(countsBeforeExpiry) counts")
        }
    }

    func testNewFilterCountsNoJobThatItKeepsAndThatIsDeletedMeanwhile() async throws {
        var settings = ConsumerSettings(recipient: nil)
        settings.filter.recipients = ["bob", "carol"]
        settings.keep = true
        replica.update { [settings] in $0.consumers.apply(.create("both", settings)) }
        replica.store(to: "bob", "deleted")
        replica.store(to: "bob", "kept")
        let before = replica.read(\.messages)
        let after = before.filter { $0.id != before[before.count - 2].id }
        for countsBeforeDeletion in 0...4 {
            replica.update { state in
                state.messages = before
                state.messagesAfterCounts = Array(repeating: before, count: countsBeforeDeletion) + [after]
                state.consumers.outcomes = [.failure(.noSuchConsumer)]
            }
            _ = try await ask(.patch, "/consumers/both", Self.json, #"{"recipients":["bob","dave"]}"#)
            guard case .change(let unread, _, _)? = lastOperation else { return XCTFail("the filter was not changed") }
            XCTAssertEqual(unread, Departures(), "after \(countsBeforeDeletion) counts")
        }
    }

    func testIntersectionOfFiltersAcceptsExactlyWhatBothDo() {
        var filters = [MessageFilter(), .init(recipient: "a"), .init(recipient: "ab", sender: "x"), .init(sender: "y")]
        for prefix: ExactText in ["a", "ab", "b"] {
            var filter = MessageFilter()
            filter.recipientPrefix = prefix
            filters.append(filter)
        }
        filters[0].recipients = ["ab", "b"]
        let envelopes = ["a", "ab", "abc", "b"].flatMap { to in ["x", "y"].map { Envelope(sender: $0, recipient: to) } }
        for one in filters {
            for other in filters {
                let found = envelopes.map { one.intersection(other)?.matches($0) ?? false }
                XCTAssertEqual(found, envelopes.map { one.matches($0) && other.matches($0) }, "\(one) \(other)")
            }
        }
    }

    func testLossesNeedAttentionForADayEvenWithoutKeep() async throws {
        replica.update { state in
            state.consumers.apply(.create("plain", ConsumerSettings(recipient: "plain")))
            state.consumers.apply(.noteWorkers("plain"))
            state.consumers.apply(.count("plain", Departures(dropped: 7).occurring(at: Self.start)))
            state.consumers.apply(.count("jobs", Departures(expired: 3, expiredDead: 2).occurring(at: Self.start)))
        }
        for target in ["/consumers", "/backlogs?only=attention"] {
            let list = try await text(target)
            XCTAssertTrue(list.contains(#""dropped":7,"#) && list.contains(#""attention":["dropped"]"#), list)
            XCTAssertTrue(list.contains(#""expired":3,"expiredDead":2"#) && list.contains(#"["expired"]"#), list)
        }
        let metrics = try await text("/metrics")
        for sample in [#"plain",reason="dropped"} 7"#, #"jobs",reason="expired"} 1"#, #"jobs",reason="dropped"} 0"#] {
            XCTAssertTrue(metrics.contains(#"tandem_consumer_unacknowledged_total{consumer=""# + sample + "\n"), sample)
        }
        replica.update { $0.time = Self.start.adding(Attention.lossTime) }
        let later = try await text("/backlogs?only=attention")
        XCTAssertTrue(later.contains(#""backlogs":[]"#), later)
    }
}
