import TandemBroker
import TandemRaft
import TestSelection
import XCTest

@testable import TandemConsumers

/// No turn visits all consumers.
final class ManyConsumersTests: XCTestCase {
    private static let time = Timestamp(millisecondsSinceEpoch: 1_800_000_000_000)
    private static let stepMax = Traversal<Int>.stepMax
    private var state = ConsumerState()

    /// Creates `keep` consumers, each for the recipient with its own name.
    @discardableResult
    private func createQueues(_ count: Int, after: UInt64 = 0) -> [ExactText] {
        let names = (0..<count).map { ExactText("q\(10_000 + $0)") }
        for name in names { state.apply(.create(name, Self.settings(of: name), after: after), at: 1) }
        return names
    }

    private static func settings(of name: ExactText) -> ConsumerSettings {
        var settings = ConsumerSettings(recipient: name)
        settings.keep = true
        return settings
    }

    private static func dead(_ id: UInt64) -> OpenMessage {
        OpenMessage(id: id, state: .dead, attempt: 1, stamp: .zero, since: time, until: time)
    }

    private func makeDispatcher(lastMessage: UInt64) -> ConsumerDispatcher {
        let dispatcher = ConsumerDispatcher(testing: state)
        dispatcher.begin(at: Self.time)
        dispatcher.context.log.lastMessage = lastMessage
        return dispatcher
    }

    private func send(_ id: UInt64, to name: ExactText, on dispatcher: ConsumerDispatcher) {
        let draft = Draft(sender: "s", recipient: name.text, content: "")
        dispatcher.context.log.lastMessage = id
        dispatcher.observe(Command.unstampedPayload(of: draft), id: id)
    }

    /// Runs turns until the dispatcher is idle, and returns their batches.
    @discardableResult
    private func settle(_ dispatcher: ConsumerDispatcher) -> [ConsumerBatch] {
        var batches: [ConsumerBatch] = []
        while dispatcher.idleTime == .zero {
            dispatcher.advance()
            if let batch = dispatcher.takeBatch() { batches.append(batch) }
        }
        return batches
    }

    // MARK: The state

    func testSearchForAnOpenMessageVisitsFewConsumers() {
        let names = createQueues(200)
        for (id, name) in zip(UInt64(1)..., names) { state.apply(.open(name, [Self.dead(id)]), at: 1) }
        XCTAssertEqual(state.locator.candidates(for: 150...151).count, OpenLocator.unlistedMax + 2)
        XCTAssertEqual(state.openIDs(in: Removal(Carry(ids: 150...151))).map(\.name), Array(names[149...150]))
        state.forget(through: 200)
        XCTAssertEqual(state.locator.candidates(for: 0...UInt64.max), [])
    }

    func testLocatorAgreesWithAScanAfterRandomChanges() throws {
        let names = createQueues(3 * OpenLocator.unlistedMax)
        var random = SplitMix64(seed: 65)
        for step in 1...900 {
            let name = names[Int(random.next() % UInt64(names.count))]
            let id = 1 + random.next() % 12
            switch random.next() % 16 {
            case 0: state.apply(.seek(name, after: 0), at: 1)
            case 1: state.apply(.ackThrough(name, id), at: 1)
            case 2: state.apply(ConsumerRecord([.remove(name), .create(name, Self.settings(of: name))]), at: 1)
            case 3, 4: state.apply(.pack(name, [id]), at: 1)
            case 5, 6: state.apply(.close(name, [id], isAck: true), at: 1)
            default: state.apply(.open(name, [Self.dead(id)]), at: 1)
            }
            if step % 400 == 0 { state = try ConsumerState(decoding: state.encoded[...]) }
            if step % 150 == 0 { state.remove(Removal(Carry(ids: id...id + 1))) }
            guard step % 10 == 0 else { continue }
            XCTAssertEqual(state.consumers(withOpen: id), state.open.filter { $0.value[id] != nil }.map { $0.key })
            XCTAssertEqual(state.locator.candidates(for: 0...UInt64.max), state.open.map { $0.key })
        }
    }

    func testIndexKeepsFiltersInBoundedParts() {
        var index = ConsumerIndex<ExactText>()
        let senders = (0...ConsumerIndex<ExactText>.filtersPerPart).map { "s\($0)" }
        for sender in senders { index.insert(ExactText(sender), for: MessageFilter(recipient: "r", sender: sender)) }
        index.insert("twin", for: MessageFilter(recipient: "r", sender: "s0"))
        index.insert("plain", for: MessageFilter(recipient: "r"))
        func matches(_ sender: String) -> [String] {
            var names: [String] = []
            index.forEach(matching: Envelope(sender: sender, recipient: "r")) { names.append($0.text) }
            return names
        }
        XCTAssertEqual(index.parts.map(\.filterCount), [ConsumerIndex<ExactText>.filtersPerPart, 2])
        XCTAssertEqual(matches("s0"), ["plain", "s0", "twin"])
        XCTAssertEqual(matches("s1000"), ["plain", "s1000"])

        index.remove("s1000", for: MessageFilter(recipient: "r", sender: "s1000"))
        index.remove("twin", for: MessageFilter(recipient: "r", sender: "s0"))
        index.remove("plain", for: MessageFilter(recipient: "r"))
        XCTAssertEqual(index.parts.count, 1)
        XCTAssertEqual(matches("s1000"), [])
        XCTAssertEqual(matches("s0"), ["s0"])
    }

