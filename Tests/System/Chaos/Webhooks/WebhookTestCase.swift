import Foundation
import SocketTestSupport
import Synchronization
import TandemClient
import TandemHTTPClient
import TandemHTTPTransport
import TandemTesting
import XCTest

/// A webhook receiver on loopback that records its requests.
final class WebhookReceiver: Sendable {
    struct Request: Sendable {
        var path: String
        /// By lowercase name.
        var headers: [String: String]
        var body: [UInt8]
        var content: String
    }

    private final class Log: Sendable {
        let requests: Mutex<[Request]> = Mutex([])
    }

    private struct Body: Decodable {
        var content: String
    }

    let server: TestServer
    private let log: Log

    init(respond: @escaping @Sendable (Request, TestConnection) -> Void) throws {
        let log = Log()
        self.log = log
        server = try TestServer { connection in
            while let raw = connection.readRequest() {
                let request = Self.parse(raw)
                log.requests.withLock { $0.append(request) }
                respond(request, connection)
            }
        }
    }

    var url: String { server.url }
    var requests: [Request] { log.requests.withLock { $0 } }

    func count(at path: String) -> Int { requests.count { $0.path == path } }

    private static func parse(_ raw: TestConnection.Request) -> Request {
        var headers: [String: String] = [:]
        for line in raw.head.split(separator: "\r\n").dropFirst() {
            let parts = line.split(separator: ": ", maxSplits: 1)
            headers[parts[0].lowercased()] = parts.dropFirst().joined()
        }
        let content = (try? JSONDecoder().decode(Body.self, from: Data(raw.body)))?.content ?? "not a message"
        return Request(
            path: String(raw.line.split(separator: " ")[1]),
            headers: headers,
            body: raw.body,
            content: content
        )
    }
}

/// Tests of push consumers, with real nodes and real receivers.
class WebhookTestCase: ChaosTestCase {
    static let key: [UInt8] = Array(repeating: 7, count: 32)

    func startReceiver(
        respond: @escaping @Sendable (WebhookReceiver.Request, TestConnection) -> Void = { $1.respond() }
    ) throws -> WebhookReceiver {
        let receiver = try WebhookReceiver(respond: respond)
        addTeardownBlock { receiver.server.stop() }
        return receiver
    }

    func startNode(pushingTo origins: String...) async throws -> ThrowawayCluster {
        try await startCluster(nodes: 1, flags: origins.map { "--push-to=\($0)" })
    }

    /// Creates a push consumer for the recipient `jobs`. One counted failure makes a message dead.
    @discardableResult
    func subscribe(
        _ client: TandemClient,
        name: String = "hook",
        to url: String,
        configure: (inout TandemConsumer.Settings) -> Void = { _ in }
    ) async throws -> TandemConsumer {
        var settings = TandemConsumer.Settings(recipient: "jobs", attempts: 1)
        settings.push = TandemConsumer.Push(url: url, secrets: ["whsec_" + Data(Self.key).base64EncodedString()])
        configure(&settings)
        let consumer = client.consumer(name)
        _ = try await consumer.set(settings)
        return consumer
    }

    func send(_ contents: [String], with client: TandemClient) async throws {
        _ = try await client.send(contents.map { OutgoingMessage(sender: "test", recipient: "jobs", content: $0) })
    }

    func numbers(_ count: Int) -> [String] { (0..<count).map { "\($0)" } }

    func eventually(_ what: String, within time: Duration = .seconds(60), _ condition: () async throws -> Bool)
        async throws
    {
        let deadline = ContinuousClock.now + time
        while try await !condition() {
            guard ContinuousClock.now < deadline else { throw LoadError(description: "timed out waiting for \(what)") }
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    /// Waits until every message is acknowledged or dead, and returns the number of dead ones.
    func deadAfterDraining(_ consumer: TandemConsumer, within time: Duration = .seconds(60)) async throws -> Int {
        try await eventually("\(consumer.name) to drain", within: time) {
            let status = try await consumer.status()
            return status.unread == 0 && status.leased == 0 && status.waiting == 0
        }
        return try await consumer.status().dead
    }

    /// Waits until an open message has a reason, and returns that message.
    func firstFailure(of consumer: TandemConsumer) async throws -> TandemConsumer.OpenMessage {
        var found: TandemConsumer.OpenMessage?
        try await eventually("a failure of \(consumer.name)") {
            found = try await consumer.openMessages().first { $0.reason != nil }
            return found != nil
        }
        return try XCTUnwrap(found)
    }

    func waitForHold(of name: String = "hook", cause: String, in cluster: ThrowawayCluster) async throws {
        let client = HTTPClient(name: "metrics")
        defer { client.close() }
        let sample = "tandem_push_held{consumer=\"\(name)\",cause=\"\(cause)\"} 1"
        try await eventually(sample) {
            let response = try await client.send(HTTPClientRequest(url: cluster.urls[0] + "/metrics"))
            return String(decoding: response.body, as: UTF8.self).contains(sample)
        }
    }
}
