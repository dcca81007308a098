import APITestSupport
import HTTPTypes
import TandemAPI
import TandemHTTPServer
import TandemRaft
import XCTest

@testable import TandemNodeRuntime

/// The calls that only peers make.
class PeerTests: APITestCase {
    func testReplicaReplyIsReturnedWithDigest() async throws {
        for path in PeerPath.all {
            replica.update { $0.peerResponse = .answer(Array(#"{"term":7}"#.utf8), sender: "b") }
            let reply = try await ask(.post, path, Self.json, "{}")
            XCTAssertEqual(reply.status, 200)
            XCTAssertEqual(reply.header("Content-Type"), "application/json")
            XCTAssertEqual(reply.header("Content-Digest"), ContentDigest.fieldValue(of: Array(reply.text.utf8)))
            XCTAssertEqual(reply.text, #"{"term":7}"#)
        }
        XCTAssertEqual(replica.read(\.peerRequests), PeerPath.all)
    }

    func testRejectedPeerRequestsReturnProblemDetails() async throws {
        let cases: [(PeerHTTPResponse, Int, String)] = [
            (.malformed("no body"), 400, "bad-request"), (.foreign("another cluster"), 409, "foreign-peer"),
            (.unavailable("starting"), 503, "peer-not-ready"),
        ]
        for (response, status, name) in cases {
            replica.update { $0.peerResponse = response }
            try assertProblem(
                try await ask(.post, "/vote", Self.json, "{}"),
                status,
                name,
                outcome: "not-accepted"
            )
        }
    }

    func testOnlyTheReplicateRouteAcceptsTheBinaryFormat() async throws {
        replica.update { $0.peerResponse = .answer(Array("{}".utf8), sender: "b") }
        let type = "application/vnd.tandem.rpc"
        for path in PeerPath.all {
            let plain = try await ask(.post, path, Self.json, "{}")
            XCTAssertEqual(plain.status, 200)
            let binary = try await ask(.post, path, [.contentType: type], "{}")
            XCTAssertEqual(binary.status, path == "/replicate" ? 200 : 415)
        }
    }

    func testNonJSONBodyReturns415() async throws {
        try assertProblem(
            try await ask(.post, "/replicate", [.contentType: "text/plain"], "{}"),
            415,
            "unsupported-media-type",
            outcome: "not-accepted"
        )
        XCTAssertEqual(replica.read(\.peerRequests), [])
    }
}

/// Runs the same tests over a socket.
final class LivePeerTests: PeerTests {
    override class var isLive: Bool { true }

    func testReplicaIsNotifiedWhenAPeerConnectionCloses() async throws {
        _ = try await ask(.post, "/replicate", Self.json, "{}")
        // Closes the client, and waits until the server has seen that.
        try await tearDown()
        XCTAssertEqual(replica.read(\.ended), ["b"])
    }
}

final class PeerTagTests: APITestCase {
    func testAcceptedPeerConnectionIsTaggedWithItsName() throws {
        let exchange = try exchange(.post, "/replicate", Self.json, bytes: Array("{}".utf8))
        XCTAssertEqual(exchange.tag, "b")
        XCTAssertEqual(exchange.limit, .seconds(30))
    }

    func testPeerConnectionFromAnotherClusterIsNotTagged() throws {
        replica.update { $0.peerResponse = .foreign("another cluster") }
        let exchange = try exchange(.post, "/replicate", Self.json, bytes: Array("{}".utf8))
        XCTAssertNil(exchange.tag)
    }
}
