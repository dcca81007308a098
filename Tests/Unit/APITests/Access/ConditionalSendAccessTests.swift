import APITestSupport
import HTTPTypes
import TandemBroker
import TandemMessageQueries
import TandemSecurity
import XCTest

/// The scopes and limits of a conditional send.
final class ConditionalSendAccessTests: SecuredTestCase {
    func testTokenMustReadTheRecipientWhateverTheCondition() async throws {
        replica.store("secret")
        for id in 0...1 {
            let reply = try await send("?ifLast=\(id)", user("alice"))
            try assertProblem(reply, 403, "scope-missing", outcome: "not-accepted")
        }
        XCTAssertEqual(replica.read(\.pageReadings), [])
        XCTAssertEqual(try post("/messages?ifLast=1", user("alice") { $0.scopes.append(.read("bob")) }).outcome, "201")
    }

    func testReadWaitsForTheSubjectsPermit() throws {
        let alice = try user("alice") { claims in
            claims.scopes.append(.read("bob"))
            claims.rate = 100
        }
        replica.update { $0.heldPages = [] }
        let list = try get("/messages?recipient=bob", alice)
        let send = try post("/messages?ifLast=0", alice)
        XCTAssertEqual(replica.read(\.pageReadings.count), 1)
        let complete = try XCTUnwrap(replica.read { $0.heldPages?.first })
        replica.update { $0.heldPages = nil }
        complete(.success(QueryResult(messages: [], more: false, scannedThrough: 0)))
        eventually { [list.outcome, send.outcome] == ["200", "201"] }
        XCTAssertEqual(try get("/messages?recipient=bob", alice).outcome, "200")
    }
}
