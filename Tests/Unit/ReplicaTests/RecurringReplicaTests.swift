import TandemBroker
import TandemCron
import TandemRaft
import XCTest

@testable import TandemConsumers
@testable import TandemReplica
@testable import TandemRetention

/// Recurring messages, and acks that schedule messages, on a whole replica.
final class RecurringReplicaTests: XCTestCase {
    private func everySecond(to recipient: String, by creator: Creator? = nil) -> ConsumerRequest {
        var draft = Draft(sender: "cron", recipient: recipient, content: "tick", expires: .after(.seconds(600)))
        (draft.group, draft.priority, draft.attributes) = ("g", 7, ["a": "b"])
        let definition = Recurring.Definition(draft, timetable: .every(.seconds(1)), creator: creator)
        return .recurring(RecurringRequest(ExactText(recipient), .set(definition)))
    }

    private func state(of name: ExactText, on queue: ConsumerFixture) -> Recurring.State? {
        queue.replica.core.applier.consumers.recurring[name]?.progress.state
    }

    func testOccurrenceHasAllFieldsOfItsDraft() throws {
        let queue = try ConsumerFixture()
        try queue.request(everySecond(to: "q"))
        try queue.settle(after: .milliseconds(1500))
        let message: Message = try XCTUnwrap(queue.messages(to: "q").first)
        XCTAssertEqual([message.recurring?.name, message.group, message.attributes["a"]], ["q", "g", "b"])
        XCTAssertEqual(message.priority, 7)
        XCTAssertEqual(message.expires, message.recurring?.due.adding(.seconds(600)))
        XCTAssertEqual(try queue.lease().map(\.id), [message.id])
    }

    func testScheduledMessageThatIsMissedForLongerThanItLastsIsNotDelivered() throws {
        let queue = try ConsumerFixture()
        let drafts = [2, 600].map {
            Draft(sender: "a", recipient: "q", content: "\($0)", expires: .after(.seconds($0)))
        }
        guard
            case .scheduled(let scheduled) = try queue.request(.schedule(drafts.map { ($0, .after(.seconds(1))) }))
                .get()
        else { return XCTFail("nothing was scheduled") }
        try queue.stall(for: .seconds(5))
        try queue.settle(after: .seconds(2))
        let lasting = try XCTUnwrap(queue.messages(to: "q").last)
        XCTAssertEqual(lasting.expires, scheduled[1].due.adding(.seconds(600)))
        XCTAssertEqual(try queue.lease().map(\.id), [lasting.id])
    }

    func testQuotaBlocksOnlyItsRecipient() throws {
        let queue = try ConsumerFixture()
        var rule = RetentionRule(name: "q", recipient: "q", isPrefix: false)
        (rule.limits, rule.whenFull) = (RetentionPolicy(maxMessages: 2), .refuse)
        queue.replica.turn(.retain(.setRule(rule)) { _ in })
        try queue.settle()
        for recipient in ["q", "other"] { try queue.request(everySecond(to: recipient)) }
        try queue.settle(after: .milliseconds(4500))
        XCTAssertEqual(try ["q", "other"].map { try queue.messages(to: $0).count }, [2, 4])
        XCTAssertEqual(state(of: "q", on: queue), .recipientFull)
    }

    func testRevocationStopsOnlyEarlierTokens() throws {
        let queue = try ConsumerFixture()
        for (recipient, issuedAt) in [("old", UInt64(100)), ("new", 101)] {
            try queue.request(everySecond(to: recipient, by: .init(issuer: "shop", subject: "eve", issuedAt: issuedAt)))
        }
        queue.replica.turn(.revoke(Revocation(issuer: "shop", subject: "eve", through: 100)) { _ in })
        try queue.settle()
        try queue.settle(after: .milliseconds(1500))
        XCTAssertEqual(try ["old", "new"].map { try queue.messages(to: $0).count }, [0, 1])
        XCTAssertEqual(state(of: "old", on: queue), .revoked)
    }

    // MARK: Scheduling with an ack

    private func ack(_ leases: [Lease], delay: Duration = .seconds(2)) -> ConsumerRequest {
        let draft = Draft(sender: "worker", recipient: "next", content: "step")
        return .consumer("q", .scheduling([(draft, .after(delay))], with: .ack(leases)))
    }

    func testAckSchedulesItsMessagesOnce() throws {
        let queue = try ConsumerFixture()
        try queue.send(2)
        let (leases, key) = (try queue.lease(), IdempotencyKey("step"))
        guard case .scheduled(let drafts) = try queue.request(ack([leases[0]]), key: key).get() else {
            return XCTFail("nothing was scheduled")
        }
        let number: UInt64 = drafts[0].number
        XCTAssertEqual(try queue.request(ack([leases[0]]), key: key), .success(.repeated(ids: number...number)))
        XCTAssertEqual(try queue.request(ack([leases[0]])), .failure(.leaseLost([leases[0]])))
        XCTAssertThrowsError(try queue.request(ack([leases[1]]), key: key).get(), "the key belongs to another ack")
        XCTAssertEqual(queue.consumer?.counts.leased, 1)
        XCTAssertEqual(try queue.messages(to: "next"), [])
        try queue.settle(after: .seconds(3))
        XCTAssertEqual(try queue.messages(to: "next").map(\.scheduled), [number])
    }

    func testAckWhoseScheduleIsRejectedAcknowledgesNothing() throws {
        let queue = try ConsumerFixture()
        try queue.send(1)
        XCTAssertThrowsError(try queue.request(ack(queue.lease(), delay: .seconds(400 * 86_400))).get())
        XCTAssertEqual(queue.consumer?.counts.leased, 1)
    }
}
