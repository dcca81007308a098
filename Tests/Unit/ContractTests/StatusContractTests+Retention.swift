import APITestSupport
import HTTPTypes
import OpenAPITestSupport
import TandemBroker
import TandemConsumers
import TandemNodeRuntime
import TandemReplica
import TandemRetention

/// How to get each status of the routes under `/retention`.
extension StatusContractTests {
    private static let rulePath: String = "/retention/rules/jobs"
    private static let rule: String = #"{"recipient":"jobs"}"#

    func retentionWays(_ operation: OpenAPI.Operation) -> [String: Way] {
        func reads(_ target: String) -> [String: Way] { readWays(target).filter { $0.key != "500" } }
        switch operation.name {
        case "GET /retention": return reads("/retention?consistency=linearizable")
        case "PUT /retention": return directiveWays(.put, "/retention", #"{"maxAge":null}"#)
        case "GET /retention/cleanups": return reads(operation.path)
        case "GET /retention/rules": return reads(operation.path).merging(["200": Self.withRule(operation.path)]) { $1 }
        case "GET /retention/rules/{name}":
            return reads(Self.rulePath).merging([
                "200": Self.withRule(Self.rulePath), "404": { try $0.ask(.get, Self.rulePath) },
            ]) { $1 }
        case "PUT /retention/rules/{name}":
            return directiveWays(.put, Self.rulePath, Self.rule).merging([
                "415": { try $0.ask(.put, Self.rulePath, [.contentType: "text/xml"], Array(Self.rule.utf8)) }
            ]) { $1 }
        case "PATCH /retention/rules/{name}":
            let ways = directiveWays(.patch, Self.rulePath, Self.rule)
            return ways.merging([
                "200": { node in
                    _ = try Self.withRule(Self.rulePath)(node)
                    return try node.ask(.patch, Self.rulePath, ContractNode.json, Array("{}".utf8))
                },
                "404": { try $0.ask(.patch, Self.rulePath, ContractNode.json, Array("{}".utf8)) },
                "415": { try $0.ask(.patch, Self.rulePath, [.contentType: "text/xml"], Array("{}".utf8)) },
            ]) { $1 }
        case "DELETE /retention/rules/{name}": return removalWays
        default: return reads(operation.path).merging(usageWays) { $1 }
        }
    }

    func listWays(_ path: String) -> [String: Way] {
        func preview(_ changes: String..., outcome: ConsumerOutcome = .success(.done, copies: 2)) -> Way {
            let body = #"{"changes":[\#(changes.joined(separator: ","))]}"#
            return { node in
                node.replica.store("hello")
                node.replica.update { state in
                    state.consumers.apply(.create("taken", ConsumerSettings()))
                    state.consumers.outcomes = [outcome]
                }
                return try node.ask(.post, path, ContractNode.json, Array(body.utf8))
            }
        }
        let create = #"{"method":"PUT","path":"/consumers/a","body":{}}"#
        var ways = directiveWays(.post, path, #"{"changes":[]}"#)
        ways["200"] = preview(create)
        ways["404"] = preview(#"{"method":"DELETE","path":"/consumers/a"}"#)
        ways["409"] = preview(#"{"method":"PUT","path":"/consumers/taken","body":{"recipient":"b"}}"#)
        if path == "/changes" { ways["507"] = preview(create, outcome: .failure(.stateFull)) }
        ways["503"] = refusals(Self.anywhere)["503"]
        return ways
    }

    private static func withRule(_ target: String) -> Way {
        { node in
            _ = try node.ask(.put, rulePath, ContractNode.json, Array(rule.utf8))
            return try node.ask(.get, target)
        }
    }

    private var removalWays: [String: Way] {
        var ways: [String: Way] = directiveWays(.delete, Self.rulePath, "")
        ways["204"] = ways["200"]
        ways["400"] = { try $0.ask(.delete, Self.rulePath + "?luck=1") }
        ways["404"] = { node in
            node.replica.update { $0.directiveOutcomes = [.refused(.noSuchRule)] }
            return try node.ask(.delete, Self.rulePath)
        }
        return ways.filter { !["200", "411", "415", "422"].contains($0.key) }
    }

    private var usageWays: [String: Way] {
        let path: String = "/retention/usage"
        var ways: [String: Way] = directiveWays(.get, path, "").filter { ["307", "421", "504"].contains($0.key) }
        ways["200"] = { node in
            let usage = StorageUsage(measuredAt: node.replica.time)
            node.replica.update { $0.status.cleaning.usage = usage }
            return try node.ask(.get, path)
        }
        return ways
    }
}
