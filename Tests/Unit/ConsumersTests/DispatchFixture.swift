import ConsumerTestSupport
import TandemBroker
import XCTest

@testable import TandemConsumers

/// A dispatcher with the consumer "q", on a log in memory. Every turn checks the invariants of lanes and plans.
final class DispatchFixture {
    private(set) var messages: [Message] = []
    /// How many ids one read checks, and how long it takes.
    var scanBudget = UInt64(UInt32.max)
    var readTime = Duration.zero
    private(set) var readCount = 0
    private(set) lazy var dispatcher = makeDispatcher(ConsumerState())
    private var now = Timestamp(millisecondsSinceEpoch: 1_800_000_000_000)
    private var clock = HybridClock()
    private var lastCall: UInt64 = 0

    init(_ configure: (inout ConsumerSettings) -> Void = { _ in }) throws {
        var settings = ConsumerSettings(recipient: "q")
        settings.lease = .seconds(3600)
        settings.attempts = 0
        configure(&settings)
        try run(.put(settings))
    }

    private func makeDispatcher(_ state: ConsumerState) -> ConsumerDispatcher {
        var environment = ConsumerDispatcher.Environment(
            stamp: { [unowned self] in clock.tick(wallMilliseconds: 1) },
            hasSpace: { _, _ in true },
            lastInheritedStamp: .zero,
            lastAvailable: .latest,
            sweepInterval: .seconds(1)
        )
        environment.tuning.checksPlans = true
        return ConsumerDispatcher(state, environment: environment)
    }

    func failOver() throws { dispatcher = makeDispatcher(try ConsumerState(decoding: dispatcher.state.encoded[...])) }

    @discardableResult
    func send(group: String?, priority: Int? = nil) -> Message {
        var draft = Draft(sender: "s", recipient: "q", content: "job")
        draft.group = group
        draft.priority = priority
        let message = Message(draft, id: UInt64(messages.count + 1), hlc: clock.tick(wallMilliseconds: 1))
        messages.append(message)
        dispatcher.observe(Command.message(draft, hlc: message.hlc).payload, id: message.id)
        return message
    }

    /// Completes only as many reads as the request waits for.
    @discardableResult
    func run(_ operation: ConsumerOperation) throws -> ConsumerResult {
        var result = try turn(deciding: operation)
        for _ in 0..<1000 where result == nil {
            try completeRead()
            result = try turn()
        }
        return try XCTUnwrap(result, "the request never ends")
    }

    func lease(_ max: Int) throws -> [LeasedMessage] {
        guard case .leased(let leased) = try run(.lease(max: max)) else { return [] }
        return leased
    }

    func completeReads() throws {
        while try completeRead() { _ = try turn() }
    }

    @discardableResult
    private func completeRead() throws -> Bool {
        guard let read = dispatcher.takeRead() else { return false }
        readCount += 1
        now = now.adding(readTime)
        dispatcher.complete(read, with: try Candidates(of: read, among: messages, budget: scanBudget) { _ in nil })
        return true
    }

    private func turn(deciding operation: ConsumerOperation? = nil) throws -> ConsumerResult? {
        var log = LogExtent()
        log.lastMessage = UInt64(messages.count)
        dispatcher.setTime(now, trusted: now, isAvailable: true)
        dispatcher.begin(log: log, lastIndex: log.lastMessage)
        if let operation {
            lastCall += 1
            _ = dispatcher.decide(.consumer("q", operation), for: lastCall)
        }
        dispatcher.advance()
        XCTAssertNil(dispatcher.brokenInvariant)
        let result = try dispatcher.takeBatch()?.replies.first?.result.get()
        return dispatcher.takeEmptyLeases().isEmpty ? result : .leased([])
    }
}
