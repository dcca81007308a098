import SocketTestSupport
import TandemClient
import XCTest

/// `send` never stores duplicates, and reports unknown outcomes.
class SendTests: TandemClientTestCase {
    func testSendReturnsTheStoredMessage() async throws {
        let node = try node { _, _ in .created(.example(id: 7)) }
        let message = try await client(node.url).send(from: "alice", to: "bob", content: "hello")
        XCTAssertEqual(message, .example(id: 7))
        let request = try XCTUnwrap(node.lastRequest)
        XCTAssertEqual(request.line, "POST /messages HTTP/1.1")
        XCTAssertTrue(request.head.contains("\r\nContent-Type: application/json\r\n"), request.head)
        let body = try JSONDecoder().decode([String: String].self, from: Data(request.body))
        XCTAssertEqual(body, ["sender": "alice", "recipient": "bob", "content": "hello"])
    }

    func testRequestIncludesCopiesKeyAndToken() async throws {
        let node = try node { _, _ in .created(.example(id: 7)) }
        let client = client(node.url + "/") { $0.token = "secret" }
        _ = try await client.send(from: "a", to: "b", content: "c", copies: 2, idempotencyKey: "k-1")
        let request = try XCTUnwrap(node.lastRequest)
        XCTAssertEqual(request.line, "POST /messages?copies=2 HTTP/1.1")
        XCTAssertTrue(request.head.contains("\r\nAuthorization: Bearer secret\r\n"), request.head)
        XCTAssertTrue(request.head.contains("\r\nIdempotency-Key: k-1\r\n"), request.head)
    }

