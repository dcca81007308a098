import APITestSupport
import HTTPServer
import HTTPTypes
import Messaging
import Security
import XCTest

@testable import Consumers
@testable import HTTPAPI
@testable import NodeAPI

final class ConsumerShareTests: SecuredTestCase {
    private func caller(_ change: (inout TokenClaims) -> Void) throws -> Caller {
        .token(try JWT.verify(token("bob", change), secret: configuration.server.credentials.secret))
    }

    private func mayCreate(_ name: ExactText, keep: Bool = false, as caller: Caller) -> Bool {
        var settings = ConsumerSettings(recipient: name)
        settings.keep = keep
        return (try? caller.requireShare(for: name, from: nil, to: settings, in: replica.recentConsumers)) != nil
    }

    private func application(_ prefix: ExactText) throws -> HTTPFields {
        try user("server") { ($0.prefix, $0.scopes) = (prefix, [.send(nil), .receive(nil)]) }
    }

    private func create(_ name: ExactText, for recipient: ExactText? = nil) {
        replica.update { $0.consumers.apply(.create(name, ConsumerSettings(recipient: recipient ?? name))) }
    }

    /// Adds consumers with labels far above the API's limit, which is much quicker than adding ordinary ones.
    private func fill(_ prefix: String, mebibytes: Int) {
        var settings = ConsumerSettings(recipient: "filler")
        for number in 1...32 { settings.labels["\(number)"] = String(repeating: "x", count: 32 << 10) }
        replica.update { state in
            for number in 1...mebibytes { state.consumers.apply(.create(ExactText("\(prefix)\(number)"), settings)) }
        }
    }

    /// `waiting` means that the request has reached the replica.
    private func call(_ name: String, _ action: String, _ body: String = "{}", as caller: HTTPFields) throws -> String {
        let exchange = try post("/consumers/\(name)/\(action)", caller, body)
        return exchange.response?.headers[.rateLimit]?.prefix { $0 != ";" }.description ?? exchange.outcome
    }

    func testConfinedApplicationGetsAQuarterOfTheSpaceForConsumers() throws {
        let own: Caller = try caller { ($0.scopes, $0.prefix) = ([.receive(nil)], "a/") }
        let other: Caller = try caller { ($0.scopes, $0.prefix) = ([.receive(nil)], "b/") }
        fill("a/first-", mebibytes: 14)
        XCTAssertTrue(mayCreate("a/x", as: own))
        fill("a/more-", mebibytes: 2)
        XCTAssertEqual([mayCreate("a/x", as: own), mayCreate("b/x", as: other)], [false, true])
        func mayChange(_ change: (inout ConsumerSettings) -> Void) -> Bool {
            let old = ConsumerSettings(recipient: "a/x")
            var new: ConsumerSettings = old
            change(&new)
            return (try? own.requireShare(for: "a/x", from: old, to: new, in: replica.recentConsumers)) != nil
        }
        XCTAssertEqual([mayChange { $0.labels["a"] = "b" }, mayChange { $0.paused = true }], [false, true])
    }

    func testConsumersAreCountedByPrefixAcrossChunks() {
        let names: [String] = (100..<700).map { "\($0)" + String(repeating: "x", count: 40) }
        for name in names { create(ExactText(name)) }
        let snapshot: ConsumerSnapshot = replica.recentConsumers
        let rowBytes: Int = snapshot.definitions(inside: ExactText(names[0])).bytes
        XCTAssertGreaterThan(rowBytes, 43)
        for prefix in ["", "0", "1", "35", "4", "699", "7"] {
            let count: Int = names.count { $0.hasPrefix(prefix) }
            let found = snapshot.definitions(inside: ExactText(prefix))
            XCTAssertEqual([found.count, found.bytes], [count, count * rowBytes], prefix)
        }
    }

