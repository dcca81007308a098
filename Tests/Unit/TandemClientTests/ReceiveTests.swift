import SocketTestSupport
import TandemClient
import XCTest

/// Reading: one message, and pages.
class ReceiveTests: TandemClientTestCase {
    func testMessageByIDReturnsTheMessageOrNil() async throws {
        let node = try node { _, request in
            request.line.contains("/messages/7 ")
                ? .json(Message.example(id: 7).json)
                : .problem(404, "no-such-message")
        }
        let client = client(node.url)
        let found = try await client.message(id: 7)
        XCTAssertEqual(found, .example(id: 7))
        let missing = try await client.message(id: 8, consistency: .stale)
        XCTAssertNil(missing)
        XCTAssertEqual(node.lines, ["GET /messages/7 HTTP/1.1", "GET /messages/8?consistency=stale HTTP/1.1"])
    }

    func testNotFoundFromAProxyIsAnError() async throws {
        let node = try node { _, _ in .respond("404 Not Found", body: "nginx") }
        let client = client(node.url)
        let error = try await failure { () throws(TandemError) in try await client.message(id: 7) }
        XCTAssertEqual(error.code, .rejected)
    }

    func testPageRequestEncodesItsQueryAndReturnsTheCursor() async throws {
        let node = try node { number, _ in
            let head = "Consistency: stale; applied=9; age=3"
            let messages =
                number == 1 ? [Message.example(id: 4), .example(id: 6)].map(\.json).joined(separator: ",") : ""
            let body = #"{"messages":[\#(messages)],"next":"/messages?sender=x&after=7","more":\#(number == 1)}"#
            return .respond("200 OK", headers: ["Content-Type: application/json", head], body: body)
        }
        let client = client(node.url)
        let page = try await client.messages(
            recipient: "bob & co",
            sender: "al=ice",
            after: 3,
            limit: 2,
            consistency: .stale
        )
        XCTAssertEqual(page.messages.map(\.id), [4, 6])
        XCTAssertEqual(page.next, 7)
        XCTAssertTrue(page.hasMore)
        XCTAssertEqual(page.consistency, "stale; applied=9; age=3")
        XCTAssertEqual(
            node.lines[0],
            "GET /messages?recipient=bob%20%26%20co&sender=al%3Dice&after=3&limit=2&consistency=stale HTTP/1.1"
        )
        let empty = try await client.messages(after: page.next)
        XCTAssertEqual(empty, MessagePage(messages: [], next: 7, hasMore: false, consistency: page.consistency))
    }

