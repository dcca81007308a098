import APITestSupport
import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemHTTPTransport
import TandemReplica
import TandemSecurity

@testable import TandemSharedAPI

/// How to get each status of `POST /hooks/{name}`.
extension StatusContractTests {
    static let hook = Hook(name: "1", recipient: "bob", provider: .github, secrets: ["secret"])

    var hookEventWays: [String: Way] {
        func post(
            _ target: String = "/hooks/1",
            _ headers: HTTPFields = [:],
            key: String = "secret",
            prepare: @escaping (ContractNode) throws -> Void = { _ in }
        ) -> Way {
            { node in
                node.replica.update { $0.consumers.apply(.defineHook(Self.hook)) }
                try prepare(node)
                let signature: String = "sha256=" + Crypto.hex(Crypto.hmac([], key: Array(key.utf8)))
                return try node.ask(.post, target, headers + [.name("X-Hub-Signature-256"): signature])
            }
        }
        return refusals([.lengthRequired] + Self.anywhere).merging([
            "200": post(), "401": post(key: "other"),
            "403": post { try $0.secure(transport: .plain) }, "404": post("/hooks/2"),
            "421": post("/hooks/1", [.hostField: "evil.example"]),
            "422": post("/hooks/1", [.contentType: String(repeating: "x", count: 9000)]),
            "429": post(key: "other") { _ = try $0.ask(.post, "/hooks/1", [:], Array(repeating: 0, count: 6 << 20)) },
            "504": post { node in
                node.replica.follow(Self.primary)
                node.sender.answer(.failed(.timedOut, mayHaveBeenReceived: true))
            },
            "507": post { $0.replica.update { $0.writeOutcomes = [.notAccepted(.diskFull)] } },
        ]) { $1 }
    }
}
