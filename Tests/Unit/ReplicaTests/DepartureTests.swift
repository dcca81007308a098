import TandemBroker
import TandemConsumers
import TandemRaft
import TestSelection
import XCTest

@testable import TandemReplica
@testable import TandemRetention

/// The totals of messages that leave a consumer without an ack, and changes of its filter.
final class DepartureTests: XCTestCase {
    func testSeekCountsAJobOnceThatIsLeasedAfterTheCountOfUnreadJobs() throws {
        let queue = try ConsumerFixture { $0.keep = true }
        try queue.send(3)
        XCTAssertEqual(try queue.lease(1).count, 1)
        let basis = queue.replica.core.consumers.snapshot
        try queue.send(1)
        XCTAssertEqual(try queue.lease().count, 3)
        try queue.run(.seek(.latest, unread: Departures(skipped: 2), countedIn: basis))
        XCTAssertEqual(totals(queue).skipped, 4)
    }

    private func totals(_ fixture: ConsumerFixture) -> Departures {
        var totals = fixture.replica.core.consumers.snapshot.departures(of: "q")
        (totals.lastDropped, totals.lastDeadExpired) = (nil, nil)
        return totals
    }

    private func change(to filter: MessageFilter, skipped: UInt64 = 0) -> ConsumerOperation {
        .change(unread: Departures(skipped: skipped)) { current in
            var settings = current ?? ConsumerSettings()
            settings.filter = filter
            return .success(settings)
        }
    }

    func testExpiredMessagesAreCountedOnceWhetherTheyArePassedOrCompacted() throws {
        try skipUnlessExhaustive()
        for (group, keep) in [(nil, true), ("g", true), (nil, false), ("g", false)] as [(String?, Bool)] {
            let fixture = try ConsumerFixture { $0.keep = keep }
            var draft = Draft(sender: "s", recipient: "q", content: "job", expires: .after(.seconds(3)))
            draft.group = group
            try fixture.send(Array(repeating: draft, count: 32))
            try fixture.run(.nack(fixture.lease(1), dead: true))
            try fixture.run(.nack(fixture.lease(1), delay: .seconds(60)))
            let live = try fixture.send(1)
            try fixture.settle(after: .seconds(4))
            XCTAssertEqual(totals(fixture), Departures(expired: 2, expiredDead: 1))
            XCTAssertNotNil(fixture.replica.core.consumers.snapshot.departures(of: "q").lastDeadExpired)
            let leases = try fixture.lease()
            XCTAssertEqual(leases.map(\.id), live)
            try fixture.run(.ack(leases))
            XCTAssertEqual(try fixture.lease(), [])
            XCTAssertEqual(totals(fixture).expired, 32)

            try fixture.send(Array(repeating: draft, count: 200))
            try fixture.settle(after: fixture.replica.core.settings.tuning.retention.expiredGracePeriod + .seconds(80))
            XCTAssertEqual(totals(fixture), Departures(expired: 232, expiredDead: 1))
        }
    }

    func testDeletionsDiscardsAndSeeksAreCountedAndSurviveEncoding() throws {
        for keep in [true, false] { try assertExitsAreCounted(by: ConsumerFixture { $0.keep = keep }) }
    }

    private func assertExitsAreCounted(by fixture: ConsumerFixture) throws {
        let ids = try fixture.send(8)
        let leases = try fixture.lease(4)
        try fixture.run(.ack([leases[0]]))
        // Handled, leased, unread, and the same again.
        for id in [ids[0], ids[1], ids[7], ids[7]] {
            try fixture.request(.deleteMessage(id, Envelope(sender: "s", recipient: "q")))
        }
        try fixture.run(.nack([leases[2]], dead: true))
        try fixture.run(.redrive(ids: nil, discard: true))
        try fixture.run(.seek(.latest, unread: Departures(skipped: 3)))
        XCTAssertEqual(totals(fixture), Departures(deleted: 2, discarded: 1, skipped: 4))

        let state = fixture.replica.core.applier.consumers
        XCTAssertEqual(try ConsumerState(decoding: state.encoded[...]), state)
        XCTAssertLessThanOrEqual(state.encoded.count, state.encodedSize)
        try fixture.run(.remove)
        XCTAssertEqual(fixture.replica.core.consumers.snapshot.withDepartures, [])
    }

