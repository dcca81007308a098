import TandemBroker
import TandemCollections
import XCTest

@testable import TandemConsumers

final class CutoverTests: XCTestCase {
    private let dispatcher = ConsumerDispatcher(testing: ConsumerState(), lastInheritedStamp: .zero)

    private func queue(_ recipient: ExactText) -> ConsumerSettings {
        var settings = ConsumerSettings(recipient: recipient)
        settings.keep = true
        settings.removeHandled = .zero
        return settings
    }

    @discardableResult
    private func commit(_ steps: SetupTransaction.Step..., after index: UInt64, isCurrent: Bool = true) -> Bool {
        var transaction = SetupTransaction(steps)
        transaction.isCurrent = { _ in isCurrent }
        dispatcher.begin(log: LogExtent(), lastIndex: index)
        let isAccepted = dispatcher.decide(.setup(transaction), for: index)
        XCTAssertEqual(dispatcher.takeBatch()?.payloads.count, isAccepted ? 1 : 0)
        return isAccepted
    }

    func testAChangeOfTheFilterAnswersTheWaitingLeasesWithNoJobs() throws {
        commit(.request(.consumer("a", .put(queue("x")))), after: 0)
        var paused = queue("z")
        paused.paused = true
        let cases: [(step: SetupTransaction.Step, endsWait: Bool)] = [
            (.cutOver("a", queue("y")), true), (.refilter("a", queue("z"), unread: Departures()), true),
            (.request(.consumer("a", .put(paused))), false),
        ]
        for (step, endsWait) in cases {
            XCTAssertTrue(dispatcher.decide(.consumer("a", .lease(max: 1, duration: nil, wait: .seconds(20))), for: 7))
            _ = dispatcher.takeBatch()
            XCTAssertTrue(dispatcher.decide(.setup(SetupTransaction([step])), for: 8))
            let replies = try XCTUnwrap(dispatcher.takeBatch()).replies
            var emptyLeases: [UInt64] = []
            for case (let call, .success(.leased([]))) in replies { emptyLeases.append(call) }
            XCTAssertEqual(emptyLeases, endsWait ? [7] : [])
            XCTAssertEqual(dispatcher.waiterCount(of: "a"), endsWait ? 0 : 1)
        }
    }

    func testTwoAcksThatHaveCountedTheSameExpiredJobsAddThemOnce() {
        commit(.request(.consumer("a", .put(queue("x")))), after: 0)
        for (through, expired) in [(UInt64(5), UInt64(2)), (8, 3)] {
            let ack = ConsumerOperation.ackThrough(through, lost: Departures(expired: expired))
            commit(.request(.consumer("a", ack)), after: 10 + through)
        }
        XCTAssertEqual(dispatcher.state.departures["a"]?.expired, 3)
    }

    func testASplitWritesThePeriodsOfARemovedQueueOnceAndAddsNoneForEachPart() throws {
        let names = (1...8).map { ExactText("shop.\($0)") }
        var all = queue("")
        all.recipient = nil
        all.filter.recipientPrefix = "shop."
        var index: UInt64 = 0
        for (name, settings) in names.map({ ($0, queue($0)) }) + [(ExactText("all"), all)] {
            index += 1
            commit(.request(.consumer(name, .put(settings))), .request(.consumer(name, .remove)), after: index)
        }
        var applied = dispatcher.state
        let before = try XCTUnwrap(applied.removed.named("all").first)
        let steps: [SetupTransaction.Step] = names.map { .request(.consumer($0, .put(queue($0)))) }
        XCTAssertTrue(dispatcher.decide(.setup(SetupTransaction(steps)), for: 0))
        let payload = try XCTUnwrap(dispatcher.takeBatch()?.payloads.first)
        let record = try ConsumerRecord(body: RecordPayload.body(of: payload))
        var writes = 0
        for case .removed(_, before.ended, .setPeriods) in record.changes { writes += 1 }
        XCTAssertEqual(writes, 1)
        applied.apply(record, at: index + 2)
        XCTAssertEqual(applied, dispatcher.state)
        let after = try XCTUnwrap(applied.removed.named("all").first)
        XCTAssertLessThanOrEqual(after.consumer.periods.ended.count, before.consumer.periods.ended.count + 2)
    }

    func testEachMessageHasOneQueueThroughARenameAndItsRollback() throws {
        commit(.request(.consumer("a", .put(queue("x")))), after: 0)
        commit(.drain("a"), .cutOver("b", queue("x")), after: 10)
        commit(.drain("b"), .cutOver("a", queue("x")), after: 20)
        commit(.drain("a"), after: 30)
        let restored = try ConsumerState(decoding: dispatcher.state.encoded[...])
        XCTAssertEqual(restored, dispatcher.state)
        XCTAssertLessThanOrEqual(restored.encoded.count, restored.encodedSize)
        let (claims, job) = (MessageClaims(restored), Envelope(sender: "s", recipient: "x"))
        XCTAssertEqual([10, 11, 20, 21, 31].map { claims.awaiting($0, job) }, [["a"], ["b"], ["b"], ["a"], []])
        XCTAssertEqual([30, 31].map { claims.removalAge(of: $0, job, stamp: .zero) }, [.zero, nil])
    }