    func testRejectionIncludesTheProblemDetails() async throws {
        let node = try node { _, _ in
            .problem(422, "invalid-field", outcome: "not-accepted", members: #","field":"sender""#)
        }
        let client = client(node.url)
        let error = try await failure { () throws(TandemError) in
            try await client.send(from: "", to: "bob", content: "x")
        }
        XCTAssertEqual(error.code, .rejected)
        XCTAssertEqual(error.problem?.status, 422)
        XCTAssertEqual(error.problem?.name, "invalid-field")
        XCTAssertEqual(error.problem?.title, "Title of invalid-field")
        XCTAssertEqual(error.problem?.detail, "Detail.")
        XCTAssertEqual(error.problem?.outcome, .notAccepted)
        XCTAssertEqual(error.problem?.field, "sender")
        XCTAssertEqual(node.lines.count, 1)
    }

    func testNotAcceptedWriteIsRetried() async throws {
        let node = try node { number, _ in
            number < 3
                ? .problem(503, "no-primary", outcome: "not-accepted", headers: ["Retry-After: 0"])
                : .created(.example(id: 9))
        }
        let message = try await client(node.url).send(from: "alice", to: "bob", content: "hello")
        XCTAssertEqual(message.id, 9)
        XCTAssertEqual(node.lines.count, 3)
    }

    func testNotAcceptedWriteIsRetriedOnTheNextNodeImmediately() async throws {
        let first = try node { _, _ in
            .problem(503, "no-quorum", outcome: "not-accepted", headers: ["Retry-After: 60"])
        }
        let second = try node { _, _ in .created(.example(id: 9)) }
        let client = client(first.url, second.url)
        _ = try await client.send(from: "alice", to: "bob", content: "hello")
        // The client now prefers the node that succeeded.
        _ = try await client.send(from: "alice", to: "bob", content: "hello")
        XCTAssertEqual(first.lines.count, 1)
        XCTAssertEqual(second.lines.count, 2)
    }

    func testG6SendFailsIfRetryAfterExceedsTheTimeout() async throws {
        let node = try node { _, _ in
            .problem(503, "no-primary", outcome: "not-accepted", headers: ["Retry-After: 60"])
        }
        let client = client(node.url)
        let error = try await failure { () throws(TandemError) in
            try await client.send(from: "alice", to: "bob", content: "hello")
        }
        XCTAssertEqual(error.code, .unavailable)
        XCTAssertEqual(error.problem?.name, "no-primary")
        XCTAssertEqual(node.lines.count, 1)
    }

    /// The idempotency key prevents duplicates.
    func testUnknownOutcomeIsRetriedWithTheSameKey() async throws {
        let answers: [ScriptedNode.Answer] = [
            .problem(504, "timed-out", outcome: "unknown"),
            .problem(500, "storage-failure"),
            // Responses from a proxy rather than the cluster.
            .respond("503 Service Unavailable", body: "<html>"),
            .respond("502 Bad Gateway"),
            .hangUp,
        ]
        for answer in answers {
            let first = try node { _, _ in answer }
            let second = try node { _, _ in .created(.example(id: 1)) }
            let client = client(first.url, second.url)
            let message = try await client.send(from: "alice", to: "bob", content: "hello")
            XCTAssertEqual(message.id, 1, "\(answer)")
            XCTAssertEqual(first.lines.count, 1, "\(answer)")
            let keys = [first, second].compactMap { $0.lastRequest?.field("Idempotency-Key") }
            XCTAssertEqual(keys.count, 2)
            XCTAssertEqual(Set(keys).count, 1, "\(keys)")
        }
    }

    func testLaterRejectionDoesNotHideAnUnknownOutcome() async throws {
        let node = try node { number, _ in
            number == 1
                ? .problem(504, "timed-out", outcome: "unknown")
                : .problem(503, "no-primary", outcome: "not-accepted", headers: ["Retry-After: 60"])
        }
        let client = client(node.url)
        let error = try await failure { () throws(TandemError) in
            try await client.send(from: "alice", to: "bob", content: "hello")
        }
        XCTAssertEqual(error.code, .outcomeUnknown)
        XCTAssertEqual(node.lines.count, 2)
    }

    func testTimeoutAfterSendingIsAnUnknownOutcome() async throws {
        let node = try node { _, _ in .silence }
        let client = client(node.url) {
            $0.attemptTimeout = .milliseconds(60)
            $0.timeout = .milliseconds(100)
        }
        let error = try await failure { () throws(TandemError) in
            try await client.send(from: "alice", to: "bob", content: "hello")
        }
        XCTAssertEqual(error.code, .outcomeUnknown)
    }

    func testNodeThatRefusesTheConnectionIsSkipped() async throws {
        let node = try node { _, _ in .created(.example(id: 3)) }
        let message = try await client(try deadURL(), node.url).send(from: "alice", to: "bob", content: "hello")
        XCTAssertEqual(message.id, 3)
    }

    func testSendIsUnavailableIfAllNodesRefuseConnections() async throws {
        let (one, other) = (try deadURL(), try deadURL())
        let client = client(one, other) { $0.timeout = .milliseconds(120) }
        let error = try await failure { () throws(TandemError) in
            try await client.send(from: "alice", to: "bob", content: "hello")
        }
        XCTAssertEqual(error.code, .unavailable)
        XCTAssertEqual(error.message, "connection refused by \(one) or \(other)")
        XCTAssertNil(error.problem)
    }

    func testFullDiskIsNotRetried() async throws {
        let node = try node { _, _ in .problem(507, "disk-full", outcome: "not-accepted") }
        let client = client(node.url)
        let error = try await failure { () throws(TandemError) in
            try await client.send(from: "alice", to: "bob", content: "hello")
        }
        XCTAssertEqual(error.code, .unavailable)
        XCTAssertEqual(node.lines.count, 1)
    }

    func testFullRecipientIsNotRetriedOnAnotherNode() async throws {
        let first = try node { _, _ in .problem(507, "recipient-full", outcome: "not-accepted") }
        let second = try node { _, _ in .problem(507, "recipient-full", outcome: "not-accepted") }
        let client = client(first.url, second.url)
        let error = try await failure { () throws(TandemError) in
            try await client.send(from: "alice", to: "bob", content: "hello")
        }
        XCTAssertEqual(error.code, .unavailable)
        XCTAssertEqual(error.problem?.name, "recipient-full")
        XCTAssertEqual([first.lines.count, second.lines.count], [1, 0])
    }

    func testCancellationEndsTheBackoff() async throws {
        let (asked, continuation) = AsyncStream.makeStream(of: Void.self)
        let node = try node { _, _ in
            continuation.yield()
            return .problem(503, "no-primary", outcome: "not-accepted", headers: ["Retry-After: 8"])
        }
        let client = client(node.url)
        let task = Task { () -> TandemError? in
            do throws(TandemError) {
                _ = try await client.send(from: "alice", to: "bob", content: "hello")
                return nil
            } catch {
                return error
            }
        }
        for await _ in asked { break }
        task.cancel()
        let error = await task.value
        XCTAssertNotNil(error)
        // The outcome is unknown if the task was cancelled before the response was read.
        XCTAssertTrue([.cancelled, .outcomeUnknown].contains(error?.code), "\(String(describing: error))")
    }

    func testSendOnAClosedClientFails() async throws {
        let node = try node { _, _ in .created(.example(id: 3)) }
        let client = client(node.url)
        client.close()
        let error = try await failure { () throws(TandemError) in
            try await client.send(from: "alice", to: "bob", content: "hello")
        }
        XCTAssertEqual(error.code, .closed)
    }

    func testResponseThatIsCutInItsHeadersIsRetried() async throws {
        let first = try node { _, _ in .cut("HTTP/1.1 201 Created\r\nContent-Type: application/json\r\n") }
        let second = try node { _, _ in .created(.example(id: 3)) }
        // Always use libcurl, because FoundationNetworking traps on such a response before it calls the transport.
        let client = TandemClient(urls: [first.url, second.url])
        defer { client.close() }
        let message = try await client.send(from: "alice", to: "bob", content: "hello")
        XCTAssertEqual(message.id, 3)
    }

    func testFailedHandshakeIsRetriedAndLeavesNoDoubt() async throws {
        // It closes each connection during the handshake.
        let broken = try TestServer { _ = $0.read(count: 1) }
        defer { broken.stop() }
        let full = try node { _, _ in .problem(507, "disk-full", outcome: "not-accepted") }
        let client = client("https://127.0.0.1:\(broken.port)", full.url) { $0.healthCheckInterval = nil }
        let error = try await failure { () throws(TandemError) in
            try await client.send(from: "alice", to: "bob", content: "hello")
        }
        XCTAssertGreaterThan(broken.connectionCount, 0)
        XCTAssertEqual(error.problem?.name, "disk-full")
        XCTAssertEqual(error.code, .unavailable)
    }

    func testTimeoutsCanBeArbitrarilyLong() async throws {
        let node = try node { _, _ in .created(.example(id: 3)) }
        let client = client(node.url) {
            $0.timeout = .seconds(Int.max)
            $0.attemptTimeout = .seconds(Int.max)
            $0.connectTimeout = .seconds(Int.max)
            $0.tokenProvider = TokenProvider {
                // This simulates a slow provider, during whose fetch the timer starts.
                try await Task.sleep(for: .milliseconds(50))
                return "token"
            }
        }
        let message = try await client.send(from: "alice", to: "bob", content: "hello")
        XCTAssertEqual(message.id, 3)
    }
}
