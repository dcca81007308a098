import APITestSupport
import Glibc
import HTTPTypes
import Logging
import SocketTestSupport
import TandemBroker
import TandemHTTPClient
import TandemHTTPServer
import TandemHTTPTransport
import TandemQueueAPI
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemNodeAPI
@testable import TandemNodeRuntime
@testable import TandemSharedAPI

/// Two local nodes, one of which forwards to the other over a real connection.
final class ForwardingTests: XCTestCase {
    private let (backup, primary) = (FakeReplica(), FakeReplica())
    private let client = HTTPClient(name: "test")
    private var servers: [NodeServer] = []
    private var primaryURL = ""
    private var backupURL = ""

    override func setUp() async throws {
        primaryURL = try start(primary)
        backupURL = try start(backup)
        backup.update { $0.status.nodeID = "b" }
    }

    override func tearDown() async throws {
        client.close()
        for server in servers {
            server.drain(grace: .seconds(2))
            server.stop()
        }
    }

    private func start(_ replica: FakeReplica) throws -> String {
        let configuration = APIConfiguration(
            server: HTTPServerConfiguration(),
            advertisedURL: "http://node.example:1",
            version: "1.2.3",
            hold: .milliseconds(300),
            forwardRetryInterval: .milliseconds(10)
        )
        let server = NodeServer(configuration: configuration, service: replica, logger: Logger(label: "test")) {
            NodeQueues(node: $0, replica: replica)
        }
        servers.append(server)
        return "http://127.0.0.1:\(try server.start())"
    }

    private func pointBackup(at url: String, times: Int = 1) {
        let reason = NotAccepted.notPrimary(Primary(id: "a", url: url))
        backup.follow(Primary(id: "a", url: url))
        backup.update { state in
            state.writeOutcomes = Array(repeating: .notAccepted(reason), count: times)
            state.readOutcomes = Array(repeating: .notAccepted(reason), count: times)
        }
    }

    private func send(_ query: String = "") async throws -> HTTPClientResponse {
        try await client.send(
            HTTPClientRequest(
                method: .post,
                url: "\(backupURL)/messages\(query)",
                headers: APITestCase.json,
                body: Array(APITestCase.draft.utf8),
                timeout: .seconds(10)
            )
        )
    }

    func testAWriteToTheBackupIsStoredByThePrimary() async throws {
        pointBackup(at: primaryURL)
        let response = try await send("?copies=2")
        XCTAssertEqual(response.status, .created)
        XCTAssertEqual(response.headers[.location], "/messages/1")
        XCTAssertEqual(response.headers[.durability], "fsync; copies=2")
        XCTAssertEqual(response.headers[.primary], primaryURL)
        XCTAssertEqual(response.headers[fields: .date].count, 1)
        XCTAssertEqual(response.headers[fields: .contentLength].count, 1)
        XCTAssertEqual(primary.read(\.proposals).map(\.copies), [2])
        XCTAssertEqual(primary.read(\.messages).map(\.content), ["hello"])
    }

    func testAReadOfTheBackupIsAnsweredByThePrimary() async throws {
        primary.store("only there")
        pointBackup(at: primaryURL)
        let response = try await client.send(
            HTTPClientRequest(url: "\(backupURL)/messages?recipient=bob", timeout: .seconds(10))
        )
        XCTAssertEqual(response.status, .ok)
        XCTAssertTrue(String(decoding: response.body, as: UTF8.self).contains("only there"))
        XCTAssertEqual(response.headers[.primary], primaryURL)
    }

    func testRefusedConnectionToPrimaryIsReportedAndReturns503() async throws {
        // Keep the port bound, so that no other process can listen on it.
        let (descriptor, port) = try Socket.deadPort()
        defer { close(descriptor) }
        pointBackup(at: "http://127.0.0.1:\(port)", times: 10_000)
        let response = try await send()
        XCTAssertEqual(response.status, .serviceUnavailable)
        let body = String(decoding: response.body, as: UTF8.self)
        XCTAssertTrue(body.contains(#""outcome":"not-accepted""#), body)
        XCTAssertEqual(Set(backup.read(\.refusals)), ["a"])
    }

    func testOnlyAPrimaryOfTheSameClusterServesForwardedRequests() async throws {
        let own = ClusterID(high: 1, low: 2)
        backup.update { $0.status.clusterID = own }
        primary.update { $0.status.clusterID = ClusterID(high: 3, low: 4) }
        pointBackup(at: primaryURL, times: 10_000)
        let write = try await send()
        let read = try await client.send(HTTPClientRequest(url: "\(backupURL)/messages", timeout: .seconds(10)))
        XCTAssertEqual([write.status, read.status], [.serviceUnavailable, .serviceUnavailable])
        XCTAssertEqual(primary.read(\.proposals).count, 0)

        primary.update { $0.status.clusterID = own }
        let accepted = try await send()
        XCTAssertEqual(accepted.status, .created)
        XCTAssertNil(accepted.headers[.cluster], "the client may be anonymous")
    }

    func testNodesThatForwardToEachOtherDoNotLoop() async throws {
        pointBackup(at: primaryURL, times: 10_000)
        primary.update { [backupURL] in
            $0.writeOutcomes = Array(
                repeating: .notAccepted(.notPrimary(Primary(id: "b", url: backupURL))),
                count: 10_000
            )
        }
        let response = try await send()
        XCTAssertEqual(response.status, .serviceUnavailable)
        XCTAssertEqual(backup.read(\.proposals).count, primary.read(\.proposals).count)
    }
}