    func testADeletionThatCompactionOvertakesCountsNothing() throws {
        let fixture = try ConsumerFixture { $0.keep = true }
        let draft = Draft(sender: "s", recipient: "q", content: "job", expires: .after(.seconds(3)))
        // The block of the two lasting messages spans the id between them.
        let lasting = Draft(sender: "s", recipient: "q", content: "job")
        let ids = try fixture.send([lasting, draft, lasting] + Array(repeating: draft, count: 199))
        try fixture.settle(after: fixture.replica.core.settings.tuning.retention.expiredGracePeriod + .seconds(80))
        let deletion = ConsumerRequest.deleteMessage(ids[1], draft.envelope, readAt: ids[2])
        XCTAssertEqual(try fixture.request(deletion), .failure(.outdatedRead))
        XCTAssertEqual(totals(fixture), Departures(expired: 200))
    }

    func testACarryDoesNotCountAJobThatWasHandledDuringItsScan() throws {
        let fixture = try ConsumerFixture { $0.keep = true }
        let envelope = Envelope(sender: "s", recipient: "q")
        let casualties = try fixture.send(3).map { id in
            Casualty(id: id, envelope: envelope, consumer: "q", hasExpired: false)
        }
        try fixture.run(.ack(fixture.lease(1)))
        XCTAssertEqual(fixture.replica.core.applier.consumers.totals(of: casualties, at: .latest)?.dropped, ["q": 2])
    }

    func testCancelledSchedulesAreCountedOnce() throws {
        let fixture = try ConsumerFixture { $0.keep = true }
        let drafts = ["q", "q", "other", "q"].map { Draft(sender: "s", recipient: $0, content: "job") }
        let result = try fixture.request(.schedule(drafts.map { (draft: $0, deliver: Expiry.after(.seconds(60))) }))
        guard case .success(.scheduled(let pending)) = result else { return XCTFail("\(result)") }
        try fixture.request(.cancelScheduled(pending[0].number, drafts[0].envelope))
        let envelopes = Dictionary(uniqueKeysWithValues: pending.prefix(3).map { ($0.number, $0.draft.envelope) })
        XCTAssertEqual(try fixture.request(.cancelSchedules(envelopes)), .success(.count(2)))
        try fixture.run(.purge(cancelling: pending.map(\.number)))
        XCTAssertEqual(totals(fixture), Departures(deleted: 3))
    }

    func testFilterChangesInPlace() throws {
        let fixture = try ConsumerFixture { $0.keep = true }
        let ids = try fixture.send(4)
        let leases = try fixture.lease(2)
        try fixture.run(.ack([leases[0]]))
        var both = MessageFilter()
        both.recipients = ["q", "r"]
        _ = try fixture.run(change(to: both)).get()
        XCTAssertEqual(try fixture.lease().map(\.id), Array(ids[2...]))

        let waiting = fixture.start(.lease(max: 5, wait: .seconds(20)))
        try fixture.run(change(to: MessageFilter(recipient: "s"), skipped: 7))
        try fixture.send(1)
        let later = try fixture.send(1, to: "s")
        XCTAssertEqual(waiting.leased?.map(\.lease.id), [], "it was authorized for the former filter")
        XCTAssertEqual(try fixture.lease().map(\.id), later)
        try fixture.run(.release([leases[1]]))
        XCTAssertEqual(try fixture.lease().map(\.id), [ids[1]])
        XCTAssertEqual(totals(fixture).skipped, 7)

        let state = fixture.replica.core.applier.consumers
        let decoded = try ConsumerState(decoding: state.encoded[...])
        XCTAssertEqual(MessageClaims(decoded).awaiting(ids[1], Envelope(sender: "s", recipient: "q")), ["q"])
    }

    func testRemoveHandledNeedsKeepAndRecipients() throws {
        for (recipient, keep) in [(ExactText("q"), false), (nil, true)] {
            var settings = ConsumerSettings(recipient: recipient)
            (settings.keep, settings.removeHandled) = (keep, .zero)
            XCTAssertThrowsError(try settings.validate())
        }
    }
}
