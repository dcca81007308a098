import Foundation
import HTTPTypes
import TandemHTTPClient
import TandemHTTPServer
import TandemHTTPTransport
import XCTest

@testable import TandemSecurity

/// `HTTPClient` against real TLS servers.
final class ClientVerificationTests: XCTestCase {
    private let now = Int64(time(nil))

    private func makeServer(_ credentials: Credentials) throws -> ServerUnderTest {
        try ServerUnderTest(self) {
            $0.credentials = credentials
        } handler: { exchange in
            let request = exchange.request
            guard let target = request.query.first?.value else {
                let host = request.headers.first { $0.name.canonicalName == "host" }?.value.prefix { $0 != ":" }
                exchange.respond(.text("\(request.transport) \(host ?? "") \(request.body.count)"))
                return
            }
            exchange.respond(Response(status: .temporaryRedirect, headers: [.location: target]))
        }
    }

    /// Sends a request, and checks either the response body or the name of the TLS failure.
    private func expect(_ expected: String, _ url: String, _ tls: HTTPClientTLS?, bytes: Int = 0, line: UInt = #line)
        async
    {
        let client = HTTPClient(name: "test", tls: tls)
        defer { client.close() }
        let body = [UInt8](repeating: 65, count: bytes)
        do {
            let request = HTTPClientRequest(
                method: .post,
                url: url,
                address: url.contains(".test") ? "127.0.0.1" : nil,
                body: body,
                redirectsMax: 1
            )
            let response = try await client.send(request)
            XCTAssertEqual(String(decoding: response.body, as: UTF8.self), expected, line: line)
        } catch {
            XCTAssertEqual(error.tlsFailure.map { "\($0)" }, expected, error.message, line: line)
        }
    }

    private func trusting(_ secret: Secret) throws -> HTTPClientTLS {
        HTTPClientTLS(authoritiesFile: try temporaryFile(secret.authorities))
    }

    private func peer(_ secret: Secret, _ upgrade: HTTPClientTLS.Upgrade) throws -> HTTPClientTLS {
        var tls = try trusting(secret)
        let file = try asPeer(secret.signer.authority.issuePeer()).identityFile
        (tls.certificateFile, tls.keyFile, tls.serverName, tls.upgrade) = (file, file, TLSName.peer, upgrade)
        return tls
    }

    func testEachKindOfInvalidCertificateGetsItsOwnError() async throws {
        let secret = try Secret.generate()
        let credentials = try makeCredentials(secret)
        let port = try makeServer(credentials).port
        let url = "https://127.0.0.1:\(port)"
        await expect("tls 127.0.0.1 0", url, try trusting(secret))
        await expect("untrusted", url, try trusting(.generate()))
        await expect("wrongName", "https://other.test:\(port)", try trusting(secret))
        await expect("unreadableFile", url, HTTPClientTLS(authoritiesFile: "/nonexistent"))
        await expect("rejected", url, try peer(secret.adding().switching(), .always))
        await expect("notTLS", "https://127.0.0.1:\(try makeServer(.off).port)", try trusting(secret))
        credentials.reload(now: now - 400 * 86_400)
        await expect("expired", url, try trusting(secret))
        credentials.reload()
        await expect("tls 127.0.0.1 0", url, try trusting(secret))
    }

    func testPeerFallsBackToHTTPOnlyInMixedModeAndNeverAfterABadCertificate() async throws {
        let secret = try Secret.generate()
        let plain = "http://127.0.0.1:\(try makeServer(.off).port)"
        let mixed = "http://127.0.0.1:\(try makeServer(makeCredentials(secret, allowsInsecure: true)).port)"
        await expect("plain 127.0.0.1 100000", plain, try peer(secret, .ifSupported), bytes: 100_000)
        await expect("notTLS", plain, try peer(secret, .always))
        await expect("peer 127.0.0.1 0", mixed, try peer(secret, .ifSupported))
        await expect("untrusted", mixed, try peer(.generate(), .ifSupported))
    }

    func testPeerPresentsCertificateAfterRedirect() async throws {
        let secret = try Secret.generate()
        let credentials = try makeCredentials(secret)
        let (first, second) = (try makeServer(credentials).port, try makeServer(credentials).port)
        let url = "http://127.0.0.1:\(first)/?to=http://localhost:\(second)/"
        await expect("peer localhost 100000", url, try peer(secret, .always), bytes: 100_000)
    }

    func testOperatorCertificateIsUsedForItsNamesAndReloaded() async throws {
        let secret = try Secret.generate()
        let path = try temporaryFile("")
        func install(daysLeft: Int64) throws -> HTTPClientTLS {
            let issuer = try Secret.generate()
            let names = ["*.shop.test", "127.0.0.1", TLSName.peer]
            let own = try issuer.signer.authority.issueServer(names: names, valid: 0...(now + daysLeft * 86_400))
            try (own.certificate + own.key).write(toFile: path, atomically: true, encoding: .utf8)
            return try trusting(issuer)
        }
        let first = try install(daysLeft: 3)
        let credentials = try Credentials(
            secretFile: SecretFile(path: temporaryFile(secret.text)),
            certificateFiles: CertificateFiles(certificate: path, key: path)
        )
        let port = try makeServer(credentials).port
        XCTAssertNotNil(credentials.expiryWarning)
        await expect("tls a.shop.test 0", "https://a.shop.test:\(port)", first)
        await expect("tls localhost 0", "https://localhost:\(port)", try trusting(secret))
        await expect("peer 127.0.0.1 0", "http://127.0.0.1:\(port)", try peer(secret, .always))

        _ = try install(daysLeft: -1)
        credentials.reload()
        XCTAssertEqual(credentials.reloadErrors.map { $0.description.contains("has expired: renew") }, [true])
        await expect("tls 127.0.0.1 0", "https://127.0.0.1:\(port)", first)

        let second = try install(daysLeft: 90)
        credentials.reload()
        XCTAssertNil(credentials.expiryWarning)
        await expect("tls 127.0.0.1 0", "https://127.0.0.1:\(port)", second)
    }
}
