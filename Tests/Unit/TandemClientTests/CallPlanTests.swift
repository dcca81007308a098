import HTTPTypes
import TandemHTTPTransport
import XCTest

@testable import TandemClient

/// Tests `CallPlan` without sockets or a clock.
final class CallPlanTests: XCTestCase {
    private static let refused = HTTPClientError(.refused, "refused", mayHaveBeenReceived: false)

    private func attempt(
        _ step: CallPlan.Step,
        file: StaticString = #filePath,
        line: UInt = #line
    ) -> (url: String, after: Duration)? {
        if case .attempt(let url, let delay, _) = step { return (url, delay) }
        XCTFail("not an attempt: \(step)", file: file, line: line)
        return nil
    }

    func testCallRetriesNodesInTurnWithExponentialBackoff() {
        var plan = CallPlan(Call(.post, "/messages", isWrite: true), nodes: ["http://a", "http://b"])
        XCTAssertEqual(plan.firstURL, "http://a/messages")
        var pauses: [Duration] = []
        for _ in 0..<7 {
            let second = attempt(plan.step(after: .failure(Self.refused), from: "http://a/messages"))
            XCTAssertEqual(second?.url, "http://b/messages")
            XCTAssertEqual(second?.after, .zero)
            let first = attempt(plan.step(after: .failure(Self.refused), from: "http://b/messages"))
            XCTAssertEqual(first?.url, "http://a/messages")
            pauses.append(first?.after ?? .zero)
        }
        XCTAssertEqual(pauses, [50, 100, 200, 400, 800, 1000, 1000].map { .milliseconds($0) })
    }

    func testPageOfAProxyDoesNotConfirmAWrite() {
        var plan = CallPlan(Call(.post, "/consumers/q/nack", isWrite: true), nodes: ["http://a"])
        let page = HTTPClientResponse(status: .ok, headers: [.contentType: "text/html"], body: Array("<p>".utf8))
        let step = plan.step(after: .success(page), from: plan.firstURL)
        guard case .fail(let error) = step else { return XCTFail("\(step)") }
        XCTAssertEqual(error.code, .outcomeUnknown)
    }

    func testCallWaitsForTheLongestRetryAfterOfANodeOnceEveryNodeHasFailed() {
        var plan = CallPlan(Call(.get, "/status", isWrite: false), nodes: ["http://a", "http://b", "http://c"])
        func unavailable(_ seconds: String) -> Result<HTTPClientResponse, HTTPClientError> {
            let headers: HTTPFields = [.retryAfter: seconds, .contentType: "application/problem+json"]
            let problem = #"{"type":"/problems/no-primary","title":"No primary","status":503}"#
            return .success(
                HTTPClientResponse(status: .serviceUnavailable, headers: headers, body: Array(problem.utf8))
            )
        }
        XCTAssertEqual(attempt(plan.step(after: unavailable("1"), from: "http://a/status"))?.after, .zero)
        XCTAssertEqual(attempt(plan.step(after: unavailable("3"), from: "http://b/status"))?.after, .zero)
        XCTAssertEqual(attempt(plan.step(after: unavailable("2"), from: "http://c/status"))?.after, .seconds(3))
        // `Retry-After` applies only to its own round.
        for base in ["http://a", "http://b"] { _ = plan.step(after: .failure(Self.refused), from: base + "/status") }
        let next = attempt(plan.step(after: .failure(Self.refused), from: "http://c/status"))
        XCTAssertEqual(next?.after, .milliseconds(100))
    }

    func testTheRetryAfterOfAProxyDelaysNoOtherNode() {
        var plan = CallPlan(Call(.get, "/status", isWrite: false), nodes: ["http://a", "http://b"])
        func badGateway(_ seconds: String) -> Result<HTTPClientResponse, HTTPClientError> {
            .success(HTTPClientResponse(status: .badGateway, headers: [.retryAfter: seconds]))
        }
        _ = plan.step(after: badGateway("60"), from: "http://a/status")
        XCTAssertEqual(
            attempt(plan.step(after: .failure(Self.refused), from: "http://b/status"))?.after,
            .milliseconds(50)
        )
        _ = plan.step(after: badGateway("5"), from: "http://a/status")
        XCTAssertEqual(attempt(plan.step(after: badGateway("60"), from: "http://b/status"))?.after, .seconds(5))
    }

    /// The error to report if the call timed out after these attempts.
    private func reason(_ results: [Result<HTTPClientResponse, HTTPClientError>]) -> String? {
        let nodes = ["http://a", "http://b"]
        var plan = CallPlan(Call(.get, "/status", isWrite: false), nodes: nodes)
        var reason: String?
        for (node, result) in zip(nodes, results) {
            guard case .attempt(_, _, let error) = plan.step(after: result, from: node + "/status") else { return nil }
            reason = error.message
        }
        return reason
    }

    func testErrorListsEveryNodeThatRefusedTheConnection() {
        XCTAssertEqual(
            reason([.failure(Self.refused), .failure(Self.refused)]),
            "connection refused by http://a or http://b"
        )
    }

    func testErrorResponseTakesPrecedenceOverARefusedConnection() {
        let busy = HTTPClientResponse(status: .serviceUnavailable, headers: [:])
        XCTAssertEqual(reason([.success(busy), .failure(Self.refused)]), "GET http://a/status: status 503")
    }

    func testRedirectFromHTTPSToHTTPIsNotFollowed() {
        var plan = CallPlan(Call(.post, "/messages", isWrite: true), nodes: ["https://a", "https://b"])
        let redirect = HTTPClientResponse(status: .temporaryRedirect, headers: [.location: "http://a/messages"])
        let next = attempt(plan.step(after: .success(redirect), from: "https://a/messages"))
        XCTAssertEqual(next?.url, "https://b/messages")
    }

    func testRelativeRedirectUsesTheSameNode() {
        var plan = CallPlan(Call(.get, "/messages", isWrite: false), nodes: ["http://a:1", "http://b:2"])
        let redirect = HTTPClientResponse(status: .temporaryRedirect, headers: [.location: "/v2/messages"])
        XCTAssertEqual(
            attempt(plan.step(after: .success(redirect), from: "http://a:1/messages"))?.url,
            "http://a:1/v2/messages"
        )
    }

    func testPreferredNodeIsTriedFirst() {
        let nodes = Nodes(["http://a/", "http://b", "http://c"])
        XCTAssertEqual(nodes.inOrder, ["http://a", "http://b", "http://c"])
        nodes.prefer("http://b")
        XCTAssertEqual(nodes.inOrder, ["http://b", "http://c", "http://a"])
        nodes.prefer("http://elsewhere")
        XCTAssertEqual(nodes.inOrder, ["http://elsewhere", "http://a", "http://b", "http://c"])
        XCTAssertEqual(Nodes.base(of: "http://a:1/messages?x=/"), "http://a:1")
        XCTAssertEqual(Nodes.base(of: "http://a:1"), "http://a:1")
    }
}
