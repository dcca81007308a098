import Foundation
import TandemHTTPServer
import XCTest

@testable import TandemSecurity

final class TerminationTests: XCTestCase {
    private func makeServer(
        _ secret: Secret,
        configure: (inout HTTPServerConfiguration) -> Void = { _ in }
    ) throws -> ServerUnderTest {
        let credentials = try makeCredentials(secret)
        return try ServerUnderTest(self) {
            $0.credentials = credentials
            configure(&$0)
        } handler: {
            $0.tagConnection("tag")
            $0.respond(.text("\($0.request.transport)"))
        }
    }

    private func connectPeer(to server: ServerUnderTest, _ secret: Secret) throws -> RawClient {
        try RawClient(port: server.port, tls: asPeer(secret.signer.authority.issuePeer()))
    }

    private func post(_ client: RawClient, _ path: String = "/replicate", bytes: Int = 0) throws -> String {
        try client.send("POST \(path) HTTP/1.1\r\nHost: h\r\nContent-Length: \(bytes)\r\n\r\n")
        try client.send([UInt8](repeating: 65, count: bytes))
        return try client.reply().body
    }

    func testOnlyVerifiedPeersUseThePeerLoopAndItsBodyLimit() throws {
        let secret = try Secret.generate()
        let server = try makeServer(secret) { $0.bodyBytesMax = 10 }
        for (client, transport) in [
            (try server.connect(), "plain"), (try RawClient(port: server.port, tls: .init()), "tls"),
        ] {
            XCTAssertEqual(try post(client), transport)
            XCTAssertEqual(try post(client, bytes: 11), "body_too_large")
        }
        XCTAssertEqual(try post(connectPeer(to: server, secret), bytes: 6 << 20), "peer")
        XCTAssertEqual(server.server.metrics.sum(\.connectionsTotal, of: .peers), 1)
        server.closedTags.wait(for: 3)
    }

    func testPeerServerNameRequiresPeerCertificateFromSameSecret() throws {
        let secret = try Secret.generate()
        let server = try makeServer(secret)
        let serverOnly = try secret.signer.authority.issueServer(names: [TLSName.peer], valid: 0...(1 << 33))
        for identity in [nil, try Secret.generate().signer.authority.issuePeer(), serverOnly] {
            for priority in ["NORMAL", "NORMAL:-VERS-TLS1.3"] {
                var options = try asPeer(identity)
                options.priority = priority
                XCTAssertThrowsError(try post(RawClient(port: server.port, tls: options)))
            }
        }
        server.wait(for: 6, of: "failed handshakes", \.failedHandshakesTotal)
        XCTAssertEqual(server.handled.all, [])
    }

    func testOldTLSVersionsAndRenegotiationAreRefused() throws {
        let server = try makeServer(.generate())
        XCTAssertThrowsError(try RawClient(port: server.port, tls: .init(priority: "NORMAL:-VERS-ALL:+VERS-TLS1.1")))
        let client = try RawClient(port: server.port, tls: .init(priority: "NORMAL:-VERS-TLS1.3"))
        XCTAssertEqual(try post(client), "tls")
        XCTAssertThrowsError(try client.tls?.handshake())
    }

    func testReservedConnectionsAreOnlyForVerifiedPeers() throws {
        let secret = try Secret.generate()
        let server = try makeServer(secret) { $0.connectionsMax = 1 }
        let first = try server.connect()
        XCTAssertEqual(try post(first), "plain")
        XCTAssertEqual(try post(server.connect()), "too_many_connections")
        XCTAssertEqual(try post(RawClient(port: server.port, tls: .init())), "too_many_connections")
        XCTAssertEqual(try post(connectPeer(to: server, secret)), "peer")
        XCTAssertEqual(try post(first), "plain")
    }

    func testPerAddressLimitExemptsPeersAndProxies() throws {
        let secret = try Secret.generate()
        let server = try makeServer(secret) { $0.connectionsPerAddressMax = 1 }
        let first = try RawClient(port: server.port, tls: .init())
        XCTAssertThrowsError(try post(server.connect()))
        XCTAssertThrowsError(try RawClient(port: server.port, tls: .init()))
        XCTAssertEqual(try post(connectPeer(to: server, secret), "/forwarded"), "peer")
        XCTAssertEqual(try post(first), "tls")
        XCTAssertEqual(server.server.metrics.addressLimitedTotal, 2)

        let network = try XCTUnwrap(IPNetwork("127.0.0.0/8"))
        let proxied = try makeServer(secret) { ($0.connectionsPerAddressMax, $0.proxies) = (1, [network]) }
        XCTAssertEqual(try [proxied.connect(), proxied.connect()].map { try post($0) }, ["proxy", "proxy"])
    }

