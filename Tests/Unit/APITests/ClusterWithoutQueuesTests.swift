import APITestSupport
import Foundation
import HTTPTypes
import Logging
import SocketTestSupport
import TandemHTTPClient
import TandemHTTPServer
import TandemHTTPTransport
import TandemMessageIndex
import TandemNodeAPI
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemSharedAPI
import TandemStorage
import XCTest

/// Two voters and a witness with real disks and sockets, and with only the routes of `NodeAPI`.
final class ClusterWithoutQueuesTests: XCTestCase {
    private let root = FileManager.default.temporaryDirectory.path + "/tandem-plain-\(UUID())"
    private let client = HTTPClient(name: "test")
    private var reservations: [Int32] = []
    private var nodes: [String: PlainNode] = [:]

    override func setUpWithError() throws {
        let kinds: [(String, Membership.Member.Kind)] = [("a", .voter), ("b", .voter), ("w", .witness)]
        let ports = try kinds.map { _ in try reservePort() }
        let members = zip(kinds, ports).map { member, port in
            ListedMember(id: NodeID(member.0), kind: member.1, url: "http://127.0.0.1:\(port)")
        }
        try FileManager.default.createDirectory(atPath: root, withIntermediateDirectories: true)
        for (member, port) in zip(members, ports) {
            let name = member.id.rawValue
            nodes[name] = try PlainNode(member, of: members, port: port, path: "\(root)/\(name)")
        }
    }

    override func tearDownWithError() throws {
        client.close()
        for node in nodes.values { try node.stop() }
        for descriptor in reservations { close(descriptor) }
        try FileManager.default.removeItem(atPath: root)
    }

    func testTheClusterSendsListsStreamsAndFailsOver() async throws {
        try await send("one", to: "w", copies: 2)
        let primary = try await leader(knownTo: "w")
        let backup = primary == "a" ? "b" : "a"
        let (local, relayed) = (try await follow(on: backup), try await follow(on: "w"))
        try await send("two", to: backup, copies: 2)
        try await expect("two", in: local)
        try await expect("two", in: relayed)
        for name in nodes.keys {
            let listed = try await contents(on: name)
            XCTAssertEqual(listed, ["one", "two"], name)
        }

        try nodes.removeValue(forKey: primary)?.stop()
        try await send("three", to: "w", copies: 1)
        try await expect("three", in: local)
        for name in nodes.keys {
            let (listed, successor) = (try await contents(on: name), try await leader(knownTo: name))
            XCTAssertEqual(listed, ["one", "two", "three"], name)
            XCTAssertEqual(successor, backup, name)
        }

        let (metrics, consumers) = (try await get("/metrics", on: backup), try await get("/consumers", on: backup))
        XCTAssertEqual(metrics.status, 200)
        XCTAssertEqual(consumers.status, 404)
    }

    /// Keeps the port bound, so that no other process takes it. The node can still listen on it.
    private func reservePort() throws -> UInt16 {
        let (descriptor, port) = try Socket.deadPort()
        reservations.append(descriptor)
        var isOn: Int32 = 1
        XCTAssertEqual(setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &isOn, socklen_t(MemoryLayout<Int32>.size)), 0)
        return port
    }

    private func url(_ target: String, on name: String) throws -> String { try XCTUnwrap(nodes[name]).url + target }

    /// Retries while the cluster has no primary.
    private func respond(to request: HTTPClientRequest) async throws -> HTTPClientResponse {
        let deadline = ContinuousClock.now + .seconds(60)
        while true {
            let response = try await client.send(request)
            guard [503, 504].contains(response.status.code), ContinuousClock.now < deadline else { return response }
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    private func get(_ target: String, on name: String) async throws -> Reply {
        let response = try await respond(to: HTTPClientRequest(url: url(target, on: name)))
        return Reply(status: response.status.code, headers: response.headers, body: response.body)
    }

    private func send(_ content: String, to name: String, copies: Int) async throws {
        let request = HTTPClientRequest(
            method: .post,
            url: try url("/messages?copies=\(copies)", on: name),
            headers: [.contentType: "application/json", .idempotencyKey: content],
            body: Array(#"{"sender":"alice","recipient":"bob","content":"\#(content)"}"#.utf8)
        )
        let response = try await respond(to: request)
        XCTAssertEqual(response.status.code, 201, String(decoding: response.body, as: UTF8.self))
    }

    private func contents(on name: String) async throws -> [String?] {
        let page = try await get("/messages?recipient=bob", on: name).object()
        return try XCTUnwrap(page["messages"] as? [[String: Any]]).map { $0["content"] as? String }
    }

    private func leader(knownTo name: String) async throws -> String {
        let status = try await get("/status", on: name).object()
        return try XCTUnwrap((status["leader"] as? [String: Any])?["id"] as? String)
    }

    private func follow(on name: String) async throws -> HTTPClientStream {
        let request = HTTPClientRequest(
            url: try url("/messages?recipient=bob&after=0", on: name),
            headers: [.accept: "text/event-stream"],
            streaming: HTTPClientRequest.Streaming(mediaType: "text/event-stream", silenceMax: .seconds(60))
        )
        let response = try await respond(to: request)
        return try XCTUnwrap(response.stream)
    }

    private func expect(_ content: String, in stream: HTTPClientStream) async throws {
        // Heartbeats keep a stream open, so its idle timeout is no deadline.
        let deadline = Task {
            try await Task.sleep(for: .seconds(60))
            stream.cancel()
        }
        defer { deadline.cancel() }
        var text = ""
        while let bytes = await stream.next() {
            text += String(decoding: bytes, as: UTF8.self)
            if text.contains(#""content":"\#(content)""#) { return }
        }
        XCTFail("the stream ended without \(content): \(text)")
    }
}

/// A running node without a `QueueFeature`.
private struct PlainNode {
    let url: String
    private let directory: DataDirectory
    private let store: MessageIndexStore?
    private let peers: HTTPClient
    private let replica: NodeRuntime
    private let server: NodeServer

    init(_ member: ListedMember, of members: [ListedMember], port: UInt16, path: String) throws {
        let logger = Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() })
        var storage = StorageSettings()
        storage.segmentBytes = 1 << 20
        storage.firstSegmentBytes = 1 << 18
        storage.reserveBytes = 1 << 16
        url = member.url
        directory = try DataDirectory.open(
            on: RealDisk(path: path),
            node: member.id,
            incarnation: Incarnation(.random(in: 1 ... .max)),
            start: .random(in: 1 ... .max),
            settings: storage
        )
        store = try member.kind == .witness ? nil : directory.openIndex(path: path + "/view.db")
        peers = HTTPClient(name: "peers")
        // A long timeout, so that a busy machine does not cause an election.
        let settings = RaftSettings(electionTimeout: .seconds(1))
        replica = NodeRuntime(
            configuration: NodeConfiguration(
                id: member.id,
                url: url,
                members: members,
                settings: settings,
                seed: UInt64(port)
            ),
            directory: directory,
            store: store,
            client: peers,
            logger: logger,
            onFailure: { XCTFail("\(path): \($0)") }
        )
        let api = APIConfiguration(server: HTTPServerConfiguration(port: port), advertisedURL: url, version: "1.2.3")
        server = NodeServer(configuration: api, service: replica, logger: logger)
        _ = try server.start()
        replica.start()
    }

    /// Stops without transferring leadership.
    func stop() throws {
        server.stop()
        replica.stop()
        peers.close()
        try store?.close()
        try directory.close()
    }
}
