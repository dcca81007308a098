import Foundation
import SocketTestSupport
import Synchronization
import TandemClient
import TestSelection
import XCTest

/// Subscriptions with states. Tests/Pytest/clients/subscriptions.yaml has the faults of real nodes and links.
class SubscribeTests: TandemClientTestCase {
    private struct NoToken: Error {}

    private static let latest = ScriptedNode.Answer.json(#"{"messages":[],"next":"/messages?after=3","more":false}"#)

    private static func event(_ id: UInt64) -> String {
        "id: \(id)\nevent: message\ndata: \(Message.example(id: id).json)\n\n"
    }

    private func node(streaming stream: @escaping @Sendable (TestConnection.Request) -> ScriptedNode.Answer) throws
        -> ScriptedNode
    {
        try node { _, request in request.head.contains("text/event-stream") ? stream(request) : Self.latest }
    }

    /// The events up to the message with this id. It omits the outages, because a busy machine can cause one.
    private func events(through last: UInt64, of client: TandemClient) async throws -> [TandemClient.SubscriptionEvent]
    {
        var events: [TandemClient.SubscriptionEvent] = []
        for try await event in client.subscribe(matching: ReadFilter(), from: .latest) {
            if case .offline = event { continue }
            if event != .online || events.isEmpty { events.append(event) }
            if event == .message(.example(id: last)) { break }
        }
        return events
    }

    func testASubscriptionContinuesAfterAGap() async throws {
        let gap = "id: 8\nevent: gap\ndata: {\"through\":8}\n\n"
        let node = try node(streaming: { _ in .events("id: 3\n\n" + Self.event(4) + gap + Self.event(9)) })
        let events = try await events(through: 9, of: client(node.url) { $0.keepAlive = .milliseconds(59_500) })
        XCTAssertEqual(events, [.online, .message(.example(id: 4)), .gap(through: 8), .message(.example(id: 9))])
        XCTAssertEqual(node.lines, ["GET /messages?after=latest&limit=1 HTTP/1.1", "GET /messages?after=3 HTTP/1.1"])
        XCTAssertEqual(node.lastRequest?.field("Prefer"), "keep-alive=60")
    }

    func testAParticipantNeedsNoRooms() async throws {
        let node = try node(streaming: { _ in .events(Self.event(4)) })
        var filter = ReadFilter(participant: "bob", recipients: ["room"])
        filter.recipients = []
        _ = try await client(node.url).subscribe(matching: filter).first { $0 == .online }
        XCTAssertEqual(node.lines.last, "GET /messages?participant=bob&after=0 HTTP/1.1")

        filter.participants = nil
        let error = try await failure { () throws(TandemError) in try await client(node.url).messages(matching: filter)
        }
        XCTAssertEqual(error.code, .rejected)
    }

    func testOfflineHasTheCauseOfTheOutage() async throws {
        try skipUnlessExhaustive()
        let node = try node { _, _ in .problem(503, "no-primary") }
        let first = try await client(node.url).subscribe(matching: ReadFilter()).first { _ in true }
        guard case .offline(let reason) = first else { return XCTFail("unexpected \(String(describing: first))") }
        XCTAssertEqual(reason.problem?.name, "no-primary")
    }

    func testASubscriptionOutlastsTheResponsesOfACaptivePortal() async throws {
        let pages: [ScriptedNode.Answer] = [
            .respond("200 OK", headers: ["Content-Type: text/html"], body: "<h1>Sign in</h1>"),
            .respond("302 Found", headers: ["Location: /portal"]), .respond("403 Forbidden"),
        ]
        let node = try node { number, request in
            if number <= pages.count { return pages[number - 1] }
            return request.head.contains("text/event-stream") ? .events(Self.event(4)) : Self.latest
        }
        let events = try await events(through: 4, of: client(node.url))
        XCTAssertEqual(events, [.online, .message(.example(id: 4))])
    }

    func testASubscriptionLeavesAServerThatIsNoNode() async throws {
        let healthy = try node(streaming: { _ in .events(Self.event(4)) })
        let page = ScriptedNode.Answer.respond("200 OK", headers: ["Content-Type: text/html"], body: "<h1>Sign in</h1>")
        for answer in [page, .respond("404 Not Found")] {
            let other = try node { _, _ in answer }
            let events = try await events(through: 4, of: client(other.url, healthy.url))
            XCTAssertEqual(events, [.online, .message(.example(id: 4))])
        }
    }

    /// A node responds with 408 if the app is suspended in the middle of a request.
    func testASubscriptionRetriesARequestThatTimedOut() async throws {
        let node = try node { number, request in
            if number == 1 { return .problem(408, "request-timeout") }
            return request.head.contains("text/event-stream") ? .events(Self.event(4)) : Self.latest
        }
        let events = try await events(through: 4, of: client(node.url))
        XCTAssertEqual(events, [.online, .message(.example(id: 4))])
    }

    func testARejectionAndClosingEndASubscription() async throws {
        let client = client(try node { _, _ in .problem(403, "scope-missing") }.url)
        for code in [TandemError.Code.rejected, .closed] {
            do {
                _ = try await events(through: 1, of: client)
                XCTFail("the sequence ended without an error")
            } catch let error as TandemError {
                XCTAssertEqual(error.code, code)
            }
            client.close()
        }
    }

    func testASilentStreamMovesToAnotherNodeWithoutAProbe() async throws {
        try skipUnlessExhaustive()
        let hung = try node { number, _ in
            number == 1 ? .events(Self.event(4), headers: ["Preference-Applied: keep-alive=1"]) : .silence
        }
        let healthy = try node(streaming: { .events(Self.event($0.field("Last-Event-ID") == "4" ? 5 : 4)) })
        var ids: [UInt64] = []
        for try await message in client(hung.url, healthy.url).follow().prefix(2) { ids.append(message.id) }
        XCTAssertEqual(ids, [4, 5])
        XCTAssertEqual(hung.lines.count, 1)
    }

    func testReleasingAnOfflineSubscriptionEndsItsRequest() async throws {
        try skipUnlessExhaustive()
        let (ends, ended) = AsyncStream.makeStream(of: Void.self)
        let server = try TestServer { connection in
            _ = connection.readRequest()
            connection.waitForEnd()
            ended.yield()
        }
        defer { server.stop() }
        let client = client(server.url) { ($0.timeout, $0.attemptTimeout) = (.seconds(3600), .seconds(3600)) }
        let first = try await client.subscribe(matching: ReadFilter()).first { _ in true }
        guard case .offline(let reason) = first else { return XCTFail("unexpected \(String(describing: first))") }
        XCTAssertEqual(reason.code, .unavailable)
        for await _ in ends { break }
    }

    func testFollowContinuesAfterFailedTokenFetches() async throws {
        let node = try node(streaming: { _ in .events(Self.event(4)) })
        let fetches = Mutex(0)
        let provider = TokenProvider {
            try fetches.withLock { count in
                count += 1
                guard count > 2 else { throw NoToken() }
                return "token"
            }
        }
        let first = try await client(node.url) { $0.tokenProvider = provider }.follow().first { _ in true }
        XCTAssertEqual(first?.id, 4)
    }

    func testFollowTriesAgainAfterASuspensionBeyondTheTimeout() async throws {
        try skipUnlessExhaustive()
        let node = try node { number, _ in number == 1 ? .problem(503, "no-primary") : .events(Self.event(4)) }
        var configuration = TandemClient.Configuration()
        configuration.timeout = .seconds(1)
        let client = TandemClient(urls: [node.url], configuration: configuration) { progress in
            // Stops the call between two attempts, as a suspension of the process does.
            if case .waits = progress { Thread.sleep(forTimeInterval: 1.5) }
        }
        defer { client.close() }
        let first = try await client.follow().first { _ in true }
        XCTAssertEqual(first?.id, 4)
    }

    func testFollowThrowsOnceAnOutageExceedsTheTimeout() async throws {
        for provider in [nil, TokenProvider { throw NoToken() }] {
            let client = client(try deadURL()) { ($0.timeout, $0.tokenProvider) = (.milliseconds(200), provider) }
            do {
                for try await message in client.follow() { XCTFail("unexpected \(message)") }
                XCTFail("the sequence ended without an error")
            } catch let error as TandemError {
                XCTAssertEqual(error.code, .unavailable)
            }
        }
    }
}
