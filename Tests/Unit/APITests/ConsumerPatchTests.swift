import APITestSupport
import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemReplica
import TandemSecurity
import XCTest

@testable import TandemSharedAPI

/// `PATCH /consumers/{name}`, and `PUT` of an earlier response, with webhooks and scopes.
final class ConsumerPatchTests: SecuredTestCase {
    private static let secret = "whsec_" + String(repeating: "A", count: 32)
    private var stored = ConsumerSettings(recipient: "bob")

    override func setUpWithError() throws {
        try super.setUpWithError()
        configuration.pushOrigins = [try XCTUnwrap(PushOrigin(ofURL: "https://hooks.test"))]
    }

    /// Decides the request on `stored` as the primary would, and returns its outcome.
    private func change(
        _ method: HTTPRequest.Method = .patch,
        _ body: String,
        as caller: HTTPFields? = nil
    ) throws -> String {
        let exchange = try exchange(
            method,
            "/consumers/bob",
            Self.json + (caller ?? staff(.admin)),
            bytes: Array(body.utf8)
        )
        guard exchange.response == nil else { return exchange.outcome }
        guard case .consumer(_, let operation, _)? = replica.read(\.consumers.requests.last),
            let complete = replica.read(\.consumers.unanswered.last)
        else { return "no change was requested" }
        let decision: Result<ConsumerSettings, ConsumerError> =
            switch operation {
            case .set(_, let update, _), .change(_, _, let update): update(stored)
            default: .failure(.noSuchConsumer)
            }
        switch decision {
        case .failure(let error): complete(.failure(error))
        case .success(let settings):
            stored = settings
            replica.update { $0.consumers.apply(.create("changed", settings)) }
            let consumer = try XCTUnwrap(replica.recentConsumers["changed"])
            complete(.success(.consumer(consumer, isNew: false), copies: 2))
        }
        return exchange.outcome
    }

