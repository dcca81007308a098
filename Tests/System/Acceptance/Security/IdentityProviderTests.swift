import Foundation
import HTTPTypes
import SocketTestSupport
import TandemSecurity
import TandemTesting
import XCTest

/// A node with an OpenID Connect provider on loopback, whose tokens OpenSSL signs.
final class IdentityProviderTests: SecuredClusterTestCase {
    private let keyFile = FileManager.default.temporaryDirectory.path + "/tandem-\(UUID()).pem"

    /// Runs a script that prints bytes, and returns them in base64url.
    private func encodedOutput(of script: String, input: String = "") throws -> String {
        let arguments = ["-o", "pipefail", "-c", script + " | basenc --base64url -w0 | tr -d ="]
        let result = try CommandTestCase.run("/bin/bash", arguments, input: input, environment: ["KEY": keyFile])
        XCTAssertEqual(result.status, 0, result.errors)
        return result.output
    }

    private func startProvider() throws -> TestServer {
        let modulus = try encodedOutput(
            of: #"openssl genrsa 2048 | tee "$KEY" | openssl rsa -noout -modulus | cut -d= -f2 | basenc --base16 -d"#
        )
        let server = try TestServer { connection in
            while let request = connection.readRequest() {
                let url = "http://" + (request.head.firstMatch(of: #/127\.0\.0\.1:\d+/#).map { String($0.0) } ?? "")
                if request.line.hasPrefix("GET /.well-known/openid-configuration ") {
                    connection.respond(body: #"{"issuer":"\#(url)","jwks_uri":"\#(url)/keys"}"#)
                } else if request.line.hasPrefix("GET /keys ") {
                    connection.respond(body: #"{"keys":[{"kty":"RSA","kid":"1","e":"AQAB","n":"\#(modulus)"}]}"#)
                } else {
                    connection.respond("404 Not Found")
                }
            }
        }
        addTeardownBlock { [keyFile] in
            server.stop()
            try FileManager.default.removeItem(atPath: keyFile)
        }
        return server
    }

    private func headers(issuer: String, type: String = "JWT", _ claims: String = "") throws -> [String: String] {
        let now = TokenClaims.now
        let parts = [
            #"{"alg":"RS256","kid":"1","typ":"\#(type)"}"#,
            #"{\#(claims)"iss":"\#(issuer)","aud":"tandem","sub":"bob","iat":\#(now),"exp":\#(now + 600)}"#,
        ]
        let content = parts.map { JWT.base64URL(Array($0.utf8)) }.joined(separator: ".")
        let signature = try encodedOutput(of: #"openssl dgst -sha256 -sign "$KEY""#, input: content)
        return ["Authorization": "Bearer \(content).\(signature)"]
    }

    func testNodeFetchesTheKeysAndAppliesTheGrants() async throws {
        let issuer = try startProvider().url
        let grant = "--grant=staff=send:user/{sub} receive:user/{sub} to-prefix:user/"
        let cluster = try await start(nodes: 1, flags: ["--issuer=staff=\(issuer)", "--audience=tandem", grant])
        let api = cluster.api(of: "a")
        let inbox = "/messages?recipient=user/bob"
        let bob = try headers(issuer: issuer)
        // The node fetches the keys in the background.
        let deadline = ContinuousClock.now + .seconds(30)
        while try await api.send(.get, inbox, headers: bob).status == 401, .now < deadline {
            try await Task.sleep(for: .milliseconds(20))
        }
        for (recipient, status) in ["user/eve": 201, "deploys": 403] {
            let message = #"{"sender":"user/bob","recipient":"\#(recipient)","content":"hello"}"#
            try await api.expect(status, "POST /messages", message, headers: bob)
        }
        // As large as a token of Microsoft Entra ID with its maximum of 200 groups.
        let groups = (1...200).map { _ in #""\#(UUID())""# }.joined(separator: ",")
        let large = #""groups":[\#(groups)],"other":"\#(String(repeating: "x", count: 1500))","#
        try await api.expect(200, "GET \(inbox)", headers: headers(issuer: issuer, large))
        try await api.expect(401, "GET \(inbox)", headers: headers(issuer: issuer, type: "logout+jwt"))
        try await api.expect(401, "GET \(inbox)", headers: headers(issuer: issuer, #""cnf":{"jkt":"a"},"#))
    }
}
