import TandemClient
import TandemTesting
import XCTest

final class SchedulingAccessTests: SecuredClusterTestCase {
    func testOnlyTheSenderCanSeeOrChangePendingMessagesUntilItIsRevoked() async throws {
        let cluster = try await start(nodes: 1)
        let api = cluster.api(of: "a")
        let alice = ["Authorization": "Bearer \(try cluster.userToken("alice"))"]
        let bob = ["Authorization": "Bearer \(try cluster.userToken("bob"))"]
        let sendOnly = ["Authorization": "Bearer \(try await cluster.token(for: "ingest", scopes: ["send"]))"]
        let draft: String = #""sender":"alice","recipient":"bob","content":"\#(Self.confidential)""#
        let hourly: String = #"{"every":"1h","message":{\#(draft)}}"#
        try await api.expect(201, "PUT /recurring/r", hourly, headers: alice)
        let id = try await api.expect(202, "POST /messages", #"{\#(draft),"deliver":"1h"}"#, headers: alice).scheduled

        for stranger in [bob, sendOnly] {
            for path in ["/recurring/r", "/scheduled/\(id)"] {
                try await api.expect(404, "GET \(path)", headers: stranger)
            }
            for query in ["recipient=bob", "sender=alice"] {
                try await api.expect(403, "GET /scheduled?\(query)", headers: stranger)
            }
            try await api.expect(404, "PATCH /recurring/r", #"{"paused":true}"#, headers: stranger)
            try await api.expect(404, "POST /recurring/r/run", "{}", headers: stranger)
            let listed = try await api.expect(200, "GET /recurring", headers: stranger)
            XCTAssertEqual(listed.recurring.items.count, 0)
        }
        try await api.expect(404, "DELETE /recurring/r", headers: bob)
        try await api.expect(403, "PUT /recurring/new", hourly, headers: bob)
        try await api.expect(403, "PUT /recurring/r", hourly.replacing(#":"alice""#, with: #":"bob""#), headers: bob)
        for query in ["recipient=bob", "sender=alice"] {
            try await api.expect(403, "DELETE /scheduled?\(query)", headers: bob)
        }

        for path in ["/recurring/r", "/scheduled/\(id)", "/scheduled?sender=alice"] {
            try await api.expect(200, "GET \(path)", headers: alice)
        }
        try await api.expect(201, "POST /recurring/r/run", "{}", headers: alice)
        let cancelled = try await api.expect(200, "DELETE /scheduled?sender=alice", headers: alice)
        XCTAssertEqual("\(cancelled.count)", "1")

        let admin = ["Authorization": "Bearer \(try await cluster.token(for: "ops", scopes: ["admin"]))"]
        // The operator pauses and resumes it with PATCH, and then with PUT. It still belongs to Alice.
        for paused in [true, false] { try await cluster.client().setRecurring("r", paused: paused) }
        for paused in [true, true, false] {
            var recurring = try await cluster.client().recurring("r")
            recurring.paused = paused
            let body = String(decoding: try JSONEncoder().encode(recurring), as: UTF8.self)
            try await api.expect(200, "PUT /recurring/r", body, headers: admin)
        }
        try await cluster.client().setRecurring("r", paused: true)
        try await cluster.client().revoke(subject: "alice", issuer: "shop")
        try await cluster.client().setRecurring("r", paused: false)
        let stopped: RecurringMessage = try await cluster.client().recurring("r")
        XCTAssertEqual(stopped.state, "revoked")
        XCTAssertEqual(stopped.next, [])
        try await api.expect(422, "POST /recurring/r/run", "{}", headers: admin)
        let adopted: RecurringMessage = try await cluster.client().setRecurring(stopped)
        XCTAssertEqual(adopted.state, "active")
    }
}
