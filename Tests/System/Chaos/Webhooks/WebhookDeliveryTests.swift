import Foundation
import Glibc
import SocketTestSupport
import Synchronization
import TandemClient
import TandemSecurity
import TandemTesting
import XCTest

/// What a node sends to a receiver, and what it makes of each response.
final class WebhookDeliveryTests: WebhookTestCase {
    func testAMessageIsSignedAndRetriedWithTheSameIDUntilItIsDead() async throws {
        let receiver = try startReceiver { $1.respond($0.content == "bad" ? "500 Error" : "200 OK") }
        let client = try await startNode(pushingTo: receiver.url).client()
        let consumer = try await subscribe(client, to: receiver.url + "/hook") {
            $0.attempts = 3
            $0.backoff = [.milliseconds(10)]
        }
        try await send(["Zoë", "bad"], with: client)
        let dead = try await deadAfterDraining(consumer)
        XCTAssertEqual(dead, 1)
        XCTAssertEqual(receiver.requests.map(\.content).sorted(), ["Zoë", "bad", "bad", "bad"])
        XCTAssertEqual(Set(receiver.requests.map { $0.headers["webhook-id"] }).count, 2)
        for request in receiver.requests {
            let id = try XCTUnwrap(request.headers["webhook-id"])
            let time = try XCTUnwrap(request.headers["webhook-timestamp"])
            let signature = Crypto.hmac(Array("\(id).\(time).".utf8) + request.body, key: Self.key)
            XCTAssertEqual(request.headers["webhook-signature"], "v1," + Data(signature).base64EncodedString())
        }
        let failure = try await firstFailure(of: consumer)
        XCTAssertEqual(failure.reason, "HTTP 500")
    }

    func testStatusCodeDecidesTheResultRegardlessOfTheResponseBody() async throws {
        let receiver = try startReceiver { request, connection in
            switch request.content {
            case "large": connection.respond(body: String(repeating: "x", count: 2 << 20))
            case "open": connection.write("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n")
            default:
                connection.write("HTTP/1.1 \(request.content) Cut\r\nContent-Length: 100\r\n\r\nx")
                connection.shutDown()
            }
        }
        let client = try await startNode(pushingTo: receiver.url).client()
        let consumer = try await subscribe(client, to: receiver.url) { $0.lease = .seconds(600) }
        try await send(["large", "open", "200", "422"], with: client)
        let dead = try await deadAfterDraining(consumer)
        XCTAssertEqual(dead, 1)
        XCTAssertEqual(receiver.requests.count, 4)
        let failure = try await firstFailure(of: consumer)
        XCTAssertEqual(failure.reason, "HTTP 422")
    }

    func testQueuesTimeoutEndsTheRequest() async throws {
        let closed = expectation(description: "the node closes the connection")
        closed.assertForOverFulfill = false
        let receiver = try startReceiver { _, connection in if connection.readRequest() == nil { closed.fulfill() } }
        let client = try await startNode(pushingTo: receiver.url).client()
        let consumer = try await subscribe(client, to: receiver.url) {
            $0.lease = .seconds(600)
            $0.timeout = .seconds(1)
        }
        try await send(["hangs"], with: client)
        await fulfillment(of: [closed], timeout: 20)
        let dead = try await deadAfterDraining(consumer)
        XCTAssertEqual(dead, 1)
    }

    func testStatus410PausesTheConsumerWithoutUsingAnAttempt() async throws {
        let receiver = try startReceiver { $1.respond($0.path == "/old" ? "410 Gone" : "200 OK") }
        let client = try await startNode(pushingTo: receiver.url).client()
        let consumer = try await subscribe(client, to: receiver.url + "/old")
        try await send(numbers(10), with: client)
        try await eventually("the pause") { try await consumer.status().settings.paused }
        try await subscribe(client, to: receiver.url + "/new")
        try await consumer.update { $0.paused = false }
        let dead = try await deadAfterDraining(consumer)
        XCTAssertEqual(dead, 0)
        XCTAssertEqual(receiver.count(at: "/new"), 10)
    }