    func testSearchKeepsItsTextAcrossEmptyPages() async throws {
        let node = try node { number, _ in
            let messages = number == 3 ? Message.example(id: 4).json : ""
            return .json(#"{"messages":[\#(messages)],"next":"/messages?before=\#(10 - 2 * number)","more":true}"#)
        }
        let filter = ReadFilter(sender: "al")
        let page = try await client(node.url).messages(matching: filter, contains: "ü &+", order: .descending)
        XCTAssertEqual(page, MessagePage(messages: [.example(id: 4)], next: 4, hasMore: true))
        let start = "GET /messages?sender=al&contains=%C3%BC%20%26%2B"
        XCTAssertEqual(node.lines, ["", "&before=8", "&before=6"].map { "\(start)\($0)&order=desc HTTP/1.1" })
    }

    func testAscendingSearchPassesGapsWithinACallAndAcrossCalls() async throws {
        let node = try node { number, request in
            guard number == 1 || request.line.contains("skip_gaps=true") else { return .problem(410, "no-longer-kept") }
            let messages = number == 1 ? "" : Message.example(id: UInt64(number)).json
            return .json(#"{"messages":[\#(messages)],"next":"/messages?after=\#(number)&skip_gaps=true","more":true}"#)
        }
        let client = client(node.url)
        let first = try await client.messages(contains: "word")
        let second = try await client.messages(contains: "word", after: first.next)
        XCTAssertEqual((first.messages + second.messages).map(\.id), [2, 3])
    }

    func testPeriodKeepsItsBoundsAcrossEmptyPagesAndCalls() async throws {
        let node = try node { number, _ in
            let messages = number.isMultiple(of: 3) ? "" : Message.example(id: 4).json
            return .json(#"{"messages":[\#(messages)],"next":"/messages?after=5&before=8","more":true}"#)
        }
        let client = client(node.url)
        let since = StartTime.ago(.seconds(7200))
        let until = StartTime.ago(.seconds(3600))
        let first = try await client.messages(since: since, until: until)
        _ = try await client.messages(since: since, until: until, after: first.next)
        _ = try await client.messages(since: since, until: until, order: .descending)
        let queries = [
            "since=2h&until=1h", "until=1h&after=5", "since=2h&until=1h&order=desc",
            "since=2h&until=1h&before=8&order=desc",
        ]
        XCTAssertEqual(node.lines, queries.map { "GET /messages?\($0) HTTP/1.1" })
    }

    func testErrorsOmitTheSearchText() async throws {
        let answers: [ScriptedNode.Answer] = [
            .problem(403, "scope-missing"), .respond("404 Not Found"), .respond("200 OK", body: "a page"), .hangUp,
            .json(#"{"messages":[],"more":false}"#),
        ]
        for answer in answers {
            let client = client(try node { _, _ in answer }.url) { $0.timeout = .milliseconds(100) }
            let error = try await failure { () throws(TandemError) in
                try await client.messages(contains: "secret: secret?", order: .descending)
            }
            XCTAssertTrue(error.message.contains("/messages: "), error.message)
            XCTAssertFalse(error.message.contains("secret"), error.message)
        }
    }

    func testDescendingPagesUseBeforeAsTheCursor() async throws {
        let node = try node { _, _ in
            let messages = [Message.example(id: 9), .example(id: 7)].map(\.json).joined(separator: ",")
            return .json(#"{"messages":[\#(messages)],"next":"/messages?after=2&before=5","more":true}"#)
        }
        let client = client(node.url)
        let page = try await client.messages(after: 2, limit: 2, order: .descending)
        XCTAssertEqual(page.messages.map(\.id), [9, 7])
        XCTAssertEqual(page.next, 5)
        _ = try await client.messages(order: .descending, before: page.next)
        XCTAssertEqual(
            node.lines,
            ["GET /messages?after=2&order=desc&limit=2 HTTP/1.1", "GET /messages?before=5&order=desc HTTP/1.1"]
        )
    }

    func testFollowLatestStartsAfterTheLatestID() async throws {
        let node = try node { number, _ in
            number == 1
                ? .json(#"{"messages":[],"next":"/messages?after=41&limit=1","more":false}"#)
                : .json(#"{"messages":[\#(Message.example(id: 43).json)],"next":"/messages?after=43","more":false}"#)
        }
        for try await message in try await client(node.url).followLatest(recipient: "bob") {
            XCTAssertEqual(message.id, 43)
            break
        }
        XCTAssertEqual(
            node.lines,
            [
                "GET /messages?recipient=bob&after=latest&limit=1 HTTP/1.1",
                "GET /messages?recipient=bob&after=41 HTTP/1.1",
            ]
        )
    }

    /// While a node rebuilds its index, pages can be empty and the cursor may not advance.
    func testEmptyPagesAreSkippedWhileMoreFlagIsSet() async throws {
        let places = [100_000, 100_000, 100_000, 100_000, 200_000]
        let node = try node { number, _ in
            guard number <= places.count else {
                let message = Message.example(id: 200_001).json
                return .json(#"{"messages":[\#(message)],"next":"/messages?after=200001","more":false}"#)
            }
            return .json(#"{"messages":[],"next":"/messages?after=\#(places[number - 1])","more":true}"#)
        }
        let start = ContinuousClock.now
        let page = try await client(node.url).messages(recipient: "bob")
        XCTAssertEqual(page.messages.map(\.id), [200_001])
        let afters = node.lines.compactMap { $0.split(separator: "after=").last?.prefix { $0.isNumber } }
        XCTAssertEqual(afters, ["0", "100000", "100000", "100000", "100000", "200000"])
        // The client backs off for at least 50, 100 and 200 ms.
        XCTAssertGreaterThanOrEqual(ContinuousClock.now - start, .milliseconds(350))
    }

    func testEmptyPageIsReturnedAfterTheTimeout() async throws {
        let node = try node { _, _ in .json(#"{"messages":[],"next":"/messages?after=5","more":true}"#) }
        let page = try await client(node.url) { $0.timeout = .milliseconds(300) }.messages(after: 5)
        XCTAssertEqual(page, MessagePage(messages: [], next: 5, hasMore: true))
        XCTAssertLessThan(node.lines.count, 5)
    }

    func testReadIsRetriedOnTheNextNodeAfterAFailure() async throws {
        for answer: ScriptedNode.Answer in [.hangUp, .problem(504, "timed-out"), .respond("502 Bad Gateway")] {
            let first = try node { _, _ in answer }
            let second = try node { _, _ in .json(Message.example(id: 1).json) }
            let message = try await client(first.url, second.url).message(id: 1)
            XCTAssertEqual(message?.id, 1, "\(answer)")
        }
    }

    func testUnresponsiveNodeIsSkipped() async throws {
        let silent = try node { _, _ in .silence }
        let node = try node { _, _ in .json(Message.example(id: 1).json) }
        let client = client(silent.url, node.url) { $0.attemptTimeout = .milliseconds(60) }
        let message = try await client.message(id: 1)
        XCTAssertEqual(message?.id, 1)
    }
}
