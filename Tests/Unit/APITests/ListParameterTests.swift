import APITestSupport
import HTTPTypes
import TandemHTTPServer
import TandemMessageQueries
import XCTest

@testable import TandemSharedAPI

/// Checks each row of the table of `GET /messages`.
final class ListParameterTests: APITestCase {
    /// A value for each parameter that a link must repeat, that a stream must refuse, or that a gateway must refuse.
    private static let values: [String: String] = [
        "recipient": "bob", "recipientPrefix": "b", "attribute": "kind=paid", "sender": "alice", "participant": "bob",
        "consumer": "mail", "via": "mail", "after": "7", "since": "2099-01-01T00%3A00%3A00.000Z", "before": "9",
        "order": "desc", "limit": "5", "consistency": "linearizable", "min_id": "1", "skip_gaps": "true", "wait": "1s",
        "content": "json", "preview": "10", "contains": "invoice", "until": "2099-01-01T00%3A00%3A00.000Z",
    ]

    private func setting(_ parameter: ListParameter) throws -> String {
        "\(parameter.name)=\(try XCTUnwrap(Self.values[parameter.name], "add a value for \(parameter.name)"))"
    }

    func testNextLinkRepeatsEachParameter() throws {
        // An empty page that precedes a gap changes neither the position nor `skip_gaps`.
        var page = QueryResult(messages: [], more: false, scannedThrough: 7)
        page.precedesGap = true
        for _ in 1...7 { replica.store("invoice") }
        replica.update { $0.page = page }
        for parameter in ListParameter.all where parameter.isLinked {
            let setting = try setting(parameter)
            let exchange = try exchange(.get, "/messages?\(setting)")
            if exchange.response == nil { exchange.expire() }
            let link = try XCTUnwrap(exchange.text.firstMatch(of: #/"next":"/messages\?([^"]*)"/#), exchange.text).1
            XCTAssertTrue(link.split(separator: "&").contains(setting[...]), "\(link) lacks \(setting)")
        }
    }

    func testStreamRefusesWhatTheTableSays() async throws {
        for parameter in ListParameter.all {
            if case .accepted = parameter.stream { continue }
            let reply = try await ask(.get, "/messages?follow=true&\(try setting(parameter))")
            try assertProblem(reply, 422, "conflicting-parameters")
            XCTAssertEqual(try reply.object()["parameter"] as? String, parameter.name)
        }
        let stream = try exchange(.get, "/messages?follow=true&order=asc&wait=0s")
        XCTAssertEqual(stream.response?.status, .ok)
        stream.hangUp()
    }

    func testGatewayRefusesWhatTheTableSays() throws {
        let route = Route(.get, "/messages", needs: .receive, query: ListParameter.all.map(\.name)) { _ in }
        for parameter in ListParameter.all {
            let query = try Query([(parameter.name, Self.values[parameter.name] ?? "")], for: route)
            guard case .accepted = parameter.gateway else {
                XCTAssertThrowsError(try UnsupportedFeatures.check(query), parameter.name) {
                    XCTAssertEqual(($0 as? Problem)?.members.parameter, parameter.name)
                }
                continue
            }
            XCTAssertNoThrow(try UnsupportedFeatures.check(query), parameter.name)
        }
        XCTAssertNoThrow(try UnsupportedFeatures.check(Query([("consistency", "stale")], for: route)))
    }
}
