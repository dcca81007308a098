import APITestSupport
import Foundation
import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemMessageQueries
import TandemSecurity
import XCTest

/// The parameters, links and scopes of `GET /recipients`.
final class RecipientRouteTests: SecuredTestCase {
    private struct Page: Decodable {
        struct Recipient: Decodable {
            var name: String
            var latest: Message
        }

        var recipients: [Recipient]
        var next: String
        var more: Bool
    }

    override func setUpWithError() throws {
        try super.setUpWithError()
        for name in ["b/1", "a/2", "a/1 &+", "a/2", "latest"] { replica.store(to: name, "state of \(name)") }
    }

    private func page(_ target: String, _ headers: HTTPFields) throws -> Page {
        let response = try XCTUnwrap(get(target, headers).response)
        return try JSONDecoder().decode(Page.self, from: Data(response.body))
    }

    func testNextContinuesAfterTheLastNameAndOmitsPretty() throws {
        let reader = try staff(.read(nil))
        let first = try page("/recipients?prefix=a/&limit=1&preview=5&pretty", reader)
        XCTAssertEqual(first.recipients.map(\.latest.content), ["state"])
        XCTAssertEqual(first.next, "/recipients?prefix=a%2F&limit=1&preview=5&after=a%2F1%20%26%2B")
        let second = try page(first.next, reader)
        XCTAssertEqual(second.recipients.map(\.latest.id), [4])
        XCTAssertEqual([first.more, second.more], [true, false])
        XCTAssertEqual(try page("/recipients?after=latest", reader).recipients.count, 0)
        XCTAssertEqual(try get("/recipients?pretty", reader).response?.body.prefix(2), Array("{\n".utf8)[...])
    }

    func testItNeedsTheScopeOfAListWithTheSamePrefix() throws {
        let tokens = try [staff(.read(nil)), staff(.receivePrefix("a/")), staff(.read("a/2")), staff(.send(nil))]
        for token in tokens {
            for prefix in ["a", "a/", "a/2", "b/"] {
                let list = try get("/messages?recipientPrefix=\(prefix)", token).outcome
                XCTAssertEqual(try get("/recipients?prefix=\(prefix)", token).outcome, list, prefix)
            }
            XCTAssertEqual(try get("/recipients", token).outcome, try get("/messages", token).outcome)
        }
    }

    func testAConfinedTokenGetsOnlyItsPrefix() throws {
        let confined = try user("ops") { ($0.issuer, $0.scopes, $0.prefix) = ("tandem", [.read(nil)], "a/") }
        XCTAssertEqual(try page("/recipients", confined).recipients.map(\.name), ["a/1 &+", "a/2"])
        XCTAssertEqual(try get("/recipients?prefix=b/", confined).outcome, "scope-missing")
    }

    func testInvalidParametersAndARebuildAreRefused() throws {
        let reader = try staff(.read(nil))
        let queries = ["limit=1001", "limit=0", "after=a&after=b", "order=desc"]
        let outcomes = try queries.map { try get("/recipients?\($0)", reader).outcome }
        XCTAssertEqual(outcomes, ["invalid-parameter", "invalid-parameter", "invalid-parameter", "unknown-parameter"])
        replica.update { $0.readFailure = .indexing }
        XCTAssertEqual(try get("/recipients", reader).response?.status, .serviceUnavailable)
    }
}
