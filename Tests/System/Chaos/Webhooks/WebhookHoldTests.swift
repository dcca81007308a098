import SocketTestSupport
import Synchronization
import TandemClient
import TandemTesting
import XCTest

/// Receivers that are down, overloaded or hanging lose no message and stop no other.
final class WebhookHoldTests: WebhookTestCase {
    func testRetryAfterSuspendsTheConsumerUntilItsURLChanges() async throws {
        let receiver = try startReceiver { request, connection in
            guard let status = Int(request.path.dropFirst()) else { return connection.respond() }
            connection.respond("\(status) Later", headers: ["Retry-After: 600"])
        }
        let cluster = try await startNode(pushingTo: receiver.url)
        let client = cluster.client()
        for name in ["429", "503"] { try await subscribe(client, name: name, to: "\(receiver.url)/\(name)") }
        try await send(numbers(50), with: client)
        for name in ["429", "503"] { try await waitForHold(of: name, cause: "throttled", in: cluster) }
        // Without the hold, the others would post their backlog while this consumer does.
        _ = try await deadAfterDraining(subscribe(client, name: "quick", to: receiver.url + "/quick"))
        for name in ["429", "503"] {
            XCTAssertLessThanOrEqual(receiver.count(at: "/\(name)"), 2)
            let failure = try await firstFailure(of: client.consumer(name))
            XCTAssertEqual(failure.state, .waiting)
            XCTAssertEqual(failure.reason, "consumer held: HTTP \(name)")
        }
        try await subscribe(client, name: "429", to: receiver.url + "/new")
        try await eventually("the backlog at the new URL") { receiver.count(at: "/new") >= 48 }
    }

    func testReceiverThatIsDownIsProbedAndGetsTheBacklogOnRecovery() async throws {
        let refusalsLeft = Mutex(3)
        let receiver = try startReceiver { _, connection in
            let isDown = refusalsLeft.withLock { left in
                left -= 1
                return left >= 0
            }
            connection.respond(isDown ? "502 Bad Gateway" : "200 OK")
        }
        let cluster = try await startNode(pushingTo: receiver.url)
        let consumer = try await subscribe(cluster.client(), to: receiver.url)
        try await send(numbers(50), with: cluster.client())
        try await waitForHold(cause: "unavailable", in: cluster)
        let dead = try await deadAfterDraining(consumer)
        XCTAssertEqual(dead, 0)
        XCTAssertEqual(receiver.requests.count, 53)
    }

    func testMessagesThatAlwaysFailDoNotBlockTheOthers() async throws {
        let receiver = try startReceiver { request, connection in
            guard request.content != "hang" else { return }
            connection.respond(request.content.hasSuffix("Poison") ? request.content : "200 OK")
        }
        let client = try await startNode(pushingTo: receiver.url).client()
        try await subscribe(client, to: receiver.url) {
            $0.attempts = 0
            $0.lease = .seconds(600)
        }
        try await send(["hang", "500 Poison", "429 Poison"] + numbers(50), with: client)
        try await eventually("the other messages") { receiver.requests.count { Int($0.content) != nil } == 50 }
    }

    func testStatus502ForOneGroupOfAnOrderedConsumerDoesNotStopTheOthers() async throws {
        let receiver = try startReceiver { $1.respond($0.content == "bad" ? "502 Bad Gateway" : "200 OK") }
        let client = try await startNode(pushingTo: receiver.url).client()
        let consumer = try await subscribe(client, to: receiver.url) {
            ($0.ordered, $0.attempts, $0.backoff) = (true, 2, [.milliseconds(10)])
        }
        let messages = [("a", "bad"), ("a", "next")] + numbers(12).map { ("b", $0) }
        _ = try await client.send(
            messages.map { group, content in
                var message = OutgoingMessage(sender: "test", recipient: "jobs", content: content)
                message.group = group
                return message
            }
        )
        let dead = try await deadAfterDraining(consumer)
        XCTAssertEqual(dead, 1)
        let contents = receiver.requests.map(\.content)
        XCTAssertEqual(contents.filter { Int($0) != nil }, numbers(12))
        XCTAssertEqual(contents.last { Int($0) == nil }, "next")
    }

    func testHungWebhooksDoNotBlockAnotherConsumerOnTheSameOrigin() async throws {
        let receiver = try startReceiver { if $0.path == "/quick" { $1.respond() } }
        let client = try await startNode(pushingTo: receiver.url).client()
        try await send(numbers(20), with: client)
        for name in numbers(40) {
            try await subscribe(client, name: name, to: "\(receiver.url)/\(name)") { $0.lease = .seconds(600) }
        }
        try await eventually("a request of each") { Set(receiver.requests.map(\.path)).count == 40 }
        let dead = try await deadAfterDraining(subscribe(client, to: receiver.url + "/quick"))
        XCTAssertEqual(dead, 0)
        XCTAssertEqual(receiver.count(at: "/quick"), 20)
    }

    func testHungHTTPSReceiverGetsFewConnectionsAndCountsNoAttempt() async throws {
        let silent = try TestServer { $0.waitForEnd() }
        addTeardownBlock { silent.stop() }
        let origin = "https://127.0.0.1:\(silent.port)"
        let cluster = try await startNode(pushingTo: origin)
        let consumer = try await subscribe(cluster.client(), to: origin) {
            $0.maxLeased = 64
            $0.lease = .seconds(1)
        }
        try await send(numbers(64), with: cluster.client())
        try await waitForHold(cause: "unreachable", in: cluster)
        let failure = try await firstFailure(of: consumer)
        XCTAssertEqual(failure.state, .waiting)
        XCTAssertLessThan(silent.connectionCount, 8)
    }
}
