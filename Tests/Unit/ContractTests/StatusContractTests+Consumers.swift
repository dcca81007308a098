import APITestSupport
import HTTPTypes
import OpenAPITestSupport
import TandemBroker
import TandemHTTPServer
import TandemHTTPTransport
import TandemMessageQueries
import TandemReplica
import XCTest

@testable import TandemConsumers
@testable import TandemSharedAPI

/// How to get each status of the routes for consumers, scheduled messages and deletion.
extension StatusContractTests {
    private static let time = Timestamp(millisecondsSinceEpoch: 1_800_000_000_000)
    private static let scheduled = Schedule(Draft(sender: "alice", recipient: "bob", content: "later"), due: time)

    private static let recurring = Recurring(
        name: "1",
        definition: .init(Draft(sender: "alice", recipient: "bob", content: "again"), timetable: .every(.seconds(60))),
        progress: .init(state: .active, next: time)
    )

    static func schedule(on node: ContractNode, at path: String) throws -> Reply {
        node.replica.update {
            $0.consumers.outcomes = [.success(.scheduled([scheduled.decoded(number: 1)]), copies: 2)]
        }
        let draft = #"{"sender":"alice","recipient":"bob","content":"later","deliver":"1m"}"#
        return try node.ask(.post, path, ContractNode.json, Array(draft.utf8))
    }

    func consumerWays(_ operation: OpenAPI.Operation) throws -> [String: Way] {
        let request = try ConsumerProbe(operation)
        var ways = refusals(Self.anywhere).merging([
            "400": request.way(query: "?luck=1"),
            "307": request.following(.redirect), "421": request.following(.reject), "504": request.following(.forward),
        ]) { $1 }
        if operation.path.contains("{"), !["PUT /recurring/{name}", "PUT /hooks/{name}"].contains(operation.name) {
            var error: ConsumerError = operation.path.hasPrefix("/recurring") ? .noSuchRecurring : .noSuchConsumer
            if operation.path.hasPrefix("/hooks") { error = .updateRejected(.init(Problem(.noSuchHook, "None."))) }
            ways["404"] = request.way(.failure(error), exists: false)
        }
        let readers = [
            "GET /consumers", "GET /consumers/{name}", "GET /consumers/{name}/open", "DELETE /messages/{id}",
            "GET /scheduled", "DELETE /scheduled/{id}", "GET /scheduled/{id}", "DELETE /scheduled", "GET /recurring",
            "GET /recurring/{name}", "PUT /recurring/{name}", "GET /consumers/{name}/groups",
            "GET /consumers/{name}/activity", "PATCH /recurring/{name}", "GET /consumers/{name}/messages/{id}",
            "DELETE /messages",
        ]
        if readers.contains(operation.name) {
            ways["500"] = request.way(prepare: { $0.replica.update { $0.readFailure = .storage("corrupt") } })
        }
        guard request.method != .get else { return ways.merging(["200": request.way(nil)]) { $1 } }
        (ways["422"], ways["507"]) = (request.way(query: "?copies=9"), request.way(.failure(.stateFull)))
        if request.method != .delete {
            ways["411"] = refusals([.lengthRequired])["411"]
            ways["415"] = request.way(headers: [.contentType: "text/xml"])
        }
        return try ways.merging(results(of: operation, request)) { $1 }
    }

