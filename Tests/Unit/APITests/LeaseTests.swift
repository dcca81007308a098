import APITestSupport
import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemHTTPTransport
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemQueueAPI
@testable import TandemSharedAPI

/// What happens to a lease request while it waits, and to leases that don't reach their client.
final class LeaseTests: SecuredTestCase {
    private func lease() throws -> FakeExchange { try post("/consumers/bob/lease?wait=20s", user("bob"), "") }

    func testDisconnectCancelsAWaitingLease() throws {
        try lease().hangUp()
        XCTAssertEqual(replica.read(\.consumers.cancelled), [1])
    }

    func testRevocationEndsAWaitingLease() throws {
        let exchange = try lease()
        revoke("bob")
        router.authorizer?.openReads.recheck()
        eventually { exchange.outcome == "token-revoked" }
        XCTAssertEqual(replica.read(\.consumers.cancelled), [1])
    }

    func testDisconnectCancelsAForwardedWaitingLease() throws {
        replica.update { $0.consumers.outcomes = [.notAccepted(.notPrimary(.b))] }
        sender.hang()
        let exchange = try lease()
        XCTAssertTrue(exchange.request.waitsForMessages)
        XCTAssertTrue(router.mayLast(exchange.request.target, accept: ""))
        XCTAssertGreaterThan(try XCTUnwrap(sender.sent.first).timeout, .seconds(20))
        exchange.hangUp()
        XCTAssertEqual(sender.cancelled, 1)
    }

    private static let large = String(repeating: "x", count: 100_000)

    private var released: [Lease] {
        replica.read(\.consumers.requests).flatMap { request -> [Lease] in
            guard case .consumer("bob", .release(let leases, _, _), _) = request else { return [] }
            return leases
        }
    }

    /// Stores a job, and returns the outcome of leasing it for a minute.
    private func job(_ content: String) -> ConsumerOutcome {
        replica.store(content)
        return .leased(
            replica.read { $0.messages[0] },
            until: Timestamp(millisecondsSinceEpoch: (Self.now + 60) * 1000)
        )
    }

    private func grantNextLease(of content: String) {
        let outcome = job(content)
        replica.update { $0.consumers.outcomes = [outcome] }
    }

    func testASmallLeaseSucceedsWhileMemoryIsExhausted() throws {
        let memory = configuration.server.memory
        let held = memory.charge(memory.limit, to: .responses)
        defer { withExtendedLifetime(held) {} }
        grantNextLease(of: "x")
        XCTAssertEqual(try lease().outcome, "200")
        XCTAssertEqual(released, [])
    }

    func testALargeLeaseWaitsForMemory() throws {
        configuration.server.memoryWait = .seconds(60)
        let memory = configuration.server.memory
        let held = memory.charge(memory.limit, to: .responses)
        grantNextLease(of: Self.large)
        let exchange = try lease()
        XCTAssertEqual(exchange.outcome, "waiting")
        held.correct(to: 0)
        eventually { exchange.outcome == "200" }
        XCTAssertEqual(exchange.text.utf8.count { $0 == UInt8(ascii: "x") }, Self.large.count)
        XCTAssertEqual(released, [])
    }

    func testLeaseIsReleasedIfNoMemoryBecomesAvailable() throws {
        configuration.server.memoryWait = .milliseconds(1)
        let memory = configuration.server.memory
        let held = memory.charge(memory.limit, to: .responses)
        defer { withExtendedLifetime(held) {} }
        grantNextLease(of: Self.large)
        let exchange = try lease()
        eventually { exchange.outcome == "overloaded" && released.map(\.id) == [1] }
    }

    func testALeaseThatCommitsAfterTheTimeoutIsReleased() throws {
        let exchange = try lease()
        exchange.expire()
        XCTAssertEqual(exchange.response?.status, .gatewayTimeout)
        replica.read(\.consumers.unanswered)[0](job("late"))
        XCTAssertEqual(released.map(\.id), [1])
    }

    func testALeaseThatCommitsAfterARevocationIsReleased() throws {
        let exchange = try lease()
        revoke("bob")
        replica.read(\.consumers.unanswered)[0](job("late"))
        XCTAssertEqual(exchange.outcome, "token-revoked")
        XCTAssertEqual(released.map(\.id), [1])
    }