    func testFailureReasonsAndLogsOmitTheWebhookPath() async throws {
        let receiver = try startReceiver { if $0.path.hasPrefix("/cut") { $1.shutDown() } }
        let (descriptor, port) = try Socket.deadPort()
        defer { close(descriptor) }
        let closed = "http://127.0.0.1:\(port)"
        let cluster = try await startNode(pushingTo: receiver.url, closed)
        let client = cluster.client()
        try await send(["x"], with: client)
        let cases: [(name: String, origin: String, reason: String)] = [
            ("cut", receiver.url, "Empty reply from server"), ("slow", receiver.url, "request timed out"),
            ("closed", closed, "consumer held: connection refused"),
        ]
        for (name, origin, reason) in cases {
            let consumer = try await subscribe(client, name: name, to: "\(origin)/\(name)/PRIVATE?key=PRIVATE") {
                if name == "slow" { $0.lease = .seconds(1) }
            }
            let failure = try await firstFailure(of: consumer)
            XCTAssertEqual(failure.reason, reason)
            XCTAssertEqual(failure.state == .dead, name != "closed", name)
        }
        try await waitForHold(of: "closed", cause: "unreachable", in: cluster)
        XCTAssertTrue(cluster.log(of: "a").contains("holding a push consumer"))
        XCTAssertFalse(cluster.log(of: "a").contains("PRIVATE"))
    }

    func testWebhookURLInAReasonStoredByVersion020IsHidden() async throws {
        let client = try await startNode().client()
        var settings = TandemConsumer.Settings(recipient: "jobs", attempts: 1)
        let consumer = client.consumer("old")
        _ = try await consumer.set(settings)
        let shown: [String: String] = [
            "POST https://hooks.test/PRIVATE?key=a:b: connection refused": "connection refused",
            "POST HTTP://hooks.test/PRIVATE/cut-after-200-byt": "the request failed",
            "POST failed: see the log": "POST failed: see the log",
        ]
        try await send(Array(shown.keys), with: client)
        for delivery in try await consumer.lease(max: shown.count) {
            try await consumer.nack([delivery], reason: delivery.message.content)
        }
        var reasons: [String: String] = [:]
        for try await open in consumer.openMessages() { reasons[open.message.content] = open.reason }
        XCTAssertEqual(reasons, shown)

        let copies = client.consumer("copies")
        _ = try await copies.set(TandemConsumer.Settings(recipient: "failed"))
        settings.deadTo = "failed"
        _ = try await consumer.set(settings)
        try await eventually("the copies") { try await copies.unread().count == shown.count }
        for copy in try await copies.unread() { XCTAssertEqual(copy.dead?.reason, shown[copy.content]) }
    }

    /// The receiver is a secured node. The sender has its own `/etc/ssl/certs`, in a mount namespace.
    func testPrivateCABecomesTrustedWithoutARestart() async throws {
        let unshare = ["unshare", "--map-root-user", "--mount"]
        let probe = try Shell.result(of: unshare + ["true"])
        try XCTSkipUnless(probe.status == 0, "namespaces are not available: \(probe.errors)")
        let receiver = try await startCluster(nodes: 1, secured: true)
        let store = receiver.directory.appendingPathComponent("certs")
        try FileManager.default.createDirectory(at: store, withIntermediateDirectories: true)
        let launcher = unshare + ["sh", "-c", #"mount --bind "$0" /etc/ssl/certs && exec "$@""#, store.path]
        let sender = try await ThrowawayCluster.start(
            nodes: 1,
            witness: false,
            flags: ["--push-to", receiver.urls[0]],
            places: ["a": NodePlace(host: "127.0.0.1", launcher: launcher)]
        )
        addTeardownBlock { await sender.stop() }
        let token = try await receiver.token(for: "hook", scopes: ["send"])
        let url = receiver.urls[0] + "/messages?sender=hook&recipient=inbox&access_token=\(token)"
        let consumer = try await subscribe(sender.client(), to: url)
        try await send(["x"], with: sender.client())
        let reason = try await firstFailure(of: consumer).reason ?? ""
        XCTAssertTrue(reason.contains("add its CA to the system's trust store (/etc/ssl/certs)"), reason)

        let authority = try XCTUnwrap(receiver.authoritiesFile)
        try FileManager.default.copyItem(atPath: authority, toPath: store.path + "/receiver.pem")
        let dead = try await deadAfterDraining(consumer)
        XCTAssertEqual(dead, 0)
    }
}
