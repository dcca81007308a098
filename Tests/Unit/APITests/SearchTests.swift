import APITestSupport
import HTTPTypes
import TandemBroker
import TandemHTTPClient
import TandemHTTPServer
import TandemHTTPTransport
import TandemMessageQueries
import TandemNodeRuntime
import TandemReplica
import TandemSecurity
import XCTest

@testable import TandemSharedAPI

/// `GET /messages?contains=TEXT`. Most tests complete each step themselves.
final class SearchTests: SecuredTestCase {
    override func setUpWithError() throws {
        try super.setUpWithError()
        replica.update { $0.status.appliedIndex = 1000 }
    }

    private var queries: [MessageQuery] { replica.read { $0.pageReadings } }

    private func search(_ parameters: String, rate: UInt64? = nil) throws -> FakeExchange {
        replica.update { ($0.heldPages, $0.pageReadings) = ([], []) }
        let headers = try rate == nil ? staff(.admin) : user("bob") { $0.rate = rate }
        return try get("/messages?contains=a%26b&recipient=bob&\(parameters)", headers)
    }

    private func completeStep(with result: Result<QueryResult, ReadFailure>) {
        eventually { replica.read { $0.heldPages?.isEmpty == false } }
        let completion = replica.read { $0.heldPages?.last }
        replica.update { $0.heldPages = [] }
        completion?(result)
    }

    private func completeStep(through last: UInt64, finding ids: [UInt64] = [], size: Int = 1, scanning bytes: Int = 0)
    {
        let draft = Draft(sender: "alice", recipient: "bob", content: String(repeating: "x", count: size))
        var page = QueryResult(
            messages: ids.map { Message(draft, id: $0, hlc: .zero) },
            more: true,
            scannedThrough: last
        )
        page.scannedBytes = bytes
        completeStep(with: .success(page))
    }

