import Foundation
import ProcessTestSupport
import TandemClient
import TandemHTTPClient
import TandemHTTPTransport
import TandemSecurity
import TandemTesting
import XCTest

/// Tests of a cluster with TLS and tokens. Each also checks that no token or message reaches the nodes' logs.
class SecuredClusterTestCase: SystemTestCase {
    static let confidential = "for-alice-only"
    /// The start of every JWT.
    static let tokenPrefix = "eyJ"

    private var cluster: ThrowawayCluster?

    func start(nodes: Int, witness: Bool = false, flags: [String] = []) async throws -> ThrowawayCluster {
        // On a busy machine, an election would leave the outcome of a revocation or a member change unknown.
        let flags = flags + ["--log-level", "trace"] + (nodes > 1 ? TestEnvironment.steady : [])
        let started = try await ThrowawayCluster.startSecured(nodes: nodes, witness: witness, flags: flags)
        cluster = started
        return started
    }

    override func tearDown() async throws {
        guard let cluster else { return }
        XCTAssertTrue(cluster.log(of: "a").contains("/readyz"), "requests are not logged")
        for log in cluster.nodes.map(cluster.log(of:)) {
            for text in [Self.tokenPrefix, Self.confidential, "PRIVATE KEY"] { XCTAssertNil(log.range(of: text), text) }
        }
        await cluster.stop(printingLogs: testRun?.totalFailureCount != 0)
    }

    /// Runs a script in the cluster's directory, with `tandem` on the path and `TANDEM_URL` set without schemes.
    @discardableResult
    func shell(_ script: String, status: Int32 = 0, says: String..., file: StaticString = #filePath, line: UInt = #line)
        throws -> String
    {
        let cluster = try XCTUnwrap(cluster)
        let programs = URL(fileURLWithPath: try TandemBinary.locate()).deletingLastPathComponent().path
        let urls = cluster.urls.joined(separator: ",").replacing("https://", with: "")
        let result = try CommandTestCase.run(
            "/usr/bin/env",
            ["--chdir", cluster.directory.path, "timeout", "--signal", "KILL", "180", "bash", "-ec", script],
            environment: ["PATH": "\(programs):/usr/bin:/bin", "TANDEM_URL": urls]
        )
        let text = result.output + result.errors
        XCTAssertEqual(result.status, status, "\(script): \(text)", file: file, line: line)
        for words in says { XCTAssertTrue(text.contains(words), "no \(words): \(text)", file: file, line: line) }
        XCTAssertFalse(text.contains(Self.tokenPrefix) || text.contains("PRIVATE KEY"), text, file: file, line: line)
        return result.output
    }
}

extension ThrowawayCluster {
    func secret() throws -> Secret { try SecretFile(path: XCTUnwrap(secretFile)).read() }

    /// A token that the application `shop` would sign for one of its users.
    func userToken(_ user: String) throws -> String {
        let scopes = try ["send", "receive", "sent"].map { try XCTUnwrap(Scope("\($0):\(user)")) }
        let now = TokenClaims.now
        var claims = TokenClaims(issuer: "shop", subject: user, scopes: scopes, issuedAt: now, expiresAt: now + 600)
        claims.sendsToAny = true
        return try JWT.sign(claims, with: secret())
    }

    func api(of node: String) -> API {
        API(
            url: url(of: node),
            client: HTTPClient(name: "secured", tls: HTTPClientTLS(authoritiesFile: authoritiesFile))
        )
    }
}
