import APITestSupport
import HTTPTypes
import Logging
import TandemBroker
import TandemQueueAPI
import TandemSecurity
import XCTest

@testable import TandemHTTPServer
@testable import TandemNodeAPI
@testable import TandemSharedAPI

/// A server with a fake replica.
final class ContractNode {
    let replica = FakeReplica()
    let sender = FakeSender()
    let lifecycle = Lifecycle()
    var configuration = APIConfiguration(
        server: HTTPServerConfiguration(),
        advertisedURL: "http://127.0.0.1:12345",
        version: "1.2.3"
    )

    static let json: HTTPFields = [.contentType: "application/json"]
    static let draft = Array(#"{"sender":"alice","recipient":"bob","content":"hello"}"#.utf8)

    var transport = Transport.plain

    lazy var router: Router = {
        let relay = Relay(configuration, replica: replica, sender: sender, waitingSender: sender)
        let node = NodeContext(relay: relay, lifecycle: lifecycle, logger: Logger(label: "test"))
        let peers = PeerHandler(replica: replica, limit: configuration.peerTimeout)
        return Routes.router(node, peers: peers, queues: NodeQueues(node: node, replica: replica))
    }()

    /// Gives the node a secret. Returns an admin token that allows one request per second.
    @discardableResult
    func secure(transport: Transport) throws -> HTTPFields {
        let file = SecretFile(path: FileManager.default.temporaryDirectory.path + "/tandem-\(UUID()).secret")
        let secret = try Secret.generate()
        try file.create(secret)
        (configuration.server.credentials, self.transport) = (try Credentials(secretFile: file), transport)
        for path in [file.path, file.authoritiesPath] { try FileManager.default.removeItem(atPath: path) }
        var claims = TokenClaims(subject: "ops", scopes: [.admin], issuedAt: TokenClaims.now)
        claims.rate = 1
        return [.authorization: "Bearer \(try JWT.sign(claims, with: secret))"]
    }

    /// Returns the response to a request, or its timeout response if the handler does not respond immediately.
    func ask(
        _ method: HTTPRequest.Method,
        _ target: String,
        _ headers: HTTPFields = [:],
        _ body: [UInt8] = []
    ) throws -> Reply {
        let exchange = FakeExchange(try .reading(method, target, headers: headers, body: body, transport: transport))
        router.handle(exchange)
        if exchange.response == nil { exchange.expire() }
        let response = try XCTUnwrap(exchange.response)
        return Reply(
            status: response.status.code,
            headers: response.headers,
            body: response.status == .notModified ? [] : response.body
        )
    }
}
