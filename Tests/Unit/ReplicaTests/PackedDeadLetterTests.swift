import TandemBroker
import TandemRaft
import TestSelection
import XCTest

@testable import TandemConsumers
@testable import TandemReplica

final class PackedDeadLetterTests: XCTestCase {
    /// Makes 1200 dead letters, of which the first 200 are packed in format 4. Returns their leases.
    private func fill(_ queue: ConsumerFixture, expires: Expiry? = nil) throws -> [Lease] {
        try (1...2).flatMap { _ in
            try queue.send(600, expires: expires)
            let leases = try queue.lease(600)
            try queue.run(.nack(leases, reason: "why", dead: true))
            return leases
        }
    }

    private func deadLetters(of queue: ConsumerFixture) -> [OpenMessage] {
        queue.replica.core.consumers.snapshot.open("q", state: .dead, limit: 9999)
    }

    func testPackingADeadLetterDropsOnlyItsReasonAndLease() throws {
        let queue = try ConsumerFixture { $0.keep = true }
        let leases = try fill(queue)
        let dead = deadLetters(of: queue)
        XCTAssertEqual(dead.map(\.id), leases.map(\.id))
        XCTAssertEqual(Set(dead.map(\.attempt)), [1])
        XCTAssertEqual(dead.map { $0.reason == nil }, dead.indices.map { $0 < 200 })
        XCTAssertEqual(try queue.run(.ack([leases[0]])), .failure(.leaseLost([leases[0]])))

        let state = queue.replica.core.applier.consumers
        XCTAssertEqual(state.retentionHold?.after, leases[0].id - 1)
        XCTAssertEqual(MessageClaims(state).awaiting(leases[0].id, Envelope(sender: "s", recipient: "q")), ["q"])

        try queue.request(.deleteMessage(leases[0].id))
        XCTAssertEqual(try queue.run(.redrive(ids: [leases[1].id], discard: true)), .success(.count(1)))
        XCTAssertEqual(queue.consumer?.counts.dead, 1198)
        XCTAssertEqual(try queue.run(.redrive(ids: nil, discard: true)), .success(.count(1198)))
        XCTAssertEqual(queue.consumer?.counts.total, 0)
    }

    func testRedriveDeliversInOrderWithoutGrowingTheState() throws {
        try skipUnlessExhaustive()
        for isOrdered in [false, true] {
            let queue = try ConsumerFixture()
            let ids = try fill(queue).map(\.id)
            var settings = ConsumerSettings(recipient: "q")
            settings.ordered = isOrdered
            try queue.run(.put(settings))
            let size = queue.replica.core.applier.consumers.encodedSize
            XCTAssertEqual(try queue.run(.redrive(ids: nil)), .success(.count(1200)))
            XCTAssertLessThanOrEqual(queue.replica.core.applier.consumers.encodedSize, size)
            XCTAssertEqual(queue.consumer?.counts, OpenCounts(waiting: 1200))
            XCTAssertEqual(try queue.lease(300).map(\.id), Array(ids.prefix(isOrdered ? 1 : 300)))
        }
    }

    func testRedrivenDeadLetterThatFailsAgainKeepsItsNewReason() throws {
        let queue = try ConsumerFixture()
        let first = try fill(queue)[0].id
        try queue.settle(after: .seconds(1))
        try queue.send(150)
        try queue.run(.redrive(ids: [first]))
        try queue.run(.nack(queue.lease(151), reason: "again", dead: true))
        XCTAssertEqual(deadLetters(of: queue).first?.reason, "again")
        XCTAssertEqual(deadLetters(of: queue).count { $0.reason != nil }, 1000)
    }

    func testPackedDeadLettersExpire() throws {
        try skipUnlessExhaustive()
        let queue = try ConsumerFixture()
        _ = try fill(queue, expires: .after(.milliseconds(5500)))
        try queue.settle(after: .milliseconds(5400))
        XCTAssertEqual(queue.consumer?.counts.dead, 1200)
        try queue.settle(after: .milliseconds(1100))
        XCTAssertEqual(queue.consumer?.counts.dead, 0)
    }

    func testRedrivenMessageIsNotLeasedOneMillisecondAfterItExpires() throws {
        try skipUnlessExhaustive()
        let queue = try ConsumerFixture()
        _ = try fill(queue, expires: .after(.milliseconds(5001)))
        try queue.run(.redrive(ids: nil))
        try queue.settle(after: .milliseconds(5002))
        XCTAssertEqual(queue.consumer?.counts.waiting, 200)
        XCTAssertEqual(try queue.lease(200), [])
    }

    func testCompactionDropsPackedDeadLettersWhoseMessagesItRemoves() throws {
        let queue = try ConsumerFixture()
        let ids = try fill(queue).map(\.id)
        var carry = Carry(ids: ids[10]...ids[249])
        carry.items = [Carry.Item(id: ids[20], payload: [])]
        var state = queue.replica.core.applier.consumers
        state.remove(Removal(carry))
        let remaining = ConsumerSnapshot(state).open("q", limit: 12).map(\.id)
        XCTAssertEqual(remaining, ids[..<10] + [ids[20], ids[250]])
    }

    func testSettingADeadLetterRecipientMovesPackedDeadLetters() throws {
        let queue = try ConsumerFixture()
        let ids = try fill(queue).map(\.id)
        try queue.run(.redrive(ids: Array(ids.suffix(1000)), discard: true))
        var settings = ConsumerSettings(recipient: "q")
        settings.deadTo = "failed"
        try queue.run(.put(settings))
        XCTAssertEqual(try queue.messages(to: "failed").map { $0.dead?.id }, Array(ids.prefix(200)))
        XCTAssertEqual(queue.consumer?.counts.total, 0)
    }
}
