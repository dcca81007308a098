import APITestSupport
import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemReplica
import TandemSecurity
import XCTest

final class PrefixScopeTests: SecuredTestCase {
    private func team() throws -> HTTPFields {
        try user("bob") { $0.scopes = [.sendPrefix("a/"), .receivePrefix("a/")] }
    }

    func testPrefixScopesCoverOnlyNamesInsideThePrefix() throws {
        let filters = [
            "recipient=a/x", "recipientPrefix=a/x", "recipientPrefix=a", "recipient=a/x&recipient=b", "limit=1",
        ]
        let reads = try filters.map { try get("/messages?\($0)", team()).outcome }
        XCTAssertEqual(reads, ["200", "200", "scope-missing", "scope-missing", "scope-missing"])
        let sends = try ["a/x", "a"].map {
            try post("/messages", team(), #"{"sender":"\#($0)","recipient":"z","content":""}"#).outcome
        }
        XCTAssertEqual(sends, ["201", "scope-missing"])
    }

    func testListSkipsConsumersThatReceiveFromOutsideThePrefix() throws {
        replica.update { state in
            state.consumers.apply(.create("a/1", ConsumerSettings(recipient: "hidden")))
            state.consumers.apply(.create("a/2", ConsumerSettings(recipient: "a/jobs")))
        }
        XCTAssertEqual(try get("/consumers", team()).outcome, "scope-missing")
        let first: String = try get("/consumers?prefix=a/&limit=1", team()).text
        XCTAssertTrue(first.contains(#""name":"a/2""#) && first.contains(#""more":false"#), first)
        let all: String = try get("/consumers?prefix=a/", team()).text
        XCTAssertTrue(all.contains("a/jobs") && !all.contains("hidden"), all)
    }
}
