import APITestSupport
import HTTPTypes
import Logging
import OpenAPITestSupport
import TandemHTTPClient
import TandemHTTPTransport
import TandemQueueAPI
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemHTTPServer
@testable import TandemNodeAPI
@testable import TandemSharedAPI

/// Sends requests to a server with a fake replica: directly, or over a socket if a subclass sets `isLive`.
class APITestCase: XCTestCase {
    let replica = FakeReplica()
    let sender = FakeSender()
    var configuration = APIConfiguration(
        server: HTTPServerConfiguration(),
        advertisedURL: "http://node.example:12345",
        version: "1.2.3"
    )
    var transport = Transport.plain
    var logger = Logger(label: "test")
    private(set) lazy var lifecycle = Lifecycle()
    private(set) lazy var router: Router = {
        let relay = Relay(configuration, replica: replica, sender: sender, waitingSender: sender)
        let node = NodeContext(relay: relay, lifecycle: lifecycle, logger: logger)
        let peers = PeerHandler(replica: replica, limit: configuration.peerTimeout)
        return Routes.router(node, peers: peers, queues: NodeQueues(node: node, replica: replica))
    }()

    /// Whether requests go to a running server over a loopback socket.
    class var isLive: Bool { false }
    private var isLive: Bool { Self.isLive }
    /// Whether to skip checking responses against openapi.yaml, for example because a test fakes the primary.
    class var passesOn: Bool { false }
    private var live: (server: NodeServer, client: HTTPClient, url: String)?

    override func tearDown() async throws {
        live?.client.close()
        live?.server.drain(grace: .seconds(2))
        live?.server.stop()
        live = nil
    }

    private func askLive(
        _ method: HTTPRequest.Method,
        _ target: String,
        _ headers: HTTPFields,
        bytes: [UInt8]
    ) async throws -> Reply {
        if live == nil {
            let server = NodeServer(configuration: configuration, service: replica, logger: Logger(label: "test")) {
                NodeQueues(node: $0, replica: replica)
            }
            live = (server, HTTPClient(name: "test"), "http://127.0.0.1:\(try server.start())")
        }
        let (_, client, url) = try XCTUnwrap(live)
        let response = try await client.send(
            HTTPClientRequest(method: method, url: url + target, headers: headers, body: bytes, timeout: .seconds(10))
        )
        return Reply(status: response.status.code, headers: response.headers, body: response.body)
    }

    static let json: HTTPFields = [.contentType: "application/json"]
    static let draft = #"{"sender":"alice","recipient":"bob","content":"hello"}"#

    /// Sends a request and returns its response. Fails if the handler does not respond immediately.
    func ask(
        _ method: HTTPRequest.Method,
        _ target: String,
        _ headers: HTTPFields = [:],
        _ body: String = ""
    ) async throws -> Reply {
        try await ask(method, target, headers, bytes: Array(body.utf8))
    }

    func ask(
        _ method: HTTPRequest.Method,
        _ target: String,
        _ headers: HTTPFields = [:],
        bytes: [UInt8]
    ) async throws -> Reply {
        let reply =
            isLive
            ? try await askLive(method, target, headers, bytes: bytes)
            : try askDirectly(method, target, headers, bytes: bytes)
        if Self.passesOn { return reply }
        XCTAssertEqual(
            try Self.check.get().mistakes(
                of: method.rawValue,
                target,
                status: reply.status,
                headers: reply.headers,
                body: reply.body
            ),
            []
        )
        return reply
    }

    private func askDirectly(
        _ method: HTTPRequest.Method,
        _ target: String,
        _ headers: HTTPFields,
        bytes: [UInt8]
    ) throws -> Reply {
        let exchange = try exchange(method, target, headers, bytes: bytes)
        let response = try XCTUnwrap(exchange.response, "\(method) \(target) was not answered")
        let hasBody = method != .head && response.mayHaveBody
        return Reply(status: response.status.code, headers: response.headers, body: hasBody ? response.body : [])
    }

    /// Checks every response against openapi.yaml.
    nonisolated(unsafe) private static let check = Result { try ResponseCheck() }

    /// `POST /messages` with a valid message.
    func send(_ query: String = "", _ headers: HTTPFields = [:]) async throws -> Reply {
        try await ask(.post, "/messages\(query)", Self.json + headers, Self.draft)
    }

    /// Starts a request without waiting for its response.
    func exchange(
        _ method: HTTPRequest.Method,
        _ target: String,
        _ headers: HTTPFields = [:],
        bytes: [UInt8] = []
    ) throws -> FakeExchange {
        let exchange = FakeExchange(try .reading(method, target, headers: headers, body: bytes, transport: transport))
        router.handle(exchange)
        return exchange
    }

    func eventually(file: StaticString = #filePath, line: UInt = #line, _ condition: () -> Bool) {
        let deadline = ContinuousClock.now + .seconds(30)
        while !condition(), .now < deadline { usleep(1000) }
        XCTAssertTrue(condition(), file: file, line: line)
    }

    /// Checks a problem's format, status and type.
    func assertProblem(
        _ reply: Reply,
        _ status: Int,
        _ name: String,
        outcome: String? = nil,
        file: StaticString = #filePath,
        line: UInt = #line
    ) throws {
        XCTAssertEqual(reply.status, status, reply.text, file: file, line: line)
        XCTAssertEqual(reply.header("Content-Type"), "application/problem+json", file: file, line: line)
        let body = try reply.object()
        XCTAssertEqual(body["type"] as? String, "/problems/\(name)", file: file, line: line)
        XCTAssertEqual(body["status"] as? Int, status, file: file, line: line)
        XCTAssertEqual(body["outcome"] as? String, outcome, file: file, line: line)
        XCTAssertFalse(try XCTUnwrap(body["title"] as? String).isEmpty, file: file, line: line)
        XCTAssertFalse(try XCTUnwrap(body["detail"] as? String).isEmpty, file: file, line: line)
        XCTAssertEqual(reply.header("Retry-After"), status == 503 ? "1" : nil, file: file, line: line)
    }
}

func + (left: HTTPFields, right: HTTPFields) -> HTTPFields {
    var fields = left
    for field in right { fields.append(field) }
    return fields
}

extension Primary {
    static let b = Primary(id: "b", url: "http://127.0.0.1:12346")
    static let c = Primary(id: "c", url: "http://127.0.0.1:12347")
}