    private func addPush() throws {
        XCTAssertEqual(
            try change(.patch, #"{"push":{"url":"https://hooks.test/a","secrets":["\#(Self.secret)"]}}"#),
            "200"
        )
    }

    func testPatchingThePushURLKeepsItsSecrets() throws {
        try addPush()
        XCTAssertEqual(stored.maxLeased, ConsumerSettings.defaultPushMaxLeased)
        XCTAssertEqual(try change(.patch, #"{"push":{"url":"https://hooks.test/b"},"maxLeased":3}"#), "200")
        XCTAssertEqual(stored.push?.url, "https://hooks.test/b")
        XCTAssertEqual(stored.push?.secrets, [Self.secret])
        XCTAssertEqual(try change(.patch, #"{"push":{"url":"https://other.test/"}}"#), "invalid-field")
        XCTAssertEqual(try change(.patch, #"{"maxLeased":null}"#), "200")
        XCTAssertEqual(stored.maxLeased, ConsumerSettings.defaultPushMaxLeased)
        XCTAssertEqual(try change(.patch, #"{"push":null}"#), "200")
        XCTAssertEqual(stored, ConsumerSettings(recipient: "bob"))
    }

    func testRemoveHandledSetsKeepUnlessTheBodyDoes() throws {
        XCTAssertEqual(try change(.patch, #"{"removeHandled":"1d"}"#), "200")
        XCTAssertEqual(stored.removeHandled, .seconds(86_400))
        XCTAssertEqual(try change(.patch, #"{"removeHandled":null}"#), "200")
        XCTAssertTrue(stored.keep && stored.removeHandled == nil)
        XCTAssertEqual(try change(.patch, #"{"removeHandled":"0s","keep":false}"#), "200")
        XCTAssertFalse(stored.keep, "the replica rejects this")
    }

    func testSettingOrShorteningRemoveHandledNeedsTheRightToDelete() throws {
        let reader = try staff(.receive(nil))
        let both = try user("bob") { $0.scopes = [.send(nil), .receive(nil)] }
        let limited = try user("bob") { ($0.scopes, $0.recipients) = ([.send(nil), .receive(nil)], [.name("other")]) }
        let callers = try [user("bob"), reader, limited, both]
        let outcomes = try callers.map { try change(.patch, #"{"removeHandled":"1d"}"#, as: $0) }
        XCTAssertEqual(outcomes, ["scope-missing", "scope-missing", "scope-missing", "200"])
        let times = [#""1h""#, #""1d""#, #""2d""#, "null"]
        let changes = try times.map { try change(.patch, #"{"removeHandled":\#($0)}"#, as: reader) }
        XCTAssertEqual(changes, ["scope-missing", "200", "200", "200"])
    }

    func testSizeLimitSetsKeepAndNeedsTheScopesOfSendersAndReceivers() throws {
        let callers = try [user("bob"), staff(.receive(nil)), staff(.admin)]
        let outcomes = try callers.map { try change(.patch, #"{"maxBytes":"2KiB"}"#, as: $0) }
        XCTAssertEqual(outcomes, ["scope-missing", "scope-missing", "200"])
        XCTAssertEqual(stored.maxBytes, 2048)
        XCTAssertTrue(stored.keep)
        XCTAssertEqual(try change(.patch, #"{"maxBytes":null}"#, as: callers[1]), "scope-missing")
    }

    func testNewFilterNeedsTheScopesOfANewConsumer() throws {
        func outcome(_ body: String, as caller: HTTPFields) throws -> String {
            let current = stored
            replica.update { $0.consumers.apply(.create("bob", current)) }
            return try change(.patch, body, as: caller)
        }
        let twoNames = try user("bob") { $0.scopes = [.receive("bob"), .receive("eve")] }
        XCTAssertEqual(try outcome(#"{"recipient":"eve"}"#, as: twoNames), "scope-missing")
        XCTAssertEqual(try outcome(#"{"sender":"a"}"#, as: twoNames), "200")
        XCTAssertEqual(try outcome(#"{"keep":true}"#, as: staff(.admin)), "200")
        XCTAssertEqual(try outcome(#"{"sender":null}"#, as: twoNames), "scope-missing")
        XCTAssertEqual(try outcome(#"{"removeHandled":"1d"}"#, as: staff(.admin)), "200")
        XCTAssertEqual(try outcome(#"{"recipientPrefix":"b"}"#, as: staff(.receive(nil))), "scope-missing")
        XCTAssertEqual(try outcome(#"{"recipientPrefix":"b"}"#, as: staff(.admin)), "200")
        XCTAssertEqual([stored.filter.recipient, stored.filter.recipientPrefix], [nil, "b"])
    }

    func testPutOfAGetResponseKeepsAllSettingsAndSecrets() throws {
        try addPush()
        XCTAssertEqual(
            try change(.patch, #"{"removeHandled":"1d","deadTo":"ops","labels":{"a":"b"},"lease":"90s"}"#),
            "200"
        )
        let before = stored
        replica.update { $0.consumers.apply(.create("bob", before)) }
        XCTAssertEqual(try change(.put, get("/consumers/bob", staff(.admin)).text), "200")
        XCTAssertEqual(stored, before)
    }

    func testCredentialsInTheURLBecomeAHeaderThatIsKeptButNeverShown() throws {
        let push =
            #"{"push":{"url":"https://ann:p%40ss@hooks.test/a","headers":{"X-Key":"k3y"},"body":"content","rate":5}}"#
        XCTAssertEqual(try change(.patch, push), "200")
        XCTAssertEqual(stored.push?.url, "https://hooks.test/a")
        XCTAssertEqual(stored.push?.headers, ["authorization": "Basic YW5uOnBAc3M=", "x-key": "k3y"])
        let before = stored
        replica.update { $0.consumers.apply(.create("bob", before)) }
        let shown: String = try get("/consumers/bob", staff(.admin)).text
        XCTAssertTrue(shown.contains(#""push":{"url":"https://hooks.test/a","body":"content","rate":5}"#), shown)
        XCTAssertEqual(try change(.put, shown), "200")
        XCTAssertEqual(stored, before)
        XCTAssertEqual(try change(.patch, #"{"push":{"rate":null,"body":null,"headers":{"A":"b"}}}"#), "200")
        var expected = ConsumerSettings.Push(url: "https://hooks.test/a", secrets: [])
        expected.headers = ["authorization": "Basic YW5uOnBAc3M=", "a": "b"]
        XCTAssertEqual(stored.push, expected)
        XCTAssertEqual(try change(.patch, #"{"push":{"headers":{"A":"b","Authorization":""}}}"#), "200")
        XCTAssertEqual(stored.push?.headers, ["a": "b"])
        XCTAssertEqual(try change(.put, #"{"push":{"url":"https://hooks.test/a","headers":null}}"#), "200")
        XCTAssertEqual(stored.push?.headers, ["a": "b"], "in a PUT, null is the same as absent")
    }

    /// Ignoring the entry would widen the filter, or remove the other headers.
    func testANullEntryOfAFilterOrOfHeadersIsRejected() throws {
        for body in [#"{"match":{"a":null}}"#, #"{"push":{"url":"https://hooks.test","headers":{"A":null}}}"#] {
            XCTAssertEqual(try change(.patch, body), "invalid-field", body)
        }
    }

    func testInvalidPushHeadersAreRefusedAndHeadersNeverFollowToAnotherOrigin() throws {
        configuration.pushOrigins.insert(try XCTUnwrap(PushOrigin(ofURL: "https://other.test")))
        let invalid: [String] = [
            #""A":"b\r\nC: d""#, #""A b":"c""#, #""Connection":"close""#, #""Host":"a""#, #""Webhook-Id":"1""#,
            #""a":"1","A":"2""#,
        ]
        for header in invalid {
            let body = #"{"push":{"url":"https://hooks.test","headers":{\#(header)}}}"#
            XCTAssertEqual(try change(.patch, body), "invalid-field", header)
        }
        XCTAssertEqual(try change(.patch, #"{"push":{"url":"https://hooks.test:pw@third.test"}}"#), "invalid-field")
        XCTAssertEqual(try change(.patch, #"{"push":{"url":"https://a:b@hooks.test","headers":{"A":"b"}}}"#), "200")
        XCTAssertEqual(try change(.patch, #"{"push":{"url":"https://other.test"}}"#), "invalid-field")
        XCTAssertEqual(try change(.patch, #"{"push":{"url":"https://other.test","headers":{"A":"c"}}}"#), "200")
        XCTAssertEqual(stored.push?.headers, ["a": "c"])
    }

    func testPatchRequiresTheSameScopesAsPut() throws {
        XCTAssertEqual(try change(.patch, #"{"paused":true}"#, as: user("eve")), "no-such-consumer")
        for body in [#"{"keep":true}"#, #"{"deadTo":"ops"}"#, #"{"push":{"url":"https://hooks.test/"}}"#] {
            XCTAssertEqual(try change(.patch, body, as: user("bob")), "scope-missing", body)
        }
        XCTAssertEqual(try change(.patch, #"{"attempts":3}"#, as: user("bob")), "200")
        try addPush()
        for body in [#"{"paused":true}"#, #"{"push":null}"#] {
            XCTAssertEqual(try change(.patch, body, as: staff(.receive(nil))), "scope-missing", body)
        }
    }

    func testCopiedStateNeverSetsThePosition() throws {
        func start(_ body: String) throws -> String {
            _ = try exchange(.put, "/consumers/copy", Self.json + staff(.admin), bytes: Array(body.utf8))
            guard case .consumer(_, .set(let start, _, _), _)? = replica.read(\.consumers.requests.last) else {
                return ""
            }
            guard case .after(let id) = start else { return "latest" }
            return "\(id)"
        }
        replica.update { $0.consumers.apply(.create("bob", ConsumerSettings(recipient: "bob"))) }
        let copy = try get("/consumers/bob", staff(.admin)).text
        XCTAssertEqual(try start(#"{"name":"copy","after":15}"#), "15")
        XCTAssertEqual(try start(copy.replacing(#""after":0"#, with: #""after":15"#)), "0")
        XCTAssertEqual(try start(copy.replacing(#""after":0"#, with: #""after":"latest""#)), "latest")
    }
}
