import TandemBroker
import TestSelection
import XCTest

@testable import TandemConsumers

final class RemovedQueueLimitTests: XCTestCase {
    private func state(removing count: Int) -> ConsumerState {
        var state = ConsumerState()
        for number in 1...count {
            let name = ExactText("q\(number)")
            var settings = ConsumerSettings(recipient: name)
            (settings.keep, settings.removeHandled) = (true, .zero)
            let ended = HybridTimestamp(millisecondsSinceEpoch: UInt64(number))
            state.apply(ConsumerRecord([.create(name, settings), .removed(name, ended: ended, .hide)]), at: 1)
        }
        return state
    }

    private func sweep(_ state: ConsumerState, after time: Duration) -> ConsumerState {
        let dispatcher = ConsumerDispatcher(testing: state)
        dispatcher.begin(at: Timestamp(millisecondsSinceEpoch: 0).adding(time))
        dispatcher.sweep()
        dispatcher.advance()
        return dispatcher.state
    }

    func testARemovedQueueIsForgottenAfterItsLifetime() {
        let lifetime = ConsumerLimits.removedQueueLifetime
        XCTAssertFalse(sweep(state(removing: 1), after: lifetime - .seconds(1)).isEmpty)
        XCTAssertTrue(sweep(state(removing: 1), after: lifetime + .seconds(1)).isEmpty)
    }

    func testAReplacedQueueIsRememberedForAsLongAsItsReplacementExists() {
        var replaced = state(removing: 2)
        var settings = ConsumerSettings(recipient: "q1")
        settings.keep = true
        let draining: [MessageFilter.Period] = [.init(settings.filter, through: 5), .init(nil, through: .max)]
        let changes: [ConsumerChange] = [
            .removed("q1", ended: HybridTimestamp(millisecondsSinceEpoch: 1), .setPeriods(draining)),
            .create("new", settings), .setPeriods("new", [.init(nil, through: 5)]),
        ]
        replaced.apply(ConsumerRecord(changes), at: 6)
        let late = ConsumerLimits.removedQueueLifetime * 2
        var left = sweep(replaced, after: late)
        XCTAssertEqual(["q1", "q2"].map { left.removed.named($0).count }, [1, 0])
        left.apply(.remove("new"), at: 7)
        XCTAssertTrue(sweep(left, after: late).removed.isEmpty)
    }

    func testAFilterIsEncodedAsANamelessConsumer() {
        var (list, prefix) = (MessageFilter(), MessageFilter())
        list.recipients = ["a", "b"]
        prefix.recipientPrefix = "a."
        for recipients in [MessageFilter(), MessageFilter(recipient: "a"), list, prefix] {
            var (bySender, byMatch) = (recipients, recipients)
            bySender.sender = "ann"
            byMatch.match = ["kind": ["x", "y"]]
            for filter in [recipients, bySender, byMatch] {
                var settings = ConsumerSettings.omitted
                settings.filter = filter
                var (direct, expected) = ([UInt8](), [UInt8]())
                direct.append(filter: filter, through: 7)
                expected.append(consumer: Consumer(name: "", created: .zero, settings: settings, after: 7))
                XCTAssertEqual(direct, expected)
                XCTAssertEqual(filter.encodedSize, expected.count)
            }
        }
    }

    func testTheOldestQueuesWithoutHandledJobsMakeSpace() throws {
        try skipUnlessExhaustive()
        var full = state(removing: ConsumerLimits.removedQueuesMax + 2)
        let cleanup = Cleanup(age: .zero, start: 0, created: .zero)
        let former = FormerFilter(
            ended: .zero,
            consumer: "q1",
            filter: MessageFilter(recipient: "q1"),
            through: 5,
            cleanup: cleanup
        )
        full.apply(.addFormerFilter(former), at: 2)
        let left = sweep(full, after: .seconds(60)).removed
        XCTAssertEqual(["q1", "q2", "q3", "q4"].map { left.named($0).count }, [1, 0, 0, 1])
    }
}
