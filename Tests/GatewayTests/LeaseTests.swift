import Consumers
import GatewayTestSupport
import HTTPClient
import HTTPServer
import HTTPTypes
import Messaging
import Replica
import XCTest

@testable import Gateway

/// What happens to a lease request while it waits.
final class LeaseTests: SecuredTestCase {
    private func lease() throws -> FakeExchange { try post("/consumers/bob/lease?wait=20s", user("bob"), "") }

    func testAHangUpCancelsTheWait() throws {
        try lease().hangUp()
        XCTAssertEqual(replica.read(\.consumers.cancelled), [1])
    }

    func testARevocationEndsTheWait() throws {
        let exchange = try lease()
        revoke("bob")
        router.authorizer?.openReads.recheck()
        eventually { exchange.outcome == "token-revoked" }
        XCTAssertEqual(replica.read(\.consumers.cancelled), [1])
    }

    func testAHangUpCancelsTheForwardedWait() throws {
        replica.update { $0.consumers.outcomes = [.notAccepted(.notPrimary(.b))] }
        sender.hang()
        let exchange = try lease()
        XCTAssertTrue(exchange.request.waitsForMessages)
        XCTAssertTrue(router.mayLast(exchange.request.target, accept: ""))
        XCTAssertGreaterThan(try XCTUnwrap(sender.sent.first).timeout, .seconds(20))
        exchange.hangUp()
        XCTAssertEqual(sender.cancelled, 1)
    }

    func testAnOlderPrimaryIsReportedAsSuch() throws {
        replica.update { $0.consumers.outcomes = [.notAccepted(.notPrimary(.b))] }
        primaryResponds(.notFound, #"{"type":"/problems/no-such-path"}"#)
        XCTAssertEqual(try lease().outcome, "not-supported-yet")
    }

    func testLeasesAndLargeDeliveriesWaitForMemory() throws {
        configuration.server.memoryWait = .seconds(60)
        let (memory, content) = (configuration.server.memory, String(repeating: "x", count: 100_000))
        replica.store(content)
        replica.update { $0.consumers.outcomes = [.leased($0.messages[0])] }
        let held = memory.charge(memory.limit, to: .responses)
        let exchange = try lease()
        XCTAssertEqual(replica.read(\.consumers.requests.count), 0, "a lease now would waste an attempt")
        held.correct(to: memory.limit / 2 - 1000)
        eventually { memory.waiterCount == 1 }
        XCTAssertEqual(replica.read(\.consumers.requests.count), 1)
        XCTAssertEqual(exchange.outcome, "waiting")
        held.correct(to: 0)
        eventually { exchange.outcome == "200" }
        XCTAssertEqual(exchange.text.utf8.count { $0 == UInt8(ascii: "x") }, content.count)
    }
}