    private func ackAndLease(_ outcomes: [ConsumerOutcome]) throws -> FakeExchange {
        replica.update { $0.consumers.outcomes = outcomes }
        return try post("/consumers/bob/ack", user("bob"), #"{"leases":["1-1"],"next":{"max":1}}"#)
    }

    func testStoredAckSucceedsEvenIfItsNextLeaseFails() throws {
        for failure in [ConsumerOutcome.notAccepted(.overloaded), .notAccepted(.notPrimary(.b)), .failure(.stateFull)] {
            let exchange = try ackAndLease([.success(.done, copies: 2), failure])
            XCTAssertEqual(exchange.outcome + exchange.text, #"200{"deliveries":[]}"#)
        }
    }

    func testNextLeaseIsReleasedIfItsAckFails() throws {
        XCTAssertEqual(try ackAndLease([.notAccepted(.overloaded), job("next")]).outcome, "overloaded")
        XCTAssertEqual(released.map(\.id), [1])
    }

    func testLargeNextLeaseIsReleasedInsteadOfWaitingForMemory() throws {
        let memory = configuration.server.memory
        let held = memory.charge(memory.limit, to: .responses)
        defer { withExtendedLifetime(held) {} }
        let exchange = try ackAndLease([.success(.done, copies: 2), job(Self.large)])
        XCTAssertEqual(exchange.outcome + exchange.text, #"200{"deliveries":[]}"#)
        XCTAssertEqual(released.map(\.id), [1])
    }

    func testNextLeaseIsReleasedOnlyIfTheResponseDoesNotReachTheClient() throws {
        let done = ConsumerOutcome.success(.done, copies: 2)
        XCTAssertTrue(try ackAndLease([done, job("next")]).text.contains(#""content":"next""#))
        XCTAssertEqual(released, [])
        try ackAndLease([done]).expire()
        var completion: (@Sendable (ConsumerOutcome) -> Void)?
        replica.update { completion = $0.consumers.unanswered.popLast() }
        completion.take()?(job("late"))
        XCTAssertEqual(released.map(\.id), [1])
    }

    func testAForwardingNodeAsksForTheLeasesOfEveryRequestThatCanGrantSome() throws {
        let ack = #""leases":["7-a1"],"next":{}"#
        let message = #""sender":"bob","recipient":"bob","content":"x""#
        let requests = [
            ("lease", "{}"), ("ack", "{\(ack)}"), ("ack", #"{\#(ack),"send":[{\#(message)}]}"#),
            ("ack", #"{\#(ack),"send":[{\#(message),"deliver":"1h"}]}"#),
        ]
        replica.follow(.b)
        for (action, body) in requests {
            replica.update { $0.consumers.outcomes = [.notAccepted(.notPrimary(.b))] }
            primaryResponds(.noContent)
            XCTAssertEqual(try post("/consumers/bob/\(action)", user("bob"), body).outcome, "204", body)
        }
        XCTAssertEqual(sender.sent.map { $0.headers[.leases] }, ["1", "1", "1", "1"])
    }

    func testAForwardingNodeReleasesOnlyTheLeasesThatItsClientDidNotGet() throws {
        let leases = try ["7-a1", "9-a1", "12-b2"].map { try XCTUnwrap(Lease($0)) }
        let headers: HTTPFields = [.leases: LeaseReturn.header(for: leases, of: "b/. b", until: .latest)]
        let granted = HTTPClientResponse(status: .ok, headers: headers, body: [])
        sender.answer(.success(granted), .success(granted))
        primaryResponds(.noContent)
        replica.update { $0.consumers.outcomes = [.notAccepted(.notPrimary(.b))] }
        let delivered = try lease()
        XCTAssertEqual(delivered.outcome, "200")
        XCTAssertNil(delivered.response?.header(.leases))
        XCTAssertEqual(sender.sent.count, 1)

        // Forwarding may also ask for the primary.
        replica.update { $0.primaries = [.b, .b] }
        try lease().expire()
        replica.read(\.consumers.unanswered)[0](.notAccepted(.notPrimary(.b)))
        XCTAssertEqual(replica.read(\.consumers.confirmed), leases, "only the first response was delivered")
        let release = try XCTUnwrap(sender.sent.last)
        XCTAssertEqual(release.url, Primary.b.url + "/consumers/b%2F%2E%20b/release")
        XCTAssertEqual(release.headers[.authorization], sender.sent[1].headers[.authorization])
        XCTAssertTrue(String(decoding: release.body, as: UTF8.self).contains(#"["7-a1","9-a1","12-b2"]"#))
    }
}
