import TandemBroker
import TestSelection
import XCTest

@testable import TandemConsumers

/// Decisions that depend on a large state, on disputed clocks or on an earlier primary.
final class DispatcherTests: XCTestCase {
    private static let start = Timestamp(millisecondsSinceEpoch: 1_800_000_000_000)
    private static let stamp = HybridTimestamp(millisecondsSinceEpoch: start.millisecondsSinceEpoch)
    private let megabyte = String(repeating: "x", count: 1 << 20)
    private var state = ConsumerState()
    private var lastCall: UInt64 = 0

    private func dispatcher() -> ConsumerDispatcher {
        let dispatcher = ConsumerDispatcher(testing: state, lastInheritedStamp: Self.stamp)
        dispatcher.begin(at: Self.start)
        while dispatcher.timers.hasWork { dispatcher.advance() }
        return dispatcher
    }

    /// Decides a request, and answers each read with a message that has the last id.
    @discardableResult
    private func run(_ request: ConsumerRequest, on dispatcher: ConsumerDispatcher, expires: Timestamp? = nil)
        -> Result<ConsumerResult, ConsumerError>
    {
        lastCall += 1
        _ = dispatcher.decide(request, for: lastCall)
        dispatcher.advance()
        while let read = dispatcher.takeRead() {
            let message = Message(id: 1_000_000, sender: "s", recipient: "q", content: "", hlc: .zero, expires: expires)
            var found = Candidates([message], through: message.id)
            found.spans = [found]
            dispatcher.complete(read, with: found)
            dispatcher.advance()
        }
        return dispatcher.takeBatch()?.replies.last?.result ?? .success(.leased([]))
    }

    private func leaseCount(_ name: ExactText, on dispatcher: ConsumerDispatcher, expires: Timestamp? = nil) -> Int {
        let result = run(.consumer(name, .lease(max: 1)), on: dispatcher, expires: expires)
        if case .success(.leased(let messages)) = result { return messages.count } else { return -1 }
    }

    private func create(
        _ name: ExactText,
        open count: UInt64 = 0,
        _ openState: OpenMessage.State = .dead,
        expires: Timestamp? = nil,
        push: ConsumerSettings.Push? = nil
    ) {
        var settings = ConsumerSettings(recipient: "q")
        settings.push = push
        let messages = (0..<count).map {
            OpenMessage(
                id: $0 + 1,
                state: openState,
                attempt: 1,
                stamp: Self.stamp,
                since: Self.start,
                until: Self.start.adding(.seconds(365 * 86400)),
                expires: expires,
                reason: String(megabyte.prefix(256))
            )
        }
        state.apply(ConsumerRecord([.create(name, settings, after: count), .open(name, messages)]), at: 1)
    }

    func testFullConsumerStateBlocksLeasesOnlyFromLargeQueuesAndAllowsDeletion() {
        // A released version could fill the state this far.
        let schedule = Schedule(Draft(sender: "s", recipient: "r", content: megabyte), due: .latest)
        for number in 1...93 { state.apply(.schedule(schedule), at: UInt64(number)) }
        create("large", open: 4000, .waiting)
        create("small", open: 10)
        let dispatcher = dispatcher()
        XCTAssertGreaterThan(state.encodedSize, 94 << 20)
        XCTAssertEqual(ConsumerSnapshot(state).heldBack, ["large"])
        XCTAssertEqual(leaseCount("large", on: dispatcher), 0)
        XCTAssertEqual(leaseCount("small", on: dispatcher), 1)
        XCTAssertEqual(run(.deleteMessage(7), on: dispatcher), .success(.done))
    }

    func testNewPrimaryPacksDeadLettersToUnblockAQueue() throws {
        try skipUnlessExhaustive()
        let tomorrow = Self.start.adding(.seconds(86400))
        create("full", open: UInt64(ConsumerLimits.openMax), expires: tomorrow)
        XCTAssertEqual(ConsumerSnapshot(state).heldBack, ["full"])
        let first = dispatcher()
        while first.idleTime == .zero {
            first.advance()
            _ = first.takeBatch()
        }
        XCTAssertEqual(leaseCount("full", on: first), 1)
        XCTAssertEqual(first.context.state["full"]?.counts.dead, ConsumerLimits.openMax)
        XCTAssertLessThan(first.context.state.encodedSize, 12 * ConsumerLimits.openMax)

        state = first.context.state
        let second = dispatcher()
        second.setTime(tomorrow, trusted: tomorrow, isAvailable: true)
        second.advance()
        XCTAssertLessThan(second.context.state["full"]?.counts.dead ?? .max, ConsumerLimits.openMax - 2000)
    }

