import HTTPTypes
import SocketTestSupport
import Synchronization
import TandemHTTPTransport
import TestSelection
import XCTest

@testable import TandemClient

class CredentialTests: TandemClientTestCase {
    /// Supplies the tokens 1, 2, and so on.
    private func countingProvider(limit: Int = .max) -> TokenProvider {
        let count = Atomic(0)
        return TokenProvider {
            let number = count.add(1, ordering: .relaxed).newValue
            guard number <= limit else { throw CancellationError() }
            return "\(number)"
        }
    }

    private func sendFailure(_ client: TandemClient) async throws -> TandemError {
        try await failure { () throws(TandemError) in try await client.send(from: "a", to: "b", content: "c") }
    }

    func testConcurrentCallsShareOneTokenRenewal() async throws {
        let node = try node { _, request in
            request.field("Authorization") == "Bearer 2" ? .json(#"{"version":"1"}"#) : .problem(401, "token-expired")
        }
        let client = client(node.url) { $0.tokenProvider = countingProvider(limit: 2) }
        for call in (1...10).map({ _ in Task { try await client.version() } }) {
            let version = try await call.value
            XCTAssertEqual(version, "1")
        }
    }

    func testRequestIsRetriedWithANewTokenOnlyOnceAfterA401() async throws {
        for (status, requests) in [(401, 2), (403, 1)] {
            let node = try node { _, _ in .problem(status, "denied", members: #","scope":"send:a""#) }
            let error = try await sendFailure(client(node.url) { $0.tokenProvider = countingProvider() })
            XCTAssertEqual(error.code, .rejected)
            XCTAssertEqual(error.problem?.scope, "send:a")
            XCTAssertEqual(node.lines.count, requests)
        }
    }

    func testASubscriptionContinuesIfItsRenewedTokenIsRevokedToo() async throws {
        let event = "id: 1\nevent: message\ndata: \(Message.example(id: 1).json)\n\n"
        let node = try node { _, request in
            request.field("Authorization") == "Bearer 3" ? .events(event) : .problem(401, "token-revoked")
        }
        let client = client(node.url) {
            $0.timeout = .seconds(1)
            $0.tokenProvider = countingProvider()
        }
        let first = try await client.follow().first { _ in true }
        XCTAssertEqual(first?.id, 1)
    }

    func testRenewalsOfARevokedTokenAreBounded() async throws {
        try skipUnlessExhaustive()
        for (timeout, requests) in [(Duration.seconds(1), 2), (.seconds(30), 5)] {
            let node = try node { _, _ in .problem(401, "token-revoked") }
            let client = client(node.url) {
                $0.timeout = timeout
                $0.tokenProvider = countingProvider()
            }
            let error = try await sendFailure(client)
            XCTAssertEqual(error.problem?.name, "token-revoked")
            XCTAssertEqual(node.lines.count, requests)
        }
    }

    func testMissingScopeRenewsTheTokenOnce() async throws {
        let node = try node { _, _ in .problem(403, "scope-missing") }
        let error = try await sendFailure(client(node.url) { $0.tokenProvider = countingProvider() })
        XCTAssertEqual(error.problem?.name, "scope-missing")
        XCTAssertEqual(node.lines.count, 2)
    }

    func testFailedTokenRenewalPreservesAnUnknownOutcome() async throws {
        let node = try node { number, _ in
            number == 1 ? .problem(504, "timed-out", outcome: "unknown") : .problem(401, "token-expired")
        }
        let client = client(node.url) { $0.tokenProvider = countingProvider(limit: 1) }
        let codes = try await [sendFailure(client).code, sendFailure(client).code]
        XCTAssertEqual(codes, [.outcomeUnknown, .unavailable])
    }

    func testCallTimesOutIfTheTokenProviderHangs() async throws {
        let client = client(try deadURL()) {
            $0.timeout = .milliseconds(50)
            $0.tokenProvider = TokenProvider {
                try await Task.sleep(for: .seconds(60))
                return "late"
            }
        }
        let error = try await sendFailure(client)
        XCTAssertEqual(error, TandemError(.unavailable, "timed out waiting for the token provider"))
    }

    func testAnHTTPSClientSendsNoTokenOverPlainHTTP() async throws {
        let plain = try node { _, _ in .problem(403, "tls-required") }
        let client = client(try deadURL().replacing("http:", with: "HTTPS:")) { $0.token = "token" }
        _ = try await failure { () throws(TandemError) in try await client.status(of: plain.url) }
        XCTAssertNil(try XCTUnwrap(plain.lastRequest).field("Authorization"))
    }

    func testATokenNeverLeavesTheMachineUnencrypted() {
        var configuration = TandemClient.Configuration()
        configuration.tokenProvider = countingProvider()
        let local = Nodes(["a:1", "http://localhost:1", "http://[::1]:1"], configuration: configuration)
        XCTAssertEqual(local.listed, ["https://a:1", "http://localhost:1", "http://[::1]:1"])
        XCTAssertNil(local.unencrypted)
        XCTAssertTrue(local.isDowngrade("http://a:1/messages"))
        XCTAssertFalse(local.isDowngrade("http://127.0.0.1:2/messages"))
        for url in ["http://a:1", "HTTP://a", "http://localhost.example:1"] {
            XCTAssertEqual(Nodes(["https://b", url], configuration: configuration).unencrypted, url)
            XCTAssertNil(Nodes([url]).unencrypted)
        }
        configuration.authoritiesFile = "ca.pem"
        XCTAssertEqual(Nodes(["http://a:1"], configuration: configuration).listed, ["https://a:1"])
    }

    func testATLSFailureEndsTheCallOnlyIfNoOtherNodeResponds() {
        var untrusted = HTTPClientError(.couldNotConnect, "untrusted", mayHaveBeenReceived: false)
        untrusted.tlsFailure = .untrusted
        var plan = CallPlan(Call(.get, "/status", isWrite: false), nodes: ["https://a", "https://b"])
        let busy = HTTPClientResponse(status: .serviceUnavailable, headers: [:], body: [])
        for result in [Result.failure(untrusted), .success(busy), .failure(untrusted)] {
            guard case .attempt = plan.step(after: result, from: "https://a") else { return XCTFail("no retry") }
        }
        let refused = HTTPClientError(.refused, "refused", mayHaveBeenReceived: false)
        guard case .fail(let error) = plan.step(after: .failure(refused), from: "https://b") else {
            return XCTFail("the call continues")
        }
        XCTAssertEqual(error.description, "rejected: untrusted")
    }

    func testRejectedRetryOfAWriteReportsAnUnknownOutcome() async throws {
        for provider in [nil, countingProvider(), countingProvider(limit: 1)] {
            let node = try node { number, _ in
                number == 1 ? .json(#"{"version":"1"}"#) : number == 2 ? .hangUp : .problem(401, "token-expired")
            }
            let client = client(node.url) { $0.tokenProvider = provider }
            _ = try await client.version()
            let error = try await sendFailure(client)
            XCTAssertEqual(error.code, .outcomeUnknown)
        }
    }
}
