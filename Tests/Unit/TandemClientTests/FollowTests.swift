import SocketTestSupport
import TandemClient
import XCTest

/// Subscriptions with `follow`.
class FollowTests: TandemClientTestCase {
    private static func event(_ id: UInt64, epoch: String = "") -> String {
        "id: \(id)\(epoch)\nevent: message\ndata: \(Message.example(id: id).json)\n\n"
    }

    private func ids(_ count: Int, of client: TandemClient, after: UInt64 = 0) async throws -> [UInt64] {
        var ids: [UInt64] = []
        for try await message in client.follow(recipient: "bob", after: after) {
            ids.append(message.id)
            if ids.count == count { break }
        }
        return ids
    }

    func testClosedStreamResumesOnTheNextNode() async throws {
        let first = try node { _, _ in .events("retry: 1000\nid: 3\n\n:\n\n" + Self.event(4, epoch: ".2"), ends: true) }
        let second = try node { _, _ in .events(Self.event(7) + Self.event(9)) }
        let client = client(first.url, second.url)
        var seen: [UInt64] = []
        for try await message in client.follow(recipient: "bob", after: 3) {
            seen.append(message.id)
            if seen.count == 1 { first.stop() }
            if seen.count == 3 { break }
        }
        XCTAssertEqual(seen, [4, 7, 9])
        XCTAssertEqual(first.lines, ["GET /messages?recipient=bob&after=3 HTTP/1.1"])
        XCTAssertEqual(second.lines, ["GET /messages?recipient=bob&after=4 HTTP/1.1"])
        XCTAssertEqual(second.lastRequest?.field("Last-Event-ID"), "4.2")
    }

    /// Such a node is shutting down or isolated.
    func testNodeThatClosesStreamsImmediatelyIsSkipped() async throws {
        let first = try node { _, _ in .events("retry: 1000\nid: 3\n\n", ends: true) }
        let second = try node { _, request in
            request.head.contains("text/event-stream")
                ? .events(Self.event(4)) : .json(#"{"messages":[],"next":"/messages?after=3","more":false}"#)
        }
        let seen = try await ids(1, of: client(first.url, second.url), after: 3)
        XCTAssertEqual(seen, [4])
        XCTAssertEqual(first.lines.count, 1)
    }

    func testFollowDeliversTheMessagesBeforeAGapAndThenThrows() async throws {
        let gap = "id: 8\nevent: gap\ndata: {\"through\":8}\n\n"
        let node = try node { _, _ in .events(Self.event(4) + gap + Self.event(9)) }
        var seen: [UInt64] = []
        do {
            for try await message in client(node.url).follow(after: 3) { seen.append(message.id) }
            XCTFail("the sequence ended without an error")
        } catch let error as TandemError {
            XCTAssertEqual(error.code, .rejected)
            XCTAssertEqual(error.problem?.name, "no-longer-kept")
            XCTAssertEqual(error.problem?.firstId, 9)
        }
        XCTAssertEqual(seen, [4])
    }

    func testEventsSplitAcrossChunksAreReassembled() async throws {
        let text = "id: 1\r\nevent: message\r\ndata: \(Message.example(id: 1).json)\r\n\r\n" + Self.event(2)
        let node = try node { _, _ in .events(text, piece: 7) }
        let seen = try await ids(2, of: client(node.url))
        XCTAssertEqual(seen, [1, 2])
    }

    func testServerWithoutStreamsIsPolled() async throws {
        let pages: [([UInt64], Bool)] = [([1, 2], true), ([4], false), ([], false), ([], false), ([9], false)]
        let node = try node { number, _ in
            let (ids, more) = number <= pages.count ? pages[number - 1] : ([], false)
            let messages = ids.map { Message.example(id: $0).json }.joined(separator: ",")
            return .json(#"{"messages":[\#(messages)],"next":"","more":\#(more)}"#)
        }
        let seen = try await ids(4, of: client(node.url))
        XCTAssertEqual(seen, [1, 2, 4, 9])
        let afters = node.lines.compactMap { $0.split(separator: "after=").last?.prefix { $0.isNumber } }
        XCTAssertEqual(afters, ["0", "2", "4", "4", "4"])
    }

    func testCancellingTheTaskEndsTheSequence() async throws {
        for answer: ScriptedNode.Answer in [.json(#"{"messages":[],"next":"","more":false}"#), .events(":\n\n")] {
            let (asked, continuation) = AsyncStream.makeStream(of: Void.self)
            let node = try node { _, _ in
                continuation.yield()
                return answer
            }
            let client = client(node.url)
            let task = Task {
                for try await message in client.follow() { XCTFail("unexpected \(message)") }
            }
            for await _ in asked { break }
            task.cancel()
            try await task.value
        }
    }

    func testPermanentErrorIsThrown() async throws {
        let node = try node { _, _ in .problem(403, "forbidden") }
        do {
            for try await message in client(node.url).follow() { XCTFail("unexpected \(message)") }
            XCTFail("the sequence ended without an error")
        } catch let error as TandemError {
            XCTAssertEqual(error.code, .rejected)
            XCTAssertEqual(error.problem?.status, 403)
        }
    }

    /// Many small chunks make it likely that one arrives during the cancellation.
    func testCancellingWhileEventsArriveDoesNotDeadlock() async throws {
        let text = (1...20).map { Self.event($0) }.joined()
        let node = try node { _, _ in .events(text, piece: 16) }
        let client = client(node.url)
        let finished = expectation(description: "all rounds have finished")
        let rounds = Task {
            defer { finished.fulfill() }
            for _ in 1...200 {
                let (arrivals, arrived) = AsyncStream.makeStream(of: Void.self)
                let reader = Task {
                    defer { arrived.finish() }
                    for try await _ in client.follow() { arrived.finish() }
                }
                for await _ in arrivals {}
                reader.cancel()
                try await reader.value
            }
        }
        await fulfillment(of: [finished], timeout: 60)
        try await rounds.value
    }

    func testTasksThatShareAStreamGetEachMessageOnce() async throws {
        let node = try node { _, _ in .events((1...40).map { Self.event($0) }.joined(), piece: 100) }
        let stream = client(node.url).follow()
        let readers = (1...2).map { _ in
            Task { try await stream.prefix(20).reduce(into: [UInt64]()) { $0.append($1.id) } }
        }
        var ids: [UInt64] = []
        for reader in readers { ids += try await reader.value }
        XCTAssertEqual(ids.sorted(), Array(1...40))
        XCTAssertEqual(node.lines.count, 1)
    }

    func testCancellingEndsTheTasksThatShareAStream() async throws {
        let (asked, continuation) = AsyncStream.makeStream(of: Void.self)
        let node = try node { _, _ in
            continuation.finish()
            return .events(":\n\n")
        }
        let stream = client(node.url).follow()
        let readers = (1...3).map { _ in
            Task { for try await message in stream { XCTFail("unexpected \(message)") } }
        }
        for await _ in asked {}
        for reader in readers {
            reader.cancel()
            try await reader.value
        }
    }
}