    func testSchedulesOfOneRecipientLeaveSpaceForOthers() throws {
        try skipUnlessExhaustive()
        // Only the schedules of format 3 are large enough to fill a share quickly.
        let large = Schedule(Draft(sender: "s", recipient: "greedy", content: megabyte), due: .latest)
        for number: UInt64 in 1...64 { state.apply(.schedule(large), at: number) }
        let dispatcher = dispatcher()
        func schedule(to recipient: String) -> Result<ConsumerResult, ConsumerError> {
            let draft = Draft(sender: "s", recipient: recipient, content: megabyte)
            return run(.schedule([(draft, .after(.seconds(60)))]), on: dispatcher)
        }
        XCTAssertEqual(schedule(to: "greedy"), .failure(.schedulesFull(recipient: "greedy")))
        XCTAssertTrue(ConsumerSnapshot(dispatcher.context.state).isNearlyFull)
        XCTAssertNoThrow(try schedule(to: "other").get())
        XCTAssertNoThrow(try run(.consumer("new", .put(ConsumerSettings())), on: dispatcher).get())
    }

    func testUntrustedClockSuspendsExpiryAndScheduledDelivery() {
        let inTwoHours = Self.start.adding(.seconds(7200))
        let tomorrow = Self.start.adding(.seconds(86400))
        create("waiting", open: 1, .waiting, expires: inTwoHours)
        create("unread")
        state.apply(.schedule(Schedule(Draft(sender: "s", recipient: "r", content: ""), due: inTwoHours)), at: 5)
        let dispatcher = dispatcher()
        for (trusted, leased) in [(nil, 0), (Self.start, 1)] {
            dispatcher.setTime(tomorrow, trusted: trusted, isAvailable: true)
            XCTAssertEqual(leaseCount("unread", on: dispatcher, expires: inTwoHours), leased)
            XCTAssertEqual(dispatcher.context.state["waiting"]?.counts.total, 1)
            XCTAssertEqual(dispatcher.context.state.scheduledCount, 1)
        }
        dispatcher.setTime(tomorrow, trusted: tomorrow, isAvailable: true)
        dispatcher.advance()
        XCTAssertEqual(dispatcher.context.state["waiting"]?.counts.total, 0)
        XCTAssertEqual(dispatcher.context.state.scheduledCount, 0)
    }

    func testScheduleDelayCountsFromTheLaterTimeIfClocksDisagree() {
        let dispatcher = dispatcher()
        let tomorrow = Self.start.adding(.seconds(86400))
        dispatcher.setTime(Self.start, trusted: Self.start, latest: tomorrow, isAvailable: true)
        let request = ConsumerRequest.schedule([(Draft(sender: "s", recipient: "r", content: ""), .after(.seconds(60)))]
        )
        guard case .success(.scheduled(let drafts)) = run(request, on: dispatcher) else { return XCTFail("refused") }
        XCTAssertEqual(drafts.map(\.due), [tomorrow.adding(.seconds(60))])
    }

    func testNewPrimaryReleasesOnlyInheritedPushLeases() {
        create("pushed", open: 1, .leased, push: .init(url: "http://127.0.0.1/", secrets: ["s"]))
        create("worked", open: 1, .leased)
        let snapshot = ConsumerSnapshot(dispatcher().context.state)
        XCTAssertEqual(snapshot.open("pushed", state: .waiting, limit: 9).map(\.attempt), [0])
        XCTAssertEqual(snapshot.open("worked", state: .leased, limit: 9).map(\.attempt), [1])
    }

