import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemHTTPTransport
import XCTest

@testable import TandemPush

final class PushFlowTests: XCTestCase {
    private var flow: PushFlow = PushFlow()
    private var now: ContinuousClock.Instant = .now

    private func start(_ id: UInt64) -> Lease {
        let lease = Lease(id: id, stamp: HybridTimestamp(rawValue: 1))
        flow.start(lease)
        return lease
    }

    @discardableResult
    private func finish(_ lease: Lease, _ kind: PushResult.Kind, retryAfter: Duration? = nil, isOrdered: Bool = false)
        -> PushFlow.Verdict
    {
        let result = PushResult(kind: kind, reason: "", retryAfter: retryAfter)
        return flow.finish(lease, with: result, isOrdered: isOrdered, at: now)
    }

    private func waitForEndOfHold() { now = flow.hold?.until ?? now }

    func testBackoffDoublesUpToThirtySecondsAndResetsOnSuccess() {
        for kind in [PushResult.Kind.throttled, .unreachable] {
            for (id, seconds) in zip(UInt64(1)..., [1, 2, 4, 8, 16, 30, 30]) {
                XCTAssertEqual(finish(start(id), kind), .release(delay: .seconds(seconds)))
                XCTAssertEqual(flow.capacity(at: now), 0)
                waitForEndOfHold()
                XCTAssertEqual(flow.capacity(at: now), 1)
            }
            for id in UInt64(1)...7 { XCTAssertEqual(finish(start(id), .accepted), .ack) }
            XCTAssertNil(flow.hold)
        }
    }

    func testBackoffAfterStatus502DoublesOnceFiftyDifferentMessagesWereRefused() {
        let expected = Array(repeating: 1, count: 50) + [2, 4, 8, 16, 30, 30]
        for (id, seconds) in zip(UInt64(1)..., expected) {
            XCTAssertEqual(finish(start(id), .unavailable), .release(delay: .seconds(seconds)))
            waitForEndOfHold()
        }
    }

    func testLateWebhookResponsesCanExtendButNotEndASuspension() {
        let leases = (UInt64(1)...4).map(start)
        finish(leases[0], .throttled, retryAfter: .seconds(5))
        finish(leases[1], .accepted)
        finish(leases[2], .unreachable)
        XCTAssertEqual(flow.hold?.until, now + .seconds(5))
        finish(leases[3], .throttled, retryAfter: .seconds(9))
        XCTAssertEqual(flow.hold?.until, now + .seconds(9))
    }

    func testConsumerIsSuspendedOnlyIfDifferentMessagesFail() {
        for _ in 1...10 { XCTAssertEqual(finish(start(1), .failed), .nack) }
        for id in UInt64(2)...10 { XCTAssertEqual(finish(start(id), .rejected), .nack) }
        for id in UInt64(1)...4 { finish(start(id), .failed) }
        XCTAssertNil(flow.hold)
        XCTAssertEqual(finish(start(5), .failed), .nack)
        XCTAssertEqual(flow.capacity(at: now), 0)
        for id in UInt64(6)...20 {
            waitForEndOfHold()
            finish(start(id), .failed)
            XCTAssertEqual(flow.hold?.until, now + .seconds(1))
        }
    }

    func testStatus500NeverSuspendsTheConsumer() {
        let result = PushResult(.success(HTTPClientResponse(status: .internalServerError)), now: .latest)
        for id in UInt64(1)...20 { XCTAssertEqual(finish(start(id), result.kind), .nack) }
        XCTAssertNil(flow.hold)
    }

    func testReceiverThatIsDownBehindCloudflareSuspendsTheConsumer() {
        for code in 521...523 {
            let result = PushResult(.success(HTTPClientResponse(status: .init(code: code))), now: .latest)
            XCTAssertEqual(finish(start(UInt64(code)), result.kind), .release(delay: .seconds(1)))
            XCTAssertNotNil(flow.hold)
            waitForEndOfHold()
        }
    }

    func testStatus502CountsAsAnAttemptOnlyIfOtherMessagesSucceed() {
        XCTAssertEqual(finish(start(1), .unavailable), .release(delay: .seconds(1)))
        waitForEndOfHold()
        XCTAssertEqual(finish(start(1), .unavailable), .release(delay: .seconds(4)))
        waitForEndOfHold()
        finish(start(2), .accepted)
        XCTAssertEqual(finish(start(1), .unavailable), .nack)
        XCTAssertNil(flow.hold)
        XCTAssertEqual(finish(start(1), .unavailable), .nack, "nothing has spoken against the receiver since")
        finish(start(3), .unavailable)
        waitForEndOfHold()
        XCTAssertNotEqual(finish(start(1), .unavailable), .nack)
    }

