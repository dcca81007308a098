import HTTPTypes
import OpenAPITestSupport
import TandemBroker
import TandemSecurity
import TandemTesting
import XCTest

/// Every operation in openapi.yaml, with each form of the scope `read`.
final class ReadScopeTests: SecuredClusterTestCase {
    private static let forName: Set<String> = [
        "/messages", "/messages/{id}", "/consumers/{name}", "/consumers/{name}/open", "/consumers/{name}/groups",
        "/consumers/{name}/activity", "/consumers/{name}/messages/{id}", "/consumers/{name}/recipients",
    ]
    private static let forPrefix = forName.union(["/consumers", "/recipients"])
    private static let forAll = forPrefix.union([
        "/backlogs", "/conversations", "/scheduled", "/scheduled/{id}", "/recurring/{name}",
    ])
    /// Any token gets these. The list has only what the token may see.
    private static let forAnyToken: Set<String> = [
        "/", "/health", "/livez", "/readyz", "/version", "/openapi.yaml", "/problems/{name}", "/console/{file}",
        "/recurring",
    ]

    func testReadScopesShowTheirNamesAndChangeNothing() async throws {
        let cluster = try await start(nodes: 1)
        let api = cluster.api(of: "a")
        let shop = try await Tenant("shop", in: cluster)
        let before = try await shop.state(api)
        let table: [(scope: String, prefix: String?, paths: Set<String>)] = [
            ("read", nil, Self.forAll), ("read", "shop/", Self.forAll), ("read-prefix:shop/", nil, Self.forPrefix),
            ("read:shop/jobs", nil, Self.forName), ("read:shop/job", nil, []), ("read-prefix:blog/", nil, []),
        ]
        // A hook's signature replaces the token.
        let operations = try OpenAPI().operations().filter { $0.name != "POST /hooks/{name}" }
        for (scope, prefix, paths) in table {
            var claims = TokenClaims(subject: "page", scopes: [try XCTUnwrap(Scope(scope))], issuedAt: TokenClaims.now)
            claims.prefix = prefix.map { ExactText($0) }
            let headers = ["Authorization": "Bearer \(try JWT.sign(claims, with: cluster.secret()))"]
            for operation in operations {
                let reply = try await call(operation, on: shop, headers, api)
                let label = "\(scope): \(operation.name): \(reply.status) \(reply.text)"
                if paths.isEmpty { XCTAssertFalse(reply.text.contains(shop.mark), label) }
                if Self.forAnyToken.contains(operation.path) { continue }
                let isRead = ["GET", "HEAD"].contains(operation.method)
                let refusals = isRead || paths.isEmpty ? [403, 404] : [403]
                XCTAssertTrue(
                    (isRead && paths.contains(operation.path) ? [200] : refusals).contains(reply.status),
                    label
                )
            }
            try await api.expect(paths.isEmpty ? 404 : 200, "GET /messages?consumer=\(shop.queue)", headers: headers)
            for body in [#"{"moved":true}"#, #"{"reason":"x"}"#] {
                let redrive = "POST /consumers/\(shop.encodedQueue)/redrive"
                try await api.expect(paths.isEmpty ? 404 : 403, redrive, body, headers: headers)
            }
        }
        let after = try await shop.state(api)
        XCTAssertEqual(after, before)
    }

    private func call(_ operation: OpenAPI.Operation, on shop: Tenant, _ headers: [String: String], _ api: API)
        async throws -> API.Reply
    {
        let method = try XCTUnwrap(HTTPRequest.Method(operation.method))
        let id = operation.path.hasPrefix("/scheduled") ? shop.scheduleID : shop.messageID
        let path = operation.path.replacing("{id}", with: id).replacing("{name}", with: shop.encodedQueue)
            .replacing("{file}", with: "main.js")
        let queries = [
            "/messages": "?recipient=\(shop.queue)", "/conversations": "?participant=\(shop.queue)",
            "/consumers": "?prefix=shop/", "/recipients": "?prefix=shop/",
        ]
        let query = queries[path] ?? ""
        let hasBody = [.post, .put, .patch].contains(method)
        return try await api.send(
            method,
            hasBody ? path : path + query,
            headers: headers.merging(["Content-Type": "application/json"]) { $1 },
            body: hasBody ? Array(shop.body(for: operation).utf8) : []
        )
    }
}