    func testTimeoutIsNoAttemptIfTheLatestForwarderOfTheLeaseWasSilentSince() throws {
        let (steady, flaky) = (ForwardingMember(), ForwardingMember())
        // The members through which a lease and its extension go. Nil stands for a direct request.
        let cases: [(route: [ForwardingMember?], attempts: Int)] = [
            ([flaky], 0), ([steady], 1), ([nil], 1), ([nil, flaky], 0), ([flaky, nil], 1), ([flaky, steady], 1),
        ]
        steady.record(isSilent: true)
        create("q")
        for (number, (route, attempts)) in cases.enumerated() {
            let dispatcher = dispatcher()
            var operation = ConsumerOperation.lease(max: 1, duration: .seconds(1))
            for member in route {
                let result = try run(.consumer("q", operation), on: dispatcher).get()
                if let member { dispatcher.record(result, of: .consumer("q", operation), through: member) }
                guard case .leased(let leased) = result else { continue }
                dispatcher.confirmDelivery(of: leased.map(\.lease.stamp))
                operation = .extend(leased.map(\.lease), duration: .seconds(1))
            }
            flaky.record(isSilent: true)
            for member in [steady, flaky] { member.record(isSilent: false) }
            dispatcher.begin(at: Self.start.adding(.seconds(1)))
            dispatcher.advance()
            let waiting = ConsumerSnapshot(dispatcher.state).open("q", state: .waiting, limit: 9)
            XCTAssertEqual(waiting.map(\.attempt), [attempts], "case \(number)")
        }
    }

    func testTimeoutIsNoAttemptUnlessTheForwarderConfirmedTheDelivery() throws {
        let member = ForwardingMember()
        create("q")
        for (milliseconds, isConfirmed, attempts) in [(1000, false, 0), (1000, true, 1), (100, false, 1)] {
            let dispatcher = dispatcher()
            let request = ConsumerRequest.consumer("q", .lease(max: 1, duration: .milliseconds(milliseconds)))
            let result = try run(request, on: dispatcher).get()
            guard case .leased(let leased) = result else { return XCTFail("no leases: \(result)") }
            dispatcher.record(result, of: request, through: member)
            if isConfirmed { dispatcher.confirmDelivery(of: leased.map(\.lease.stamp)) }
            dispatcher.begin(at: Self.start.adding(.seconds(1)))
            dispatcher.advance()
            let waiting = ConsumerSnapshot(dispatcher.state).open("q", state: .waiting, limit: 9)
            XCTAssertEqual(waiting.map(\.attempt), [attempts], "\(milliseconds) ms, \(isConfirmed)")
        }
    }

    func testSchedulesOfBothFormatsAreListedAndCountedByRecipient() throws {
        var records: [UInt64: [UInt8]] = [:]
        func add(_ number: UInt64, to recipient: String) {
            let draft = Draft(sender: "s\(number % 2)", recipient: recipient, content: "")
            let record = ConsumerRecord([.schedule(Schedule(draft, due: .latest), isLogged: number > 450)])
            state.apply(record, at: number)
            records[number] = RecordPayload.unstamped(record.body)
        }
        for number in 1...UInt64(900) { add(number, to: "r\(number % 9)") }
        state.apply(.unschedule([9, 18, 1, 900]), at: 0)
        // This name has the same hash as r0.
        add(901, to: "x1331835")
        XCTAssertEqual(state.schedules.numbers(for: "r0", after: 890, limit: 9), [891, 901])

        let snapshot = ConsumerSnapshot(try ConsumerState(decoding: state.encoded[...]))
        let filters: [MessageFilter] = [.init(recipient: "r0"), .init(recipient: "r0", sender: "s1"), .init()]
        let counts = try filters.map { try snapshot.scheduledCount(matching: $0) { records[$0] } }
        XCTAssertEqual(counts, [97, 49, 897])
        let page = try snapshot.scheduled(matching: filters[0], after: 440, limit: 3) { records[$0] }
        XCTAssertEqual(page.drafts.map(\.number), [441, 450, 459])
        XCTAssertTrue(page.more)
        XCTAssertEqual(snapshot.state.schedules.bytes(for: "r0"), state.schedules.bytes(for: "r0"))
    }
}

extension ConsumerDispatcher {
    /// A dispatcher with unlimited disk space, after an outage that is too short to prolong a lease.
    convenience init(testing state: ConsumerState, lastInheritedStamp: HybridTimestamp = .zero) {
        var clock = HybridClock()
        clock.merge(lastInheritedStamp)
        let environment = Environment(
            stamp: { clock.tick(wallMilliseconds: 1) },
            hasSpace: { _, _ in true },
            lastInheritedStamp: lastInheritedStamp,
            lastAvailable: .latest,
            sweepInterval: .seconds(1)
        )
        self.init(state, environment: environment)
    }

    func begin(at time: Timestamp) {
        var log = LogExtent()
        log.lastMessage = 1_000_000
        setTime(time, trusted: time, isAvailable: true)
        begin(log: log, lastIndex: log.lastMessage)
    }
}