    func testOpenMessagesOfAPrefixScopeStopOnlyItsOtherConsumers() throws {
        for name: ExactText in ["a.full", "a.other", "b.other"] { create(name) }
        let holder: HTTPFields = try user("bob") { $0.scopes = [.receivePrefix("a."), .receivePrefix("b.")] }
        let last = UInt64(ConsumerLimits.openMax)
        replica.update { $0.consumers.open(1...last - 1, of: "a.full", as: .dead) }
        XCTAssertEqual(try call("a.other", "lease", as: holder), "waiting")
        replica.update { $0.consumers.addDeadLetter(last, to: "a.full") }
        let outcomes = try ["a.other", "a.full", "b.other"].map { try call($0, "lease", as: holder) }
        XCTAssertEqual(outcomes, [#""open""#, "waiting", "waiting"])
    }

    func testOpenMessagesOfAConfinedApplicationStopOnlyItsOtherConsumers() throws {
        for name: ExactText in ["a.full", "a.other", "b.other"] { create(name) }
        let messages: [OpenMessage] = (1...40).map { (id: UInt64) in
            var message = OpenMessage(id: id, state: .dead, attempt: 1, stamp: .zero, since: .latest, until: .latest)
            message.reason = String(repeating: "x", count: 32 << 10)
            return message
        }
        replica.update { $0.consumers.apply(.open("a.full", messages)) }
        let own: HTTPFields = try application("a.")
        XCTAssertEqual(try call("a.other", "lease", as: own), "waiting")
        fill("z", mebibytes: 76)
        XCTAssertEqual(try call("a.other", "lease", as: own), #""open""#)
        XCTAssertEqual(try call("a.other", "nack", #"{"leases":["1-1"],"reason":"x"}"#, as: own), #""open""#)
        XCTAssertEqual(try call("a.other", "ack", #"{"leases":["1-1"]}"#, as: own), "waiting")
        XCTAssertEqual(try call("a.full", "lease", as: own), "waiting")
        XCTAssertEqual(try call("b.other", "lease", as: application("b.")), "waiting")
    }

    func testLastPartOfTheStateIsReservedForTheOperator() throws {
        let draft = #""sender":"a.x","recipient":"a.x","content":"x""#
        func outcomes(as headers: HTTPFields) throws -> [String] {
            let requests: [(HTTPRequest.Method, String, String)] = [
                (.post, "/messages", #"{\#(draft),"deliver":"1h"}"#),
                (.put, "/recurring/a.x", #"{"every":"1h","message":{\#(draft)}}"#),
                (.put, "/hooks/a.x", #"{"recipient":"a.x","provider":"github","secrets":["a"]}"#),
            ]
            return try requests.map { try exchange($0, $1, Self.json + headers, bytes: Array($2.utf8)).outcome }
        }
        let bob: Caller = try caller { _ in }
        // The state counts an eighth more than the size of its consumers, so 60 MiB are reached at 54.
        fill("y", mebibytes: 53)
        XCTAssertEqual(try outcomes(as: application("a.")), ["waiting", "waiting", "waiting"])
        XCTAssertTrue(mayCreate("bob", as: bob))
        fill("z", mebibytes: 1)
        XCTAssertEqual(try outcomes(as: application("a.")), ["state-full", "state-full", "state-full"])
        XCTAssertFalse(mayCreate("bob", as: bob))
        XCTAssertEqual(try outcomes(as: staff(.admin)), ["waiting", "waiting", "waiting"])
        XCTAssertTrue(mayCreate("bob", as: try caller { $0.issuer = "tandem" }))
    }

    func testBacklogsOfAConfinedApplicationHaveOnlyItsOwnConsumersAndRates() async throws {
        for name: ExactText in ["a.jobs", "b.jobs"] { create(name) }
        create("a.foreign", for: "b.jobs")
        replica.store(to: "b.jobs", "job")
        replica.update { $0.consumers.outcomes = [.leased($0.messages[0])] }
        XCTAssertEqual(try call("b.jobs", "lease", as: application("b.")), "200")
        setClock(Self.now + 10)
        for (prefix, leases): (ExactText, Int) in [("a.", 0), ("b.", 1)] {
            let page = try await ask(.get, "/backlogs", application(prefix)).object()
            let rows = try XCTUnwrap(page["backlogs"] as? [[String: Any]])
            let totals = try XCTUnwrap(page["totals"] as? [String: Int])
            XCTAssertEqual(rows.map { ($0["consumer"] as? [String: Any])?["name"] as? String }, [prefix.text + "jobs"])
            XCTAssertEqual([totals["consumers"], totals["scheduled"]], [1, nil])
            XCTAssertEqual(((page["rates"] as? [String: Any])?["leased"] as? [Int])?.reduce(0, +), leases)
        }
    }

    func testFullPrefixAffectsOnlyItsOwnScopeAndKeepConsumers() throws {
        var settings = ConsumerSettings(recipient: "a/jobs")
        settings.keep = true
        replica.update { state in
            for number in 1...Caller.consumersMax { state.consumers.apply(.create(ExactText("a/\(number)"), settings)) }
        }
        let user: Caller = try caller {
            $0.scopes = [.receivePrefix("a/x"), .receivePrefix("a/"), .receivePrefix("b/")]
        }
        XCTAssertEqual([mayCreate("a/x", as: user), mayCreate("b/x", as: user)], [false, true])
        let server: Caller = try caller { ($0.scopes, $0.prefix) = ([.receive(nil)], "a/") }
        XCTAssertEqual([true, false].map { mayCreate("a/x", keep: $0, as: server) }, [false, true])
    }
}