    private func results(of operation: OpenAPI.Operation, _ request: ConsumerProbe) throws -> [String: Way] {
        func succeed(_ result: ConsumerResult, body: String? = nil) -> Way {
            request.way(.success(result, copies: 2), body: body)
        }
        let message = Message(id: 1, sender: "alice", recipient: "bob", content: "hello", hlc: .zero)
        let lost = request.way(.failure(.leaseLost([Lease(id: 1, stamp: .zero)])))
        switch operation.object["operationId"] as? String {
        case "setConsumer", "changeConsumer":
            let node = ContractNode()
            ConsumerProbe.populate(node)
            let consumer = try XCTUnwrap(node.replica.recentConsumers["1"])
            var ways = [
                "200": succeed(.consumer(consumer, isNew: false)),
                "409": request.way(.failure(.consumerDiffers(consumer.settings))),
            ]
            if request.method == .put { ways["201"] = succeed(.consumer(consumer, isNew: true)) }
            return ways
        case "lease": return ["200": request.way(.leased(message))]
        case "acknowledge":
            let body = #"{"leases":["1-1"],"send":[{"sender":"a","recipient":"b","content":"c"}]}"#
            let later = body.replacing(#""c""#, with: #""c","deliver":"1m""#)
            let next = request.way(body: #"{"leases":["1-1"],"next":{}}"#) { node in
                node.replica.update { $0.consumers.outcomes = [.success(.done, copies: 2), .leased(message)] }
            }
            return [
                "200": next, "201": succeed(.sent(ids: 2...2, stamps: [.zero]), body: body),
                "202": succeed(.scheduled([Self.scheduled.decoded(number: 2)]), body: later),
                "204": succeed(.done), "409": lost,
            ]
        case "setRecurring":
            return ["200": false, "201": true].mapValues { succeed(.recurring(Self.recurring, isNew: $0)) }
        case "changeRecurring": return ["200": succeed(.recurring(Self.recurring, isNew: false))]
        case "runRecurring":
            return [
                "201": request.way(),
                "507": request.way(prepare: { $0.replica.update { $0.writeOutcomes = [.notAccepted(.diskFull)] } }),
            ]
        case "setHook": return ["200": false, "201": true].mapValues { succeed(.hook(Self.hook, isNew: $0)) }
        case "reject", "release": return ["204": succeed(.done), "409": lost]
        case "extend": return ["200": succeed(.extended(until: Self.time)), "409": lost]
        case "redrive", "cancelJobs", "cancelMatchingScheduled": return ["200": succeed(.count(1))]
        case "deleteMatchingMessages": return ["200": succeed(.deleted(1, index: 2))]
        case "deleteMessage":
            // The node would otherwise cancel the schedule that has the same number.
            let way = request.way(.success(.done, copies: 2)) { node in
                node.replica.update { $0.consumers.apply(.unschedule([1])) }
            }
            return ["204": way]
        default: return ["204": succeed(.done)]
        }
    }

    /// Sends the documented example of an operation.
    private struct ConsumerProbe {
        let method: HTTPRequest.Method
        let path: String
        let example: [UInt8]
        /// The parameters that the operation requires.
        let required: String

        init(_ operation: OpenAPI.Operation) throws {
            method = try XCTUnwrap(HTTPRequest.Method(operation.method))
            path = operation.path.replacing(/{\w+}/, with: "1")
            required = ["DELETE /scheduled", "DELETE /messages"].contains(operation.name) ? "recipient=bob" : ""
            let keys = ["requestBody", "content", "application/json", "example"]
            let value = keys.reduce(operation.object as Any?) { ($0 as? OpenAPI.Object)?[$1] }
            example = try value.map { Array(try JSONSerialization.data(withJSONObject: $0)) } ?? []
        }

        static func populate(_ node: ContractNode) {
            node.replica.store("hello")
            node.replica.update { state in
                state.consumers.apply(.create("1", ConsumerSettings(recipient: "bob")))
                state.consumers.addDeadLetter(1, to: "1")
                state.consumers.apply(.schedule(scheduled))
                state.consumers.apply(.recurring(.define(recurring)))
                state.consumers.apply(.defineHook(hook))
            }
        }

        func way(
            _ outcome: ConsumerOutcome? = nil,
            query: String = "",
            headers: HTTPFields = [:],
            body: String? = nil,
            exists: Bool = true,
            prepare: @escaping (ContractNode) -> Void = { _ in }
        ) -> Way {
            { node in
                if exists { Self.populate(node) }
                if let outcome { node.replica.update { $0.consumers.outcomes = [outcome] } }
                prepare(node)
                let query = required.isEmpty ? query : (query.isEmpty ? "?" : query + "&") + required
                return try node.ask(method, path + query, headers, body.map { Array($0.utf8) } ?? example)
            }
        }

        func following(_ mode: APIConfiguration.NotPrimaryMode) -> Way {
            way(.notAccepted(.notPrimary(primary))) { node in
                node.configuration.notPrimaryMode = mode
                node.replica.update { $0.readOutcomes = [.notAccepted(.notPrimary(primary))] }
                node.sender.answer(.failed(.timedOut, mayHaveBeenReceived: true))
            }
        }
    }
}