    private func assertPage(_ exchange: FakeExchange, has ids: [Int], next: String, line: UInt = #line) {
        XCTAssertEqual(exchange.outcome, "200", line: line)
        XCTAssertEqual(exchange.text.matches(of: #/"id":(\d+)/#).compactMap { Int($0.1) }, ids, line: line)
        let end = #""next":"/messages?recipient=bob&contains=a%26b&\#(next)","more":true}"#
        XCTAssertTrue(exchange.text.hasSuffix(end), String(exchange.text.suffix(200)), line: line)
    }

    func testStepsContinueUntilThePageIsFull() throws {
        let exchange = try search("order=desc&limit=3")
        completeStep(through: 900)
        completeStep(through: 800, finding: [850, 840])
        completeStep(through: 700, finding: [700])
        assertPage(exchange, has: [850, 840, 700], next: "before=700&order=desc&limit=3")
        XCTAssertEqual(queries.map(\.through), [1000, 899, 799])
        XCTAssertEqual(queries.map(\.limit), [3, 3, 1])
        XCTAssertEqual(exchange.response?.headers[.link]?.contains("contains=a%26b&after=850&order=asc"), true)
    }

    func testLargeMatchesEndThePage() throws {
        let exchange = try search("after=0")
        completeStep(through: 100, finding: [1], size: 9000)
        completeStep(through: 200, finding: [101], size: 9000)
        assertPage(exchange, has: [1, 101], next: "after=200")
    }

    func testPageEndsAfterItsTime() throws {
        configuration.requestTimeout = .zero
        let exchange = try search("after=0")
        completeStep(through: 100)
        assertPage(exchange, has: [], next: "after=100")
    }

    func testErrorsEndThePageOnlyAfterProgress() throws {
        let endings: [String: (FakeExchange) -> Void] = [
            "overloaded": { _ in self.completeStep(with: .failure(.overloaded)) },
            "timed-out": { $0.expire() },
        ]
        for (problem, end) in endings {
            let refused = try search("after=1")
            end(refused)
            XCTAssertEqual(refused.outcome, problem)

            let exchange = try search("after=1")
            completeStep(through: 100, finding: [7])
            end(exchange)
            assertPage(exchange, has: [7], next: "after=100")
        }
    }

    func testSearchContinuesPastRemovedMessages() throws {
        let exchange = try search("after=1&limit=1")
        let gap = QueryResult(messages: [], more: true, scannedThrough: 300, forgottenThrough: 250)
        completeStep(with: .success(gap))
        completeStep(through: 400, finding: [400])
        assertPage(exchange, has: [400], next: "after=400&limit=1")
    }

    func testSearchStopsIfTheClientHasLeft() throws {
        let exchange = try search("after=0")
        completeStep(through: 100)
        exchange.hangUp()
        completeStep(through: 200)
        XCTAssertEqual(queries.count, 2)
    }

    func testOtherReadsOfTheSubjectPassBetweenSteps() throws {
        _ = try search("after=0", rate: 100)
        _ = try get("/messages?recipient=bob", user("bob") { $0.rate = 100 })
        XCTAssertEqual(queries.count, 1)
        completeStep(through: 100)
        eventually { queries.count == 2 }
        XCTAssertNil(queries.last?.contains)
    }

    func testScannedBytesUseOnlyHalfOfTheBurst() throws {
        // The bucket has 100 units of 64 KiB, and regains the excess over half of it in four seconds.
        let exchange = try search("after=0", rate: 10)
        completeStep(through: 100, finding: [7], scanning: 10 << 16)
        completeStep(through: 200, scanning: 80 << 16)
        assertPage(exchange, has: [7], next: "after=200")

        let refused = try search("after=200", rate: 10)
        XCTAssertEqual(limit(of: refused), "rate")
        XCTAssertNotNil(refused.response?.headers[.retryAfter])
        replica.update { $0.heldPages = nil }
        XCTAssertEqual(try get("/messages?recipient=bob", user("bob") { $0.rate = 10 }).outcome, "200")
    }

    func testStepReadsAtMostTwoSecondsOfTheRate() throws {
        _ = try search("after=0", rate: 5)
        completeStep(through: 100, scanning: 10 << 16)
        eventually { queries.count == 2 }
        XCTAssertEqual(queries.map(\.scanBytesMax), [10 << 16, 10 << 16])
        _ = try search("after=0")
        XCTAssertEqual(queries.map(\.scanBytesMax), [nil])
    }

    func testOnlySearchesUseTheFollowersLane() throws {
        let lanes: [String: Bool] = [
            "contains=a": true, "contains=a&recipient=bob": true, "attribute=a=b": false, "limit=1": false,
            "attribute=a=b&recipient=bob": false, "attribute=a=b&sender=bob": false, "attribute=a=b&wait=1s": false,
        ]
        for (parameters, isForFollower) in lanes {
            replica.update { $0.pageReadings = [] }
            _ = try get("/messages?\(parameters)", staff(.admin))
            XCTAssertEqual(queries.first?.isForFollower, isForFollower, parameters)
        }
    }

    func testOnlyLongListsByAttributeAloneAreScans() throws {
        replica.update { $0.status.appliedIndex = 10_000 }
        let scans: [String: Bool] = [
            "attribute=a=b": true, "attribute=a=b&order=desc": true, "attribute=a=b&after=9000": false,
            "attribute=a=b&recipient=bob": false, "attribute=a=b&contains=a": false, "limit=1": false,
        ]
        for (parameters, isScan) in scans {
            replica.update { $0.pageReadings = [] }
            _ = try get("/messages?\(parameters)", staff(.admin))
            XCTAssertEqual(queries.first?.isScan, isScan, parameters)
        }
    }

    func testMistakesNameTheirRemedy() throws {
        let long = String(repeating: "%C3%BC", count: 128)
        XCTAssertEqual(try get("/messages?contains=\(long)", staff(.admin)).outcome, "200")
        let conflicts = ["wait=1s", "follow=true", "consumer=jobs", "via=jobs"].map {
            ("contains=a&\($0)", "conflicting-parameters", "attribute=NAME=VALUE")
        }
        let others: [(String, String, String)] = [
            ("contains=", "invalid-parameter", "1 to 256"), ("contains=\(long)a", "invalid-parameter", "257 bytes"),
            ("contains=a&contains=b", "invalid-parameter", "once"), ("q=a", "unknown-parameter", "use contains="),
            ("search=a", "unknown-parameter", "use contains="),
        ]
        for (parameters, problem, remedy) in conflicts + others {
            let exchange = try get("/messages?\(parameters)", staff(.admin))
            XCTAssertEqual(exchange.outcome, problem, parameters)
            XCTAssertTrue(exchange.text.contains(remedy), exchange.text)
        }
        let events = try get("/messages?contains=a", staff(.admin) + [.accept: "text/event-stream"])
        XCTAssertEqual(events.outcome, "conflicting-parameters")
    }
}
