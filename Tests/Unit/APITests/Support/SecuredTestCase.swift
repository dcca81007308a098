import APITestSupport
import HTTPTypes
import TandemAPI
import TandemBroker
import TandemHTTPServer
import TandemHTTPTransport
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemSecurity
import XCTest

@testable import TandemSharedAPI

/// A server with a secret and a stopped clock. Requests arrive over TLS unless a test changes `transport`.
class SecuredTestCase: APITestCase {
    static let now: UInt64 = 1_800_000_000
    let file = SecretFile(path: FileManager.default.temporaryDirectory.path + "/tandem-\(UUID()).secret")

    override func setUpWithError() throws {
        try file.create(.generate())
        configuration.server.credentials = try Credentials(secretFile: file)
        transport = .tls
        setClock(Self.now)
    }

    override func tearDownWithError() throws {
        for path in [file.path, file.authoritiesPath] { try FileManager.default.removeItem(atPath: path) }
    }

    func setClock(_ seconds: UInt64) { replica.update { $0.time = Timestamp(millisecondsSinceEpoch: seconds * 1000) } }

    /// A token of the application `shop`, to send and receive as `name`.
    func token(_ name: String, secret: Secret? = nil, _ change: (inout TokenClaims) -> Void = { _ in }) throws -> String
    {
        let scopes: [Scope] = [.send(ExactText(name)), .receive(ExactText(name))]
        var claims = TokenClaims(issuer: "shop", subject: name, scopes: scopes, issuedAt: Self.now)
        claims.expiresAt = Self.now + 60
        claims.sendsToAny = true
        change(&claims)
        return try JWT.sign(claims, with: secret ?? XCTUnwrap(configuration.server.credentials.secret))
    }

    func user(_ name: String, _ change: (inout TokenClaims) -> Void = { _ in }) throws -> HTTPFields {
        [.authorization: "Bearer \(try token(name, change))"]
    }

    func staff(_ scope: Scope) throws -> HTTPFields { try user("ops") { ($0.issuer, $0.scopes) = ("tandem", [scope]) } }

    func revoke(_ name: String) {
        replica.update { $0.revocations.list.add(Revocation(issuer: "shop", subject: name, through: Self.now)) }
    }

    func get(_ target: String, _ headers: HTTPFields = [:]) throws -> FakeExchange {
        try exchange(.get, target, headers)
    }

    func post(_ target: String, _ headers: HTTPFields, _ body: String = draft) throws -> FakeExchange {
        try exchange(.post, target, Self.json + headers, bytes: Array(body.utf8))
    }

    /// The name of the exceeded limit, or the status.
    func limit(of exchange: FakeExchange) -> String {
        exchange.response?.headers[.rateLimit].map { String($0.split(separator: "\"")[0]) } ?? exchange.outcome
    }

    /// Also advances the clock, because the server measures once a second.
    func setDiskFilling(_ isFilling: Bool) {
        replica.update { $0.status.problems = isFilling ? [.init(name: .diskFilling, detail: "Almost full.")] : [] }
        setClock(replica.time.seconds + 1)
    }

    func batch(_ count: Int) -> String { "[" + repeatElement(Self.draft, count: count).joined(separator: ",") + "]" }

    func assertMetric(_ sample: String, line: UInt = #line) throws {
        XCTAssertTrue(try get("/metrics", staff(.status)).text.contains("\ntandem_\(sample)\n"), line: line)
    }

    func primaryResponds(_ status: HTTPResponse.Status, _ body: String = "{}") {
        sender.answer(.success(HTTPClientResponse(status: status, headers: Self.json, body: Array(body.utf8))))
    }
}

extension FakeExchange {
    var text: String { stream?.text ?? String(decoding: response?.body ?? [], as: UTF8.self) }

    /// The problem's name, or the status of another response, or `waiting`.
    var outcome: String { response?.outcome ?? "waiting" }
}

extension Response {
    var outcome: String {
        guard status.code >= 400 else { return "\(status.code)" }
        let match = String(decoding: body, as: UTF8.self).firstMatch(of: #/"type":"/problems/([a-z-]+)"/#)
        return match.map { String($0.1) } ?? "\(status.code)"
    }
}
