import APITestSupport
import HTTPTypes
import TandemBroker
import TandemHTTPTransport
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemSecurity
import XCTest

@testable import TandemConsumers
@testable import TandemHTTPServer
@testable import TandemSharedAPI

/// Calls that settle leases are never refused. What they cost delays the next lease.
final class LeaseDebtTests: SecuredTestCase {
    private static let leases = #""leases":["1-1"]"#

    override func setUpWithError() throws {
        try super.setUpWithError()
        var settings = ConsumerSettings(recipient: "bob")
        settings.deadTo = "dead"
        replica.update { $0.consumers.apply(.create("bob", settings)) }
    }

    /// `waiting` means that the request has reached the replica.
    private func call(_ action: String, _ members: String = LeaseDebtTests.leases, as subject: String = "bob") throws
        -> String
    {
        limit(of: try post("/consumers/bob/\(action)", user("bob") { $0.subject = subject }, "{\(members)}"))
    }

    private func sending(bytes: Int, _ members: String = "") -> String {
        #""send":[{"sender":"bob","recipient":"x","content":"\#(String(repeating: "x", count: bytes))"\#(members)}]"#
    }

    func testSettlingIsNeverRefusedForTheRateAndLeavesABoundedDebt() throws {
        configuration.subjectLimits.rate = 1
        for _ in 1...50 {
            let outcomes = try ["ack", "nack", "release", "extend"].map { try call($0) }
            XCTAssertEqual(Set(outcomes), ["waiting"])
        }
        let lease = try post("/consumers/bob/lease", user("bob"), "{}")
        XCTAssertEqual(limit(of: lease), "rate")
        XCTAssertLessThanOrEqual(lease.response?.headers[.retryAfter].flatMap { Int($0) } ?? .max, 2)
    }

    func testMessagesOfAnAckOverdrawTheAllowanceAndDelayTheNextLease() throws {
        configuration.subjectLimits.quotasPerSubject[.stored] = 10_000
        XCTAssertEqual(try call("ack", Self.leases + "," + sending(bytes: 6000)), "waiting")
        XCTAssertEqual(try call("lease", ""), "waiting")
        XCTAssertEqual(try call("ack", Self.leases + "," + sending(bytes: 6000)), "waiting")
        XCTAssertEqual(try call("lease", ""), "stored")
        XCTAssertEqual(try call("ack", #""through":2,"from":1,"# + sending(bytes: 1)), "stored")
        XCTAssertEqual(try call("lease", "", as: "alice"), "waiting")
    }

    func testSchedulesOfAnAckDelayTheLeasesOfAllSubjectsOfAnOverdrawnIssuer() throws {
        configuration.subjectLimits.quotasPerIssuer[.schedules] = 3
        let ack = Self.leases + "," + sending(bytes: 1, #","deliver":"48h""#)
        XCTAssertEqual(try (1...2).map { _ in try call("ack", ack) }, ["waiting", "waiting"])
        XCTAssertEqual(try call("lease", "", as: "invented"), "issuer-schedules")
    }

    func testAckOfASubjectInDebtSucceedsWithoutItsNextLease() throws {
        configuration.subjectLimits.rate = 1
        XCTAssertEqual(try call("ack", Self.leases + "," + sending(bytes: 1_000_000)), "waiting")
        let body = #"{\#(Self.leases),"next":{}}"#
        replica.update { $0.consumers.requests = [] }
        replica.update { $0.consumers.outcomes = [.success(.done, copies: 2)] }
        XCTAssertEqual(try post("/consumers/bob/ack", user("bob"), body).text, #"{"deliveries":[]}"#)
        XCTAssertEqual(replica.read(\.consumers.requests.count), 1)

        replica.follow(.b)
        replica.update { $0.consumers.outcomes = [.notAccepted(.notPrimary(.b))] }
        primaryResponds(.noContent, "")
        XCTAssertEqual(try post("/consumers/bob/ack", user("bob"), body).text, #"{"deliveries":[]}"#)
        XCTAssertFalse(String(decoding: try XCTUnwrap(sender.sent.first).body, as: UTF8.self).contains("next"))
    }

    func testCopiesToDeadToAreChargedToTheSubjectThatLeasedThem() throws {
        XCTAssertEqual(try call("lease", "", as: "eve"), "waiting")
        replica.update { $0.status.metrics.copiedBytes.add(1 << 20, of: "bob") }
        XCTAssertEqual(try call("lease", "", as: "eve"), "waiting")
        replica.update { $0.status.metrics.copiedBytes.add(200 << 20, of: "bob") }
        XCTAssertEqual(try call("lease", "", as: "alice"), "waiting")
        XCTAssertEqual(try call("lease", "", as: "eve"), "rate")
        XCTAssertEqual(try call("nack", as: "eve"), "waiting")

        // Another node has no debt to check, so the primary must.
        transport = .peer
        var forwarded = try user("bob") { $0.subject = "eve" }
        forwarded[.forwardedBy] = "b"
        XCTAssertEqual(limit(of: try post("/consumers/bob/lease", forwarded, "{}")), "rate")
        replica.update { $0.consumers.outcomes = [.success(.done, copies: 2)] }
        let ack = try post("/consumers/bob/ack", forwarded, #"{\#(Self.leases),"next":{}}"#)
        XCTAssertEqual(ack.text, #"{"deliveries":[]}"#)
    }

    func testDeliveriesOfAnAckHoldOnlyTheMemoryShareOfTheirSubject() throws {
        configuration.server.memory = MemoryBudget(limit: 800_000)
        replica.store(String(repeating: "x", count: 60_000))
        let acks: [FakeExchange] = try ["eve", "eve", "alice"].map { (subject: String) in
            replica.update { $0.consumers.outcomes = [.success(.done, copies: 2), .leased($0.messages[0])] }
            return try post("/consumers/bob/ack", user("bob") { $0.subject = subject }, #"{\#(Self.leases),"next":{}}"#)
        }
        XCTAssertEqual(acks.map { $0.text.contains("xxx") }, [true, false, true])
    }
}
