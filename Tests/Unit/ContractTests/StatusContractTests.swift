import APITestSupport
import HTTPTypes
import OpenAPITestSupport
import TandemAPI
import TandemHTTPTransport
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TestSelection
import XCTest

@testable import TandemHTTPServer
@testable import TandemNodeRuntime
@testable import TandemSharedAPI

/// A node can return every documented response of every operation, in the documented form.
final class StatusContractTests: XCTestCase {
    /// Sets up a node and sends the request that produces one particular response.
    typealias Way = (ContractNode) throws -> Reply

    func testEveryDocumentedStatusIsReturnedAndNoOther() throws {
        try skipUnlessExhaustive()
        let check = try ResponseCheck()
        let document = check.document
        for operation in try document.operations() {
            let responses = try document.responses(of: operation)
            var ways = try ways(of: operation)
            let method = try XCTUnwrap(HTTPRequest.Method(operation.method))
            if [.post, .put, .patch, .delete].contains(method), !PeerPath.all.contains(operation.path) {
                ways["412"] = { try $0.ask(method, operation.path.replacing("{id}", with: "b"), [.ifMatch: #""no""#]) }
            }
            ways.merge(accessWays(method, operation)) { specific, _ in specific }
            // `default` has these for all operations, although 411 needs a body and peers never get 421.
            XCTAssertEqual(Set(responses.keys), Set(ways.keys).union(["411", "421"]), operation.name)
            for (status, way) in ways {
                guard let response = responses[status] else { continue }
                let reply = try way(ContractNode())
                XCTAssertEqual(String(reply.status), status, "\(operation.name): \(reply.text)")
                let place = "\(operation.name) \(status)"
                XCTAssertEqual(
                    try check.mistakes(of: response, headers: reply.headers, body: reply.body, place),
                    []
                )
            }
        }
    }

    // MARK: Rejections by the HTTP server

    /// The rejections that can occur on any path.
    static let anywhere: [Refusal] = [
        .badRequest("It is not HTTP."), .requestTimeout, .bodyTooLarge(limit: 1), .urlTooLong, .headersTooLarge,
        .unsupportedTransferEncoding, .tooManyConnections, .overloaded, .draining, .unsupportedVersion,
    ]

    func testEveryOperationDocumentsHTTPServerRejections() throws {
        try skipUnlessExhaustive()
        let check = try ResponseCheck()
        for operation in try check.document.operations() {
            let refusals = Self.anywhere + (operation.method == "POST" ? [.lengthRequired] : [])
            for refusal in refusals {
                let problem = Problem(refusal)
                let response = problem.response(instance: nil, outcome: problem.type.writeOutcome)
                let mistakes = try check.mistakes(
                    of: operation.method,
                    operation.path,
                    status: response.status.code,
                    headers: response.headers,
                    body: response.body
                )
                XCTAssertEqual(mistakes, [], refusal.name)
            }
        }
    }

    // MARK: Producing each status

    private func ways(of operation: OpenAPI.Operation) throws -> [String: Way] {
        switch operation.name {
        case "POST /messages", "POST /messages/batch": sendWays(operation.path)
        case "GET /messages":
            readWays("/messages").merging([
                "404": { try $0.ask(.get, "/messages?consumer=nobody") },
                "410": Self.askForWhatIsGone("/messages?after=2"),
                "422": { try $0.ask(.get, "/messages?after=7&before=7") },
            ]) { $1 }
        case "GET /messages/{id}":
            readWays("/messages/7").merging([
                "304": { node in
                    for _ in 1...7 { node.replica.store("hello") }
                    return try node.ask(.get, "/messages/7", [.ifNoneMatch: "*"])
                },
                "404": { try $0.ask(.get, "/messages/7") },
                "410": Self.askForWhatIsGone("/messages/7"),
            ]) { $1 }
        case "GET /conversations":
            readWays("/conversations?participant=bob").merging([
                "422": { try $0.ask(.get, "/conversations?participant=bob&attribute=kind") }
            ]) { $1 }
        case "GET /recipients": readWays("/recipients")
        case "GET /backup": documentWays("/backup").merging(Self.backupWays) { $1 }
        case "POST /leader": leaderWays
        case "POST /preview", "POST /changes": listWays(operation.path)
        case "POST /promote": promotionWays
        case "POST /members":
            changeWays(.post, #"{"id":"b","kind":"learner"}"#).merging([
                "201": Self.change(.post, Self.newMember("learner")),
                "202": Self.change(.post, Self.newMember("voter")),
            ]) { $1 }
        case "DELETE /members":
            changeWays(.delete, #"{"id":"b"}"#).filter { $0.key != "411" }
        case "DELETE /members/{id}":
            changeWays(.delete, "", at: "/members/b").filter { !["411", "415", "422"].contains($0.key) }.merging([
                "400": { try $0.ask(.delete, "/members/b?incarnation=7") },
                "404": { try $0.ask(.delete, "/members/nobody") },
            ]) { $1 }
        case "GET /readyz", "GET /health": probeWays(operation.path, .get)
        case "OPTIONS /readyz", "OPTIONS /health": probeWays(operation.path, .options)
        case _ where operation.path.hasPrefix("/retention"): retentionWays(operation)
        case "POST /hooks/{name}": hookEventWays
        case "POST /revocations": directiveWays(.post, "/revocations", #"{"issuer":"shop"}"#)
        case "GET /", "GET /livez", "GET /openapi.yaml", "GET /metrics", "GET /members", "GET /status", "GET /version",
            "GET /revocations", "GET /usage":
            documentWays(operation.path)
        case "GET /console/{file}":
            documentWays("/console/main.js").merging(["404": { try $0.ask(.get, "/console/luck.js") }]) { $1 }
        case "GET /problems/{name}":
            documentWays("/problems/forming").merging(["404": { try $0.ask(.get, "/problems/luck") }]) { $1 }
        case "POST /replicate", "POST /vote", "POST /read-index", "POST /take-over", "POST /snapshot", "POST /repair",
            "POST /delivered",
            "POST /form":
            peerWays(operation.path)
        default: try consumerWays(operation)
        }
    }

    private func accessWays(_ method: HTTPRequest.Method, _ operation: OpenAPI.Operation) -> [String: Way] {
        let path = operation.path.replacing("{id}", with: "1")
        func anonymous(_ transport: Transport) -> Way {
            { node in
                try node.secure(transport: transport)
                return try node.ask(method, path)
            }
        }
        if PeerPath.all.contains(path) { return ["403": anonymous(.tls)] }
        guard operation.object["security"] != nil else { return [:] }
        let denials = ["401": anonymous(.tls), "403": anonymous(.plain)]
        // No limit refuses a call that settles a lease. An ack with `through` has none.
        if ["/nack", "/release", "/extend"].contains(where: { path.hasSuffix($0) }) { return denials }
        let ack = #"{"through":2,"from":1,"send":[{"sender":"a","recipient":"b","content":"c"}]}"#
        let exhausted: Way = { node in
            let token = try node.secure(transport: .tls)
            _ = try node.ask(.post, "/leader", token, Array(repeating: 0, count: 1 << 20))
            return try node.ask(method, path, token, path.hasSuffix("/ack") ? Array(ack.utf8) : [])
        }
        return denials.merging(["429": exhausted]) { $1 }
    }

    private func documentWays(_ path: String, _ method: HTTPRequest.Method = .get) -> [String: Way] {
        refusals(Self.anywhere).merging([
            method == .options ? "204" : "200": { try $0.ask(method, path) },
            // The health routes ignore an unknown parameter, but not a repeated one of their own.
            "400": { try $0.ask(method, "\(path)?verbose&verbose&pretty&pretty&strict&strict") },
            "421": { try $0.ask(method, path, [.hostField: "evil.example"]) },
        ]) { $1 }
    }

    private func probeWays(_ path: String, _ method: HTTPRequest.Method) -> [String: Way] {
        documentWays(path, method).merging([
            "503": { node in
                node.replica.update { $0.status.leader = nil }
                return try node.ask(method, path)
            }
        ]) { $1 }
    }

    private func sendWays(_ path: String) -> [String: Way] {
        func send(_ query: String = "", _ headers: HTTPFields = ContractNode.json) -> Way {
            { try $0.ask(.post, path + query, headers, ContractNode.draft) }
        }
        func outcome(_ outcome: WriteOutcome, _ mode: APIConfiguration.NotPrimaryMode = .forward) -> Way {
            { node in
                node.configuration.notPrimaryMode = mode
                node.replica.update { $0.writeOutcomes = [outcome] }
                return try send()(node)
            }
        }
        return refusals([.lengthRequired] + Self.anywhere).merging([
            "201": send(), "202": { try Self.schedule(on: $0, at: path) }, "400": send("?copies=x"),
            "403": send("", Self.foreignForm),
            "415": send("", [.contentType: "text/xml"]), "422": send("?copies=7"), "409": send("?ifLast=7"),
            "500": { node in
                node.replica.update { $0.readFailure = .storage("an I/O error") }
                return try send("?ifLast=0")(node)
            },
            "307": outcome(.notAccepted(.notPrimary(Self.primary)), .redirect),
            "421": outcome(.notAccepted(.notPrimary(Self.primary)), .reject),
            "503": outcome(.notAccepted(.noQuorum)), "507": outcome(.notAccepted(.diskFull)),
            "504": { node in
                node.replica.update { $0.isSilent = true }
                return try send()(node)
            },
        ]) { $1 }
    }

    private static let foreignForm: HTTPFields = {
        guard let origin = HTTPField.Name("Origin") else { preconditionFailure("not a field name") }
        return [.contentType: "application/x-www-form-urlencoded", origin: "https://evil.example"]
    }()

    func readWays(_ path: String) -> [String: Way] {
        func outcome(_ outcome: ReadOutcome, _ mode: APIConfiguration.NotPrimaryMode = .forward) -> Way {
            { node in
                node.configuration.notPrimaryMode = mode
                node.replica.update { $0.readOutcomes = [outcome] }
                return try node.ask(.get, path)
            }
        }
        return refusals(Self.anywhere).merging([
            "200": { node in
                for _ in 1...7 { node.replica.store("hello") }
                return try node.ask(.get, path)
            },
            "400": { try $0.ask(.get, path + (path.contains("?") ? "&" : "?") + "luck=1") },
            "307": outcome(.notAccepted(.notPrimary(Self.primary)), .redirect),
            "421": outcome(.notAccepted(.notPrimary(Self.primary)), .reject),
            "500": { node in
                for _ in 1...7 { node.replica.store("hello") }
                node.replica.update { $0.readFailure = .storage("damaged") }
                return try node.ask(.get, path)
            },
            "503": outcome(.notAccepted(.noPrimary)),
            "504": { node in
                node.sender.answer(.failed(.timedOut, mayHaveBeenReceived: true))
                return try outcome(.notAccepted(.notPrimary(Self.primary)))(node)
            },
        ]) { $1 }
    }

    /// Stores ten messages, deletes the first eight, and requests `target`.
    private static func askForWhatIsGone(_ target: String) -> Way {
        { node in
            for _ in 1...10 { node.replica.store("hello") }
            node.replica.update { state in
                state.messages.removeFirst(8)
                (state.status.forgottenThrough, state.status.firstID) = (8, 9)
                state.page = QueryResult(messages: [], more: false, scannedThrough: 10, forgottenThrough: 8)
            }
            return try node.ask(.get, target)
        }
    }

    func directiveWays(_ method: HTTPRequest.Method, _ path: String, _ valid: String) -> [String: Way] {
        func set(_ body: String? = nil, _ headers: HTTPFields = ContractNode.json) -> Way {
            { try $0.ask(method, path, headers, Array((body ?? valid).utf8)) }
        }
        func following(_ mode: APIConfiguration.NotPrimaryMode) -> Way {
            { node in
                node.configuration.notPrimaryMode = mode
                node.replica.follow(Self.primary)
                node.sender.answer(.failed(.timedOut, mayHaveBeenReceived: true))
                return try set()(node)
            }
        }
        return refusals([.lengthRequired] + Self.anywhere).merging([
            "200": set(), "400": set("{"),
            "415": set("{}", [.contentType: "text/xml"]),
            "422": set(#"{"maxAge":7}"#), "307": following(.redirect), "421": following(.reject),
            "503": { node in
                node.replica.update { $0.directiveOutcomes = [.notAccepted(.noQuorum)] }
                return try set()(node)
            },
            "504": following(.forward),
        ]) { $1 }
    }

    private static func newMember(_ kind: String) -> String {
        #"{"id":"c","kind":"\#(kind)","url":"http://c:1","incarnation":"00000000000000ff"}"#
    }

    private static func change(
        _ method: HTTPRequest.Method,
        _ body: String,
        _ headers: HTTPFields = ContractNode.json,
        at path: String = "/members"
    ) -> Way {
        { try $0.ask(method, path, headers, Array(body.utf8)) }
    }

    private func changeWays(
        _ method: HTTPRequest.Method,
        _ body: String,
        at path: String = "/members"
    ) -> [String: Way] {
        func outcome(_ outcome: MembershipOutcome) -> Way {
            { node in
                node.replica.update { $0.membershipOutcomes = [outcome] }
                return try Self.change(method, body, at: path)(node)
            }
        }
        func following(_ mode: APIConfiguration.NotPrimaryMode) -> Way {
            { node in
                node.configuration.notPrimaryMode = mode
                node.replica.follow(Self.primary)
                node.sender.answer(.failed(.timedOut, mayHaveBeenReceived: true))
                return try Self.change(method, body, at: path)(node)
            }
        }
        return refusals([.lengthRequired] + Self.anywhere).merging([
            "200": Self.change(method, body, at: path), "400": Self.change(method, "{"),
            "404": Self.change(method, #"{"id":"nobody"}"#),
            "409": outcome(.refused(.lastVoter)), "415": Self.change(method, body, [.contentType: "text/xml"]),
            "422": Self.change(method, #"{"name":"b"}"#), "307": following(.redirect), "421": following(.reject),
            "503": outcome(.refused(.unsettled)), "504": following(.forward),
        ]) { $1 }
    }

    private var leaderWays: [String: Way] {
        func transfer(_ body: String = #"{"to":"b"}"#, _ headers: HTTPFields = ContractNode.json) -> Way {
            { try $0.ask(.post, "/leader", headers, Array(body.utf8)) }
        }
        func outcome(_ outcome: TransferOutcome, to target: String = "b") -> Way {
            { node in
                node.replica.update { $0.transferOutcomes = [outcome] }
                return try transfer(#"{"to":"\#(target)"}"#)(node)
            }
        }
        func following(_ mode: APIConfiguration.NotPrimaryMode) -> Way {
            { node in
                node.configuration.notPrimaryMode = mode
                node.replica.follow(Self.primary)
                node.sender.answer(.failed(.timedOut, mayHaveBeenReceived: true))
                return try transfer(#"{"to":"a"}"#)(node)
            }
        }
        return refusals([.lengthRequired] + Self.anywhere).merging([
            "200": transfer(), "400": transfer("{"), "404": outcome(.noSuccessor, to: "nobody"),
            "409": outcome(.noSuccessor), "415": transfer("{}", [.contentType: "text/xml"]),
            "422": transfer(#"{"from":"a"}"#),
            "307": following(.redirect), "421": following(.reject), "503": outcome(.timedOut),
            "504": following(.forward),
        ]) { $1 }
    }

    private var promotionWays: [String: Way] {
        func promote(_ body: String = #"{"epoch":0}"#, _ headers: HTTPFields = ContractNode.json) -> Way {
            { try $0.ask(.post, "/promote", headers, Array(body.utf8)) }
        }
        func outcome(_ outcome: PromotionOutcome) -> Way {
            { node in
                node.replica.update { $0.promotionOutcomes = [outcome] }
                return try promote()(node)
            }
        }
        return refusals([.lengthRequired, .answerTimeout] + Self.anywhere).merging([
            "200": promote(), "400": promote("{"),
            "409": outcome(.refused(.mayLoseMessages(after: 41))), "415": promote("{}", [.contentType: "text/xml"]),
            "421": promote(#"{"epoch":0}"#, [.contentType: "application/json", .hostField: "evil.example"]),
            "422": promote("{}"), "503": outcome(.refused(.tooSoon)),
        ]) { $1 }
    }

    private func peerWays(_ path: String) -> [String: Way] {
        func answer(_ response: PeerHTTPResponse) -> Way {
            { node in
                node.replica.update { $0.peerResponse = response }
                return try node.ask(.post, path, ContractNode.json, Array("{}".utf8))
            }
        }
        return refusals([.lengthRequired, .answerTimeout] + Self.anywhere).merging([
            "200": answer(.answer(Array("{}".utf8), sender: "b")), "400": answer(.malformed("no body")),
            "409": answer(.foreign("another cluster")), "503": answer(.unavailable("starting")),
            "415": { try $0.ask(.post, path, [:], Array("{}".utf8)) },
        ]) { $1 }
    }

    /// The HTTP server's own rejections, by status. If several share a status, the last one is used.
    func refusals(_ refusals: [Refusal]) -> [String: Way] {
        let ways = refusals.map { refusal in
            let problem = Problem(refusal)
            let way: Way = { _ in
                let response = problem.response(instance: nil, outcome: problem.type.writeOutcome)
                return Reply(status: response.status.code, headers: response.headers, body: response.body)
            }
            return (String(problem.type.status.code), way)
        }
        return Dictionary(ways) { $1 }
    }

    static let primary = Primary(id: "b", url: "http://127.0.0.1:12346")
}
