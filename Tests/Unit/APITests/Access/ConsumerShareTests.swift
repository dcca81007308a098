import APITestSupport
import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemSecurity
import TestSelection
import XCTest

@testable import TandemConsumers
@testable import TandemQueueAPI
@testable import TandemSharedAPI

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
        try skipUnlessExhaustive()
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
        try skipUnlessExhaustive()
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
        XCTAssertEqual(try call("a.other", "nack", #"{"leases":["1-1"],"reason":"x"}"#, as: own), "waiting")
        guard case .consumer(_, .nack(_, _, nil, _, _), _)? = replica.read(\.consumers.requests).last else {
            return XCTFail("the reason takes no space")
        }
        XCTAssertEqual(try call("a.other", "ack", #"{"leases":["1-1"]}"#, as: own), "waiting")
        XCTAssertEqual(try call("a.other", "ack", #"{"leases":["1-1"],"next":{}}"#, as: own), "waiting")
        XCTAssertEqual(try call("a.full", "lease", as: own), "waiting")
        XCTAssertEqual(try call("b.other", "lease", as: application("b.")), "waiting")
    }

    func testSchedulesOfAConfinedApplicationStopOnlyItsOwn() throws {
        try skipUnlessExhaustive()
        func schedule(to prefix: ExactText) throws -> String {
            let body = #"{"sender":"\#(prefix.text)","recipient":"\#(prefix.text)new","content":"x","deliver":"1h"}"#
            return try post("/messages", application(prefix), body).outcome
        }
        // Ten of the schedules in a row are for a., and then one for b. Together they use 1.2 MiB.
        replica.update { $0.consumers.logSchedules(count: 160_000, for: (1...10).map { "a.\($0)" } + ["b.1"]) }
        XCTAssertEqual(try schedule(to: "a."), "waiting")
        fill("z", mebibytes: 50)
        XCTAssertEqual(try ["a.", "b.", "a."].map(schedule), ["state-full", "waiting", "state-full"])
        XCTAssertTrue(try get("/status", staff(.status)).text.contains("server of shop is refused. The scheduled"))
    }

    func testSchedulesOfOtherSendersDoNotUseTheShareOfAConfinedApplication() throws {
        try skipUnlessExhaustive()
        replica.update { $0.consumers.logSchedules(count: 160_000, for: ["a.1"], from: "eve") }
        fill("z", mebibytes: 50)
        let body = #"{"sender":"a.","recipient":"a.new","content":"x","deliver":"1h"}"#
        XCTAssertEqual(try post("/messages", application("a."), body).outcome, "waiting")
    }

    func testConfinedApplicationCanTakeBackARecurringNameExceptFromTheOperator() throws {
        func mayReplace(_ name: ExactText, of issuer: String, scope: Scope = .send(nil)) throws -> Bool {
            let definition = Recurring.Definition(
                Draft(sender: "eve", recipient: "eve", content: "x"),
                timetable: .every(.seconds(60)),
                creator: Creator(issuer: issuer, subject: "eve", issuedAt: Self.now)
            )
            let taken = Recurring(name: name, definition: definition, progress: .init(state: .active, next: .latest))
            let owner = try caller { ($0.scopes, $0.prefix) = ([scope], "a/") }
            XCTAssertFalse(taken.isVisible(to: owner))
            return (try? owner.requireChange(of: name, from: taken)) != nil
        }
        XCTAssertTrue(try mayReplace("a/nightly", of: "blog"))
        XCTAssertFalse(try mayReplace("a/nightly", of: "tandem"))
        XCTAssertFalse(try mayReplace("b/nightly", of: "blog"))
        XCTAssertFalse(try mayReplace("a/nightly", of: "blog", scope: .send("a/user")))
    }

    func testSampleOfSchedulesIsNotBiasedByAPeriodicOrder() {
        for period in [2, 3, 4, 5, 10] {
            var ids = PackedIDs()
            for id in 1...12_000 { ids.insert(PackedIDs.Row(second: 0, id: UInt64(id))) }
            let sample: [UInt64] = ids.sample(size: 200)
            XCTAssertEqual(Set(sample).count, 200)
            for remainder in 0..<period {
                XCTAssertEqual(sample.count { Int($0) % period == remainder }, 200 / period, accuracy: 15)
            }
        }
        XCTAssertEqual(PackedIDs().sample(size: 200), [])
    }

    func testDeduplicationIDsInAllQueuesOfAConfinedApplicationStopOnlyItsOwn() throws {
        try skipUnlessExhaustive()
        let keys: [SentKey] = (1...9000).map { SentKey(key: UInt128($0), id: $0, since: .latest) }
        for name: ExactText in ["a.", "a.1", "a.2", "a.3", "b.1"] {
            create(name)
            replica.update { $0.consumers.apply(.rememberKeys(name, keys)) }
        }
        let meter = ShareMeter { $0.sentKeyBytes(inside: $1) }
        func maySend(_ prefix: ExactText) throws -> Bool {
            let sender: Caller = try caller { ($0.scopes, $0.prefix) = ([.send(nil)], prefix) }
            return (try? sender.requireShareOfSentKeys(in: replica.recentConsumers, meter: meter)) != nil
        }
        XCTAssertTrue(try maySend("a."))
        fill("z", mebibytes: 50)
        XCTAssertEqual(try ["a.", "b."].map(maySend), [false, true])
    }

    func testFullMonitoringSlotsAreSharedEvenlyBetweenApplications() {
        var slots = MonitoringSlots<Void>()
        func counts(afterAdding count: Int, of holder: String) -> [Int] {
            for number in 1...count { slots.insert((), for: ExactText("\(holder)\(number)"), holder: holder) }
            return ["a", "b"].map { prefix in slots.values.keys.count { $0.text.hasPrefix(prefix) } }
        }
        XCTAssertEqual(counts(afterAdding: 600, of: "a"), [500, 0])
        XCTAssertEqual(counts(afterAdding: 10, of: "b"), [490, 10])
        XCTAssertEqual(counts(afterAdding: 600, of: "a"), [490, 10])
        XCTAssertEqual(counts(afterAdding: 600, of: "b"), [250, 250])
        slots.removeAll { name, _ in name.hasPrefix("a") }
        XCTAssertEqual(counts(afterAdding: 600, of: "b"), [0, 500])
    }

    func testApplicationWithManyQueuesDoesNotTakeAllMetrics() throws {
        try skipUnlessExhaustive()
        configuration.subjectLimits.rate = 0
        let job = Message(Draft(sender: "a.1", recipient: "a.1", content: "job"), id: 1, hlc: .zero)
        let (busy, other) = (try application("a."), try application("b."))
        for name in (1...500).map({ "a.\($0)" }) + ["b.jobs"] {
            create(ExactText(name))
            replica.update { $0.consumers.outcomes = [.leased(job)] }
            XCTAssertEqual(try call(name, "lease", as: name == "b.jobs" ? other : busy), "200")
        }
        try assertMetric(#"consumer_attempts_total{consumer="b.jobs",result="success"} 0"#)
    }

    func testLastPartOfTheStateIsReservedForTheOperator() throws {
        try skipUnlessExhaustive()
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