    func testHoldSearchTakesSeveralSteps() {
        let names = createQueues(Self.stepMax + 1, after: 9)
        state.apply(.open(names[0], [Self.dead(5)]), at: 1)
        var search = HoldSearch()
        search.advance(in: state)
        XCTAssertNil(search.found)
        search.advance(in: state)
        XCTAssertEqual(search.found, 4)

        state.apply(.close(names[0], [5], isAck: true), at: 1)
        for _ in 1...2 { search.advance(in: state) }
        XCTAssertEqual(search.found, 9)
    }

    // MARK: The dispatcher

    func testKeepAndPushHaveSeparateLimits() {
        var pushed = ConsumerSettings(recipient: "q")
        pushed.push = ConsumerSettings.Push(url: "http://localhost/", secrets: ["secret"])
        for name in createQueues(1000) { state.apply(.create(ExactText("p" + name.text), pushed), at: 1) }
        let dispatcher = makeDispatcher(lastMessage: 0)
        XCTAssertTrue(dispatcher.decide(.consumer("new", .put(Self.settings(of: "new"))), for: 2))
        XCTAssertFalse(dispatcher.decide(.consumer("push", .put(pushed)), for: 3))
        XCTAssertTrue(dispatcher.decide(.consumer("pq10000", .remove), for: 4))
        XCTAssertTrue(dispatcher.decide(.consumer("push", .put(pushed)), for: 5))
    }

    func testQueuesAreWokenAndSweptInSteps() throws {
        let names = createQueues(Self.stepMax + 1)
        let dispatcher = makeDispatcher(lastMessage: 0)
        let queues = try names.map { dispatcher.context.activate(try XCTUnwrap(state[$0])) }
        settle(dispatcher)

        dispatcher.missed(through: 7)
        XCTAssertEqual(queues.count(where: \.isPending), Self.stepMax)
        settle(dispatcher)
        XCTAssertTrue(queues.allSatisfy { $0.lanes.lastMatch == 7 })

        dispatcher.sweep()
        XCTAssertEqual(queues.count(where: \.wasUsed), 1)
        settle(dispatcher)
        dispatcher.sweep()
        XCTAssertTrue(dispatcher.wantsMessages)
        settle(dispatcher)
        XCTAssertFalse(dispatcher.wantsMessages)
    }

    func testQueueEvictsCarriedMessagesOnlyWhenItIsUsed() throws {
        let name = createQueues(1)[0]
        let consumer = try XCTUnwrap(state[name])
        for laterCarries in [0, DeliveryQueues.removalsMax] {
            let dispatcher = makeDispatcher(lastMessage: 0)
            let queue = dispatcher.context.activate(consumer)
            queue.prefetch = 2
            for id: UInt64 in 1...2 { send(id, to: name, on: dispatcher) }
            dispatcher.remove(Removal(Carry(ids: 1...1)), at: 9)
            for _ in 0..<laterCarries { dispatcher.remove(Removal(Carry(ids: 5...5)), at: 9) }
            XCTAssertEqual(queue.lanes.plain.unread.map(\.id), [1, 2])
            settle(dispatcher)
            XCTAssertEqual(queue.lanes.plain.unread.map(\.id), laterCarries == 0 ? [2] : [])
            XCTAssertFalse(queue.lanes.isIdle)
        }
    }

    func testRoundOfHoldsSpansTurnsAndPassesNoUnreadMessage() throws {
        try skipUnlessExhaustive()
        let idle = createQueues(2 * Self.stepMax, after: 100)
        state.apply(.create("busy", Self.settings(of: "busy")), at: 1)
        let dispatcher = makeDispatcher(lastMessage: 100)
        dispatcher.context.log.keepHoldsLog = true
        for name in idle + ["busy"] {
            // Spare each queue the read that discovers its lanes.
            let lanes = dispatcher.context.activate(try XCTUnwrap(state[name])).lanes
            lanes.markDiscovered(through: lanes.unobserved)
        }
        settle(dispatcher)
        send(200, to: "other", on: dispatcher)
        dispatcher.sweep()
        dispatcher.advance()
        XCTAssertEqual(dispatcher.context.state.keepHolds.count { $0.value == 200 }, Self.stepMax - 1)
        // The later steps stop at the same id, although a message has arrived.
        send(201, to: "busy", on: dispatcher)
        settle(dispatcher)
        XCTAssertEqual(dispatcher.context.state.keepHolds.count { $0.value == 200 }, idle.count)

        // The busy consumer learns that it is idle through 200 only after the next round has visited it.
        send(300, to: "other", on: dispatcher)
        dispatcher.sweep()
        dispatcher.advance()
        let read = try XCTUnwrap(dispatcher.takeRead())
        var found = Candidates([], through: 100)
        found.spans = [found]
        dispatcher.complete(read, with: found)
        let message = Message(id: 201, sender: "s", recipient: "busy", content: "", hlc: .zero)
        dispatcher.context.queues["busy"]?.lanes.plain.append([message], through: 201)
        let records = try settle(dispatcher).flatMap(\.payloads).map {
            try ConsumerRecord(body: RecordPayload.body(of: $0))
        }
        XCTAssertEqual(
            records.flatMap(\.changes),
            [.releaseHold("busy", through: 199), .releaseHolds(from: 200, through: 300)]
        )
    }
}
