import Foundation
import TandemClient
import TandemSecurity
import TandemTesting
import XCTest

final class SecuredClusterTests: SecuredClusterTestCase {
    private func assertRevoked(line: UInt = #line, _ call: () async throws -> Void) async throws {
        do {
            try await call()
            XCTFail("the token still works", line: line)
        } catch let error as TandemError {
            XCTAssertEqual(error.code, .rejected, error.message, line: line)
            XCTAssertEqual(error.problem?.name, "token-revoked", error.message, line: line)
        }
    }

    func testRevocationEndsStreamsOnEveryNodeAndSurvivesARestart() async throws {
        let cluster = try await start(nodes: 2, witness: true)
        let token = try cluster.userToken("bob")
        let clients = cluster.nodes.map { cluster.client(for: $0, token: token) }
        var configuration = TandemClient.Configuration()
        configuration.authoritiesFile = cluster.authoritiesFile
        configuration.tokenProvider = TokenProvider { try cluster.userToken("bob") }
        let renewing = TandemClient(urls: cluster.urls, configuration: configuration)
        defer { renewing.close() }
        // Closing the clients ends any stream that the nodes fail to end.
        let watchdog = Task {
            try await Task.sleep(for: .seconds(60))
            for client in clients + [renewing] { client.close() }
        }
        defer { watchdog.cancel() }
        let before = try await cluster.client().send(from: "alice", to: "bob", content: "before")
        var streams = (clients + [renewing]).map { $0.follow(recipient: "bob").makeAsyncIterator() }
        for index in streams.indices {
            let first = try await streams[index].next()
            XCTAssertEqual(first, before)
        }

        try shell("tandem token revoke bob --issuer shop --secret tandem.secret", says: "Revoked")

        for index in clients.indices { try await assertRevoked { _ = try await streams[index].next() } }
        let after = try await cluster.client().send(from: "alice", to: "bob", content: "after")
        let resumed = try await streams[clients.count].next()
        XCTAssertEqual(resumed, after)

        try await cluster.killAll()
        for (node, client) in zip(cluster.nodes, clients) {
            // The first node has no quorum, and must know the revocation from its own log.
            try await cluster.relaunch(node)
            try await assertRevoked { _ = try await client.messages(recipient: "bob", consistency: .stale) }
        }
        let page = try await renewing.messages(recipient: "bob")
        XCTAssertEqual(page.messages, [before, after])
    }

    func testAJoiningNodeGetsMessagesAndRevocations() async throws {
        let cluster = try await start(nodes: 2)
        let sent = try await cluster.client().send(from: "bob", to: "alice", content: Self.confidential)
        let revocation = try await cluster.client().revokeIssuer("shop")
        // The backup must forward the request to join.
        try shell("tandem transfer b --secret tandem.secret", says: "b https://")

        try await cluster.join("c")

        let joined = cluster.client(for: "c")
        let user = cluster.client(for: "c", token: try cluster.userToken("alice"))
        try await assertRevoked { _ = try await user.message(id: sent.id, consistency: .stale) }
        let (revocations, status) = try await (joined.revocations(), joined.status())
        XCTAssertEqual(revocations, [revocation])
        XCTAssertEqual(status.security?.mode, "on")
        try shell("tandem member promote c --secret tandem.secret", says: "c voter https://")
        try await cluster.kill(cluster.primary())
        let received = try await joined.message(id: sent.id)
        XCTAssertEqual(received, sent)
    }

    func testRateLimitedClientWaitsAndThenSendsSuccessfully() async throws {
        let cluster = try await start(nodes: 1)
        let client = cluster.client(token: try await cluster.token(for: "cron", scopes: ["send"], flags: ["--rate=1"]))
        let message = OutgoingMessage(sender: "cron", recipient: "ops", content: "x")
        let burst = try await client.send(Array(repeating: message, count: 10))
        let next = try await client.send(message)
        XCTAssertEqual(next.id, burst[9].id + 1)
    }

    func testAThrowawayClusterIgnoresInheritedCredentials() async throws {
        let names = ["TANDEM_TLS_CERT", "TANDEM_TO"]
        for name in names { setenv(name, "inherited", 1) }
        defer { for name in names { unsetenv(name) } }
        let cluster = try await start(nodes: 1)
        let token = try await cluster.token(for: "-bob", scopes: ["send:bob", "receive:bob"])
        let claims = try JWT.verify(token, secret: cluster.secret()).claims
        XCTAssertEqual(claims.subject, "-bob")
        XCTAssertNil(claims.recipients)
        let key = try await cluster.applicationKey(issuer: "shop")
        XCTAssertEqual(key, try cluster.secret().signer.tokenKey(issuer: "shop"))
    }
}