    func testADrainingQueueResumesAtThePositionOfItsRemovedSuccessor() {
        commit(.request(.consumer("a", .put(queue("x")))), after: 0)
        commit(.drain("a"), .cutOver("b", queue("x")), after: 10)
        commit(.request(.consumer("b", .ackThrough(15))), .request(.consumer("b", .remove)), after: 20)
        let (claims, job) = (MessageClaims(dispatcher.state), Envelope(sender: "s", recipient: "x"))
        XCTAssertEqual([10, 11, 15, 16, 30].map { claims.awaiting($0, job) }, [["a"], [], [], ["a"], ["a"]])
        XCTAssertEqual(claims.removalAge(of: 16, job, stamp: .zero), .zero)
    }

    func testARemovedQueueIsRestoredByItsFilterAfterItsNameWasReused() {
        var both = queue("")
        both.recipient = nil
        both.filter.recipientPrefix = "shop."
        commit(.request(.consumer("y", .put(both))), after: 0)
        commit(.request(.consumer("y", .ackThrough(5))), after: 8)
        commit(.drain("y"), .cutOver("z", both), after: 10)
        commit(.request(.consumer("y", .remove)), after: 12)
        commit(.request(.consumer("y", .put(queue("shop.b")))), after: 14)
        commit(.request(.consumer("y", .remove)), after: 16)
        commit(.request(.consumer("y", .put(both))), after: 18)
        let claims = MessageClaims(dispatcher.state)
        for recipient in ["shop.a", "shop.b"] {
            let job = Envelope(sender: "s", recipient: recipient)
            XCTAssertEqual([5, 6, 11, 20].map { claims.awaiting($0, job) }, [[], ["y"], ["z"], ["z"]], recipient)
        }
    }

    func testASeekLeavesTheJobsOfARemovedQueueToItsOwnPredecessor() {
        commit(.request(.consumer("a", .put(queue("x")))), after: 0)
        commit(.drain("a"), .cutOver("b", queue("x")), after: 10)
        commit(.drain("b"), .cutOver("c", queue("x")), after: 20)
        commit(.request(.consumer("b", .ackThrough(20))), .request(.consumer("b", .seek(.after(0)))), after: 25)
        commit(.request(.consumer("c", .remove)), after: 30)
        let (claims, job) = (MessageClaims(dispatcher.state), Envelope(sender: "s", recipient: "x"))
        XCTAssertEqual([15, 21, 31].map { claims.awaiting($0, job) }, [["b"], ["b"], ["b"]])
    }

    func testThePreCheckAllowsForWhatTheNewFilterOfADrainingQueueRejects() {
        var selective = queue("y")
        selective.sender = "ann"
        commit(.request(.consumer("a", .put(queue("x")))), after: 0)
        commit(.drain("a"), after: 10)
        commit(.refilter("a", selective, unread: Departures()), after: 20)
        let claims = MessageClaims(dispatcher.state)
        XCTAssertTrue(claims.isRejected(21, Envelope(sender: "s", recipient: "y"), stamp: .zero))
        XCTAssertTrue(claims.recipients.mayReject(MessageFilter(recipient: "y")))
    }

    func testHiddenReplaysSurviveASnapshotUntilTheQueuePassesThem() throws {
        commit(.request(.consumer("a", .put(queue("x")))), after: 0)
        commit(.request(.consumer("a", .seek(.after(0), hidden: (0, [3, 5])))), after: 10)
        var restored = try ConsumerState(decoding: dispatcher.state.encoded[...])
        XCTAssertLessThanOrEqual(restored.encoded.count, restored.encodedSize)
        for (position, left): (UInt64, [UInt64]) in [(4, [3, 5]), (5, [])] {
            restored.apply(.advance("a", to: position, gap: false), at: 12)
            restored.remove(Removal(Carry(ids: 1...1)))
            XCTAssertEqual((1...6).filter { restored.hiddenReplays.contains($0, of: "a") }, left)
        }
    }

    func testAnInvalidOrOutdatedTransactionChangesNothing() {
        XCTAssertFalse(commit(.cutOver("a", queue("x")), .drain("missing"), after: 1))
        XCTAssertFalse(commit(.cutOver("a", queue("x")), after: 1, isCurrent: false))
        XCTAssertTrue(dispatcher.state.isEmpty)
    }

    func testAPeriodIsForgottenOnlyOnceItsJobsAreHandled() {
        for index in 1...UInt64(ConsumerLimits.periodsMax) {
            XCTAssertTrue(commit(.cutOver("a", queue(ExactText("x\(index)"))), after: index))
        }
        XCTAssertFalse(commit(.cutOver("a", queue("y")), after: 200))
        commit(.request(.consumer("a", .ackThrough(1))), after: 200)
        XCTAssertTrue(commit(.cutOver("a", queue("y")), after: 201))
        XCTAssertEqual(dispatcher.state["a"]?.periods.ended.count, ConsumerLimits.periodsMax)
    }
}
