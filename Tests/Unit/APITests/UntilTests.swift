import APITestSupport
import HTTPTypes
import TandemHTTPServer
import TandemSharedAPI
import XCTest

/// `GET /messages?until=TIME`. Message N has the timestamp `time(N)`.
final class UntilTests: APITestCase {
    override func setUpWithError() throws {
        try super.setUpWithError()
        for number in 1...9 { replica.store(number.isMultiple(of: 2) ? "even" : "odd") }
    }

    private func time(_ id: Int) -> String { "2023-11-14T22:13:20.00\(id)Z" }

    private func page(_ target: String) async throws -> (ids: [Int], next: String, more: Bool, links: [String]) {
        let reply = try await ask(.get, target)
        let object = try reply.object()
        let messages = try XCTUnwrap(object["messages"] as? [[String: Any]], "\(target): \(reply.text)")
        // Only lines have the header on a last page.
        let lines = try await ask(.get, target, [.accept: "application/x-ndjson"])
        let links = try XCTUnwrap(lines.headers[.link]).matches(of: /<([^>]*)>/).map { String($0.1) }
        let next = try XCTUnwrap(object["next"] as? String)
        return (messages.compactMap { $0["id"] as? Int }, next, object["more"] as? Bool == true, links)
    }

    func testPagesEndBeforeTheTime() async throws {
        let expected: [String: [Int]] = [
            "": [1, 2, 3, 4, 5, 6], "&order=desc": [6, 5, 4, 3, 2, 1], "&after=4": [5, 6],
            "&since=\(time(3))": [3, 4, 5, 6], "&since=\(time(3))&order=desc": [6, 5, 4, 3],
            "&contains=even": [2, 4, 6], "&before=4": [1, 2, 3], "&before=9": [1, 2, 3, 4, 5, 6],
        ]
        for (parameters, ids) in expected {
            var current = try await page("/messages?limit=2&until=\(time(7))\(parameters)")
            XCTAssertFalse(current.next.contains("until"), current.next)
            var found = current.ids
            while current.more {
                current = try await page(current.next)
                found += current.ids
            }
            XCTAssertEqual(found, ids, parameters)
            let beyond = try await page(current.next)
            XCTAssertEqual(beyond.ids, [], parameters)
        }
    }

    func testEmptyRangeAndItsLinksAreEmptyPages() async throws {
        let ranges = [
            "until=2001-01-01", "until=\(time(3))&after=2", "until=\(time(3))&after=8",
            "until=\(time(3))&since=\(time(3))", "until=\(time(3))&since=\(time(7))",
            "until=\(time(3))&since=2099-01-01", "until=2098-01-01&since=2099-01-01",
            "until=\(time(3))&after=\(Int64.max)&consistency=stale",
        ]
        for range in ranges {
            for order in ["asc", "desc"] {
                let first = try await page("/messages?\(range)&order=\(order)")
                XCTAssertEqual(first.ids, [], range)
                XCTAssertFalse(first.more, range)
                for link in first.links {
                    let linked = try await page(link)
                    XCTAssertEqual(linked.ids, [], link)
                }
            }
        }
    }

    func testLinkKeepsTheTimeWhileEarlierMessagesCanArrive() async throws {
        let first = try await page("/messages?until=2023-11-14T22:13:20.012Z")
        XCTAssertEqual(first.next, "/messages?after=9&until=2023-11-14T22%3A13%3A20.012Z")
        for _ in 10...13 { replica.store("late") }
        let second = try await page(first.next)
        XCTAssertEqual(second.ids, [10, 11])
        XCTAssertEqual(second.next, "/messages?after=11&before=12")
    }

    func testRelativeTimeIsFixedInLinks() async throws {
        let first = try await page("/messages?until=1ms&limit=1")
        XCTAssertFalse(first.next.contains("until=1ms"), first.next)
    }

    func testMistakesAreRefused() async throws {
        for other in ["wait=1s", "after=latest", "follow=true"] {
            let reply = try await ask(.get, "/messages?until=1h&\(other)")
            try assertProblem(reply, 422, "conflicting-parameters")
            XCTAssertTrue(reply.text.contains("until"), reply.text)
        }
        try assertProblem(try await ask(.get, "/messages?until=yesterday"), 400, "invalid-parameter")
    }
}