    func testUnfinishedHandshakesExpire() throws {
        let server = try makeServer(.generate()) { $0.receiveTimeout = .milliseconds(100) }
        for hello: [UInt8] in [[22, 3, 1, 2, 0, 1], [22, 3, 1, 0, 4, 1, 0, 0, 0]] {
            let client = try server.connect()
            try client.send(hello)
            XCTAssertFalse(try client.rest().contains("HTTP"))
        }
        server.wait(for: 2, of: "failed handshakes", \.failedHandshakesTotal)
        server.wait(for: 0, of: "connections", \.connections)
    }

    func testDroppingSecretGenerationDisconnectsOnlyItsPeers() throws {
        let old = try Secret.generate().adding()
        let path = try temporaryFile(old.text)
        let credentials = try Credentials(secretFile: SecretFile(path: path))
        let server = try makeServer(old) { $0.credentials = credentials }
        let (oldPeer, newPeer) = (try connectPeer(to: server, old), try connectPeer(to: server, old.switching()))
        let client = try RawClient(port: server.port, tls: .init())
        for next in [try old.switching(), try old.switching().dropping()] {
            XCTAssertEqual(try [oldPeer, newPeer, client].map { try post($0) }, ["peer", "peer", "tls"])
            try next.text.write(toFile: path, atomically: true, encoding: .utf8)
            credentials.reload()
        }
        XCTAssertTrue(try oldPeer.isAtEnd())
        XCTAssertThrowsError(try post(connectPeer(to: server, old)))
        XCTAssertEqual(try [newPeer, client].map { try post($0) }, ["peer", "tls"])
    }

    func testDefaultAddressLimitIsQuarterOfTotal() throws {
        let server = try makeServer(.generate()) {
            ($0.connectionsMax, $0.connectionsPerAddressMax, $0.scalesAddressLimit) = (8, 2000, true)
        }
        let clients = try [server.connect(), server.connect()]
        XCTAssertThrowsError(try post(server.connect()))
        XCTAssertEqual(try clients.map { try post($0) }, ["plain", "plain"])
    }

    func testForwardedRequestsMayUseHalfOfPeerReserve() throws {
        let secret = try Secret.generate()
        let server = try makeServer(secret) { ($0.connectionsMax, $0.connectionsReservedForPeers) = (1, 3) }
        var peers: [RawClient] = []
        for (path, expected) in [
            ("/a", "peer"), ("/a", "peer"), ("/a", "too_many_connections"), ("/replicate", "peer"),
        ] {
            peers.append(try connectPeer(to: server, secret))
            XCTAssertEqual(try peers.last.map { try post($0, path) }, expected)
        }
    }

    func testFullServerEvictsOldestUnauthenticatedConnection() throws {
        let secret = try Secret.generate()
        for tls in [nil, RawTLS.Options()] {
            let server = try makeServer(secret) { ($0.connectionsMax, $0.connectionsReservedForPeers) = (3, 1) }
            let served = try server.connect()
            XCTAssertEqual(try post(served), "plain")
            let silent = try [RawClient(port: server.port, tls: tls), server.connect(), server.connect()]
            XCTAssertEqual(try post(connectPeer(to: server, secret)), "peer")
            XCTAssertTrue(try silent[0].isAtEnd())
            XCTAssertEqual(try [served, silent[1]].map { try post($0) }, ["plain", "plain"])
        }
    }

    func testHealthCheckWithBodyCannotOccupyPeerReserve() throws {
        let server = try makeServer(.generate()) { ($0.connectionsMax, $0.probePaths) = (1, ["/livez"]) }
        let (first, probe) = (try server.connect(), try server.connect())
        try probe.send("GET /livez HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\n")
        XCTAssertEqual(try probe.reply().body, "too_many_connections")
        XCTAssertEqual(try post(first), "plain")
    }
}
