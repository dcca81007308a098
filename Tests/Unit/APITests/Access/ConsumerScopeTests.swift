import APITestSupport
import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemReplica
import TandemSecurity
import XCTest

final class ConsumerScopeTests: SecuredTestCase {
    private func create(_ name: ExactText, _ change: (inout ConsumerSettings) -> Void) {
        var settings = ConsumerSettings(recipient: "bob")
        change(&settings)
        replica.update { state in
            state.consumers.apply(.create(name, settings))
            state.consumers.outcomes = [.success(.done, copies: 2)]
        }
    }

    /// The handler can't see a change that is decided but not yet committed.
    func testTheReplicaRefusesAWorkersLeaseOnceTheQueueHasPush() throws {
        var settings = ConsumerSettings(recipient: "jobs")
        replica.update { $0.consumers.apply(.create("jobs", settings)) }
        _ = try post("/consumers/jobs/lease", staff(.receive(nil)), "{}")
        guard case .consumer(_, _, let isVisible?)? = replica.read(\.consumers.requests.last) else {
            return XCTFail("the request has no check")
        }
        XCTAssertTrue(isVisible(settings))
        settings.push = ConsumerSettings.Push(url: "http://127.0.0.1", secrets: [])
        XCTAssertFalse(isVisible(settings))
    }

    func testALinkIsRefusedOnceItsConsumerHasOutgrownTheToken() throws {
        var settings = ConsumerSettings(recipient: nil)
        settings.filter.recipients = ["bob", "room"]
        replica.update { $0.consumers.apply(.create("bob", settings)) }
        XCTAssertEqual(try get("/messages?recipient=bob&via=bob", user("bob")).outcome, "scope-missing")
        XCTAssertEqual(try get("/messages?recipient=eve&via=bob", user("eve")).outcome, "200")
    }

    func testAReadOfAnOutgrownConsumerIsRefusedOnlyForItsOwnUsers() throws {
        var settings = ConsumerSettings(recipient: nil)
        settings.filter.recipients = ["alice", "room"]
        replica.update { $0.consumers.apply(.create("bob", settings)) }
        for name in ["bob", "alice"] {
            XCTAssertEqual(try get("/messages?consumer=bob", user(name)).outcome, "scope-missing", name)
            XCTAssertEqual(try get("/consumers/bob", user(name)).response?.status, .notFound, name)
        }
        let foreign = try get("/messages?consumer=bob", user("eve"))
        XCTAssertEqual(foreign.response?.status, .notFound)
        XCTAssertEqual(foreign.outcome, try get("/messages?consumer=nobody", user("eve")).outcome)
    }

    func testRecipientCanInspectButNotUseItsPushConsumer() throws {
        create("hook") { $0.push = .init(url: "https://hooks.test/private", secrets: ["whsec_x"]) }
        let bodies = [
            "lease": "", "seek": #"{"after":0}"#, "ack": #"{"through":1}"#, "redrive": "", "cancel": #"{"ids":[1]}"#,
        ]
        for (action, body) in bodies {
            XCTAssertEqual(try post("/consumers/hook/\(action)", user("bob"), body).outcome, "scope-missing", action)
        }
        XCTAssertTrue(try get("/consumers/hook", user("bob")).text.contains(#""push":{"url":"https://hooks.test"}"#))
        XCTAssertEqual(try get("/consumers/hook", user("eve")).outcome, "no-such-consumer")
        XCTAssertEqual(try exchange(.delete, "/consumers/hook", staff(.receive(nil))).outcome, "scope-missing")
        XCTAssertEqual(try exchange(.delete, "/consumers/hook", staff(.admin)).outcome, "204")
    }

    func testRecipientSeesOnlyTheActivityOfItsOwnConsumers() throws {
        create("hook") { $0.push = .init(url: "https://hooks.test/private", secrets: ["whsec_x"]) }
        let own = try get("/consumers/hook/activity", user("bob")).text
        XCTAssertTrue(own.contains(#""push":{"url":"https://hooks.test"}"#), own)
        XCTAssertEqual(try get("/consumers/hook/activity", user("eve")).outcome, "no-such-consumer")
        XCTAssertEqual(try get("/backlogs", user("bob")).outcome, "scope-missing")
        XCTAssertFalse(try get("/backlogs", staff(.receive(nil))).text.contains("private"))
    }

    func testARecipientCannotRemoveAConsumerThatItCouldNotCreate() throws {
        create("kept") { $0.keep = true }
        create("routed") { $0.deadTo = "ops" }
        create("bob") { _ in }
        let outcomes = try ["kept", "routed", "bob"].map {
            try exchange(.delete, "/consumers/\($0)", user("bob")).outcome
        }
        XCTAssertEqual(outcomes, ["scope-missing", "scope-missing", "204"])
    }

    func testTokenCanDeleteOnlyMessagesThatItCouldSend() throws {
        replica.store("hello")
        let schedule = Schedule(Draft(sender: "alice", recipient: "bob", content: "later"), due: replica.time)
        for path in ["/messages/1", "/scheduled/1"] {
            // Unlike a real log, the fake gives both the number 1.
            if path == "/scheduled/1" { replica.update { $0.consumers.apply(.schedule(schedule)) } }
            replica.update { $0.consumers.outcomes = [.success(.done, copies: 2)] }
            let callers = try [user("bob"), user("alice") { $0.recipients = [.name("support")] }, user("alice")]
            let outcomes = try callers.map { try exchange(.delete, path, $0).outcome }
            XCTAssertEqual(outcomes, ["no-such-message", "no-such-message", "204"], path)
        }
    }
}