    /// Pushes one message for each group of an ordered consumer with three attempts. The lowest due id goes first,
    /// unless retries take turns with new messages, as those of equal priority do.
    private func pushGroups(
        _ count: UInt64,
        for time: Duration,
        takesTurns: Bool = false,
        respond: (UInt64) -> PushResult.Kind
    )
        -> (accepted: [UInt64], dead: [UInt64])
    {
        flow = PushFlow()
        var due = Dictionary(uniqueKeysWithValues: (1...count).map { ($0, now) })
        var attempts: [UInt64: Int] = [:]
        var accepted: [UInt64] = []
        var lastTried: UInt64 = 0
        var wasRetry = false
        let end = now + time
        while now < end, !due.isEmpty {
            now += .milliseconds(250)
            guard flow.capacity(at: now) > 0, var id = due.filter({ $0.value <= now }).keys.min() else { continue }
            if takesTurns, wasRetry, lastTried < count { id = lastTried + 1 }
            wasRetry = id <= lastTried
            lastTried = max(lastTried, id)
            switch finish(start(id), respond(id), isOrdered: true) {
            case .ack:
                accepted.append(id)
                due[id] = nil
            case .nack:
                attempts[id, default: 0] += 1
                if attempts[id] == 3 { due[id] = nil }
            case .release(let delay): due[id] = now + delay
            }
        }
        return (accepted, attempts.filter { $0.value == 3 }.keys.sorted())
    }

    func testRefusedMessagesOfAnOrderedConsumerBlockOnlyTheirGroupsAndDie() {
        for kind in [PushResult.Kind.unavailable, .throttled] {
            for (bad, seconds) in [(UInt64(1), 20), (2, 60), (3, 300)] {
                let result = pushGroups(10, for: .seconds(seconds)) { $0 <= bad ? kind : .accepted }
                XCTAssertEqual(result.accepted, Array(bad + 1...10), "\(kind)")
                XCTAssertEqual(result.dead, Array(1...bad), "\(kind)")
            }
        }
    }

    func testManyRefusedGroupsDelayTheOthersOnlyBySeconds() {
        let result = pushGroups(40, for: .seconds(100), takesTurns: true) { $0 <= 30 ? .unavailable : .accepted }
        XCTAssertEqual(result.accepted.sorted(), Array(31...40))
    }

    func testManyGroupsResumeSoonAfterAShortOutage() {
        let recovery = now + .seconds(60)
        let result = pushGroups(100, for: .seconds(160), takesTurns: true) { _ in
            now < recovery ? .unavailable : .accepted
        }
        XCTAssertEqual(result.accepted.sorted(), Array(1...100))
    }

    func testOrderedConsumerLosesNothingInAnOutageAndResumesSoonAfterIt() {
        for (groups, seconds) in [(UInt64(1), 32), (2, 62), (50, 360)] {
            let recovery = now + .seconds(1800)
            let result = pushGroups(groups, for: .seconds(1800 + seconds)) { _ in
                now < recovery ? .unavailable : .accepted
            }
            XCTAssertEqual(result.accepted.sorted(), Array(1...groups))
        }
    }

    func testRateLimitKillsNoMessage() {
        for interval in [1, 5, 60] {
            var opens = now
            let result = pushGroups(20, for: .seconds(3600)) { _ in
                guard now >= opens else { return .throttled }
                opens = now + .seconds(interval)
                return .accepted
            }
            XCTAssertEqual(result.accepted.sorted(), Array(1...20), "one request in \(interval) s")
        }
    }

    func testConcurrencyGrowsQuicklyAtFirstAndSlowlyAfterThrottling() {
        for id in UInt64(1)...100 { finish(start(id), .accepted) }
        XCTAssertEqual(flow.capacity(at: now), 64)
        finish(start(101), .throttled)
        waitForEndOfHold()
        for id in UInt64(101)...300 { finish(start(id), .accepted) }
        XCTAssertEqual(flow.capacity(at: now), 33)
    }

    func testConsumersGetEqualSharesAndAtLeastOneRequest() {
        var budget = PushBudget(bytesMax: 128 << 20)
        XCTAssertEqual(budget.allowance(for: "new", size: 5000), 128)
        for name in (0..<999).map({ ExactText("\($0)") }) {
            let allowance = budget.allowance(for: name, size: 5000)
            XCTAssertGreaterThan(allowance, 0)
            for _ in 0..<min(allowance, 64) { budget.start(for: name, size: 5000) }
        }
        XCTAssertEqual(budget.allowance(for: "0", size: 5000), 0)
        XCTAssertEqual(budget.allowance(for: "new", size: 5000), 1)
    }

    func testLargeWebhookRequestsAreQueuedWithoutDelayingSmallOnes() {
        let large: Int = 8 << 20
        var budget = PushBudget(bytesMax: 2 * large)
        for name: ExactText in ["a", "b"] { budget.start(for: name, size: large) }
        XCTAssertEqual(budget.allowance(for: "c", size: large), 0)
        budget.enqueue("c")
        XCTAssertEqual(budget.allowance(for: "small", size: 5000), 1)
        budget.finish(for: "a", size: large)
        XCTAssertEqual(budget.allowance(for: "a", size: large), 0)
        XCTAssertEqual(budget.allowance(for: "c", size: large), 1)
    }
}
