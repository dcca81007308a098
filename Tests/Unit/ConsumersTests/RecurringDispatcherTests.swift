import TandemBroker
import TandemCron
import TestSelection
import XCTest

@testable import TandemConsumers

final class RecurringDispatcherTests: XCTestCase {
    /// A primary whose batches commit at once. Times are in seconds.
    private final class Primary {
        var state = ConsumerState()
        var revoked: Set<ExactText> = []
        var quotas: [String: Int] = [:]
        var freeBytes: Int = .max
        var zone: ZoneRules.Lookup = .missing
        private(set) var changes: [ConsumerChange] = []
        private(set) var expiries: [Expiry?] = []
        private var stored: [String] = []
        private var time: Timestamp = Primary.time(0)
        private lazy var dispatcher: ConsumerDispatcher = makeDispatcher()

        /// 0 is the start of an hour.
        static func time(_ seconds: Double) -> Timestamp {
            Timestamp(millisecondsSinceEpoch: UInt64(1_800_000_000_000 + 1000 * seconds))
        }

        private func makeDispatcher() -> ConsumerDispatcher {
            var environment = ConsumerDispatcher.Environment(
                stamp: { .zero },
                hasSpace: { [unowned self] bytes, _ in bytes <= freeBytes },
                lastInheritedStamp: .zero,
                lastAvailable: .latest,
                sweepInterval: .seconds(1)
            )
            environment.zone = { [unowned self] _ in zone }
            environment.isRevoked = { [unowned self] in revoked.contains($0.subject) }
            environment.exceedsQuota = { [unowned self] in
                $0.count > quotas[Command.draft(ofOwn: $0[0]).recipient] ?? .max
            }
            let dispatcher = ConsumerDispatcher(state, environment: environment)
            dispatcher.begin(at: time)
            return dispatcher
        }

        func failOver() throws {
            XCTAssertGreaterThanOrEqual(state.encodedSize, state.encoded.count)
            state = try ConsumerState(decoding: state.encoded[...])
            dispatcher = makeDispatcher()
        }

        /// Returns the new occurrences, as "name@seconds".
        @discardableResult
        func run(at seconds: Double, trusted: Double?? = .none, sweeps: Bool = false) throws -> [String] {
            time = Self.time(seconds)
            dispatcher.setTime(time, trusted: (trusted ?? seconds).map(Self.time), isAvailable: true)
            if sweeps { dispatcher.sweep() }
            for _ in 0..<200 where dispatcher.idleTime == .zero {
                dispatcher.advance()
                try commit()
            }
            XCTAssertNotEqual(dispatcher.idleTime, .zero)
            defer { stored = [] }
            return stored
        }

        @discardableResult
        func set(
            _ name: String,
            _ timetable: Timetable = .every(.seconds(10)),
            to recipient: String = "jobs",
            bytes: Int = 1,
            by creator: Creator? = nil,
            paused: Bool = false
        ) throws -> ConsumerError? {
            let draft = Draft(sender: "cron", recipient: recipient, content: String(repeating: "x", count: bytes))
            let definition = Recurring.Definition(draft, timetable: timetable, creator: creator)
            return try request(RecurringRequest(ExactText(name), .set(definition, isPaused: paused)))
        }

        func request(_ request: RecurringRequest) throws -> ConsumerError? {
            _ = dispatcher.decide(.recurring(request), for: 1)
            guard case .failure(let error) = try commit()?.replies.first?.result else { return nil }
            return error
        }

        @discardableResult
        private func commit() throws -> ConsumerBatch? {
            let batch: ConsumerBatch? = dispatcher.takeBatch()
            for payload in batch?.payloads ?? [] {
                guard try Command.parties(of: payload) != nil else {
                    let record = try ConsumerRecord(body: RecordPayload.body(of: payload))
                    state.apply(record, at: 1)
                    changes += record.changes
                    continue
                }
                let draft: Draft = Command.draft(ofOwn: payload)
                let occurrence: Occurrence = try XCTUnwrap(draft.recurring)
                quotas[draft.recipient]? -= 1
                expiries.append(draft.expires)
                stored.append("\(occurrence.name)@\(occurrence.due.duration(since: Self.time(0)).components.seconds)")
            }
            return batch
        }
    }

    private let primary = Primary()

    private func state(of name: ExactText) -> Recurring.State? { primary.state.recurring[name]?.progress.state }

    private func user(_ name: String, of issuer: String = "shop") -> Creator {
        Creator(issuer: issuer, subject: name, issuedAt: 1)
    }

    func testEachOccurrenceIsStoredOnceThroughAFailover() throws {
        try primary.set("a", by: user("alice"))
        try primary.set("b", .cron(CronExpression("* * * * *"), zone: "UTC"))
        XCTAssertEqual(try primary.run(at: 9.999), [])
        XCTAssertEqual(try primary.run(at: 10), ["a@10"])
        let before: [Recurring] = Array(primary.state.recurring.all())
        try primary.failOver()
        XCTAssertEqual(Array(primary.state.recurring.all()), before)
        XCTAssertEqual(try primary.run(at: 19), [])
        XCTAssertEqual(try primary.run(at: 60), ["a@20", "b@60"])
    }

    func testMissedOccurrencesBecomeOneAndTheIntervalDoesNotDrift() throws {
        try primary.set("a")
        XCTAssertEqual(try primary.run(at: 1004), ["a@10"])
        XCTAssertEqual(try primary.run(at: 1010), ["a@1010"])
    }

    func testExpiryCountsFromTheLatestMissedTime() throws {
        let draft = Draft(sender: "cron", recipient: "jobs", content: "x", expires: .after(.seconds(3)))
        XCTAssertNil(try primary.request(RecurringRequest("a", .set(.init(draft, timetable: .every(.seconds(10)))))))
        for time in [10.5, 29, 1002] { try primary.run(at: time) }
        XCTAssertEqual(primary.expiries, [13, 23, 1003].map { Expiry.at(Primary.time($0)) })
    }

    func testRevocationOfAPausedMessageIsRecordedBeforeItIsPruned() throws {
        try primary.set("a", by: user("eve"), paused: true)
        try primary.set("b", by: user("bob"), paused: true)
        primary.revoked = ["eve"]
        XCTAssertEqual(try primary.run(at: 20, sweeps: true), [])
        XCTAssertEqual([state(of: "a"), state(of: "b")], [.revoked, .paused])
    }

    func testOnlyTheTrustedTimeStoresAnOccurrence() throws {
        try primary.set("a")
        XCTAssertEqual(try primary.run(at: 86_400, trusted: .some(nil)), [])
        XCTAssertEqual(try primary.run(at: 86_400, trusted: 5), [])
        XCTAssertEqual(try primary.run(at: 86_400, trusted: 10), ["a@10"])
        XCTAssertEqual(try primary.run(at: 20), ["a@20"])
    }

    func testRepeatedRequestWritesNothingAndKeepsADueOccurrence() throws {
        try primary.set("a")
        try primary.run(at: 15, trusted: .some(nil))
        try primary.set("a")
        XCTAssertEqual(primary.changes.count, 1)
        try primary.set("a", bytes: 2)
        XCTAssertEqual(primary.changes[1], .recurring(.remove("a")), "the old content must be erased")
        XCTAssertEqual(try primary.run(at: 15), ["a@10"])
    }

    func testPausedOrRemovedMessageStoresNothing() throws {
        for name in ["a", "b"] { try primary.set(name) }
        try primary.set("a", paused: true)
        XCTAssertNil(try primary.request(RecurringRequest("b", .remove)))
        XCTAssertEqual(try primary.request(RecurringRequest("b", .remove)), .noSuchRecurring)
        XCTAssertEqual(try primary.run(at: 35), [])
        try primary.set("a")
        XCTAssertEqual(try primary.run(at: 45), ["a@45"])
    }

    func testResumingAfterTheClocksWereSetBackRepeatsNoOccurrence() throws {
        let minutely = Timetable.cron(try CronExpression("* * * * *"), zone: "UTC")
        try primary.set("a", minutely)
        XCTAssertEqual(try primary.run(at: 60), ["a@60"])
        try primary.run(at: 30)
        for paused in [true, false] { try primary.set("a", minutely, paused: paused) }
        XCTAssertEqual(try primary.run(at: 119), [])
        XCTAssertEqual(try primary.run(at: 120), ["a@120"])
    }

    func testRevocationStopsAMessageEvenIfItIsPrunedBeforeTheNextOccurrence() throws {
        try primary.set("due", by: user("eve"))
        try primary.set("other", by: user("bob"))
        for number in 0..<150 { try primary.set("m\(number)", .every(.seconds(9999))) }
        try primary.set("rare", .every(.seconds(100)), by: user("eve"))
        primary.revoked = ["eve"]
        XCTAssertEqual(try primary.run(at: 10), ["other@10"])
        for _ in 1...2 { try primary.run(at: 11, sweeps: true) }
        primary.revoked = []
        XCTAssertEqual(try primary.run(at: 100), ["other@20"])
        XCTAssertEqual([state(of: "due"), state(of: "rare")], [.revoked, .revoked])
    }

    func testBlockedMessagesDelayNoOtherAndCatchUpOnce() throws {
        try primary.set("a-disk", bytes: 5000)
        try primary.set("b-zone", .cron(CronExpression("* * * * *"), zone: "Europe/Berlin"))
        for name in ["c-fits", "d-quota"] { try primary.set(name, to: "limited") }
        try primary.set("e-free")
        (primary.freeBytes, primary.quotas) = (4000, ["limited": 1])
        XCTAssertEqual(try primary.run(at: 60), ["c-fits@10", "e-free@10"])
        XCTAssertEqual(["a-disk", "b-zone", "d-quota"].map(state(of:)), [.diskFull, .zoneMissing, .recipientFull])
        let written: Int = primary.changes.count
        XCTAssertEqual(try primary.run(at: 62), [])
        XCTAssertEqual(primary.changes.count, written, "a retry writes nothing")

        (primary.freeBytes, primary.quotas, primary.zone) = (.max, [:], .found(.utc))
        XCTAssertEqual(try primary.run(at: 63), ["a-disk@10", "b-zone@60", "d-quota@10"])
        XCTAssertEqual(["a-disk", "b-zone", "d-quota"].map(state(of:)), [.active, .active, .active])
    }

    func testBlockedMessageIsRetriedAfterTheClocksWereSetBack() throws {
        try primary.set("a")
        primary.freeBytes = 0
        try primary.run(at: 86_400)
        XCTAssertEqual(primary.changes.count, 1, "the full disk has no space for a record")
        primary.freeBytes = .max
        XCTAssertEqual(try primary.run(at: 12, sweeps: true), ["a@10"])
    }

    func testZoneThatIsLoadingIsNotReportedAsMissing() throws {
        try primary.set("a", .cron(CronExpression("* * * * *"), zone: "Europe/Berlin"))
        primary.zone = .loading
        XCTAssertEqual(try primary.run(at: 60), [])
        XCTAssertEqual(state(of: "a"), .active)
        primary.zone = .found(.utc)
        XCTAssertEqual(try primary.run(at: 60.5), ["a@60"])
    }

    func testSubjectAtItsShareLeavesSpaceForOthers() throws {
        for number in 1...100 { XCTAssertNil(try primary.set("\(number)", by: user("eve"))) }
        XCTAssertEqual(try primary.set("101", by: user("eve")), .recurringFull(.subject))
        XCTAssertNil(try primary.set("100", by: user("eve"), paused: true))
        XCTAssertNil(try primary.set("101", bytes: 200_000, by: user("bob")))
        XCTAssertEqual(try primary.set("102", bytes: 65_000, by: user("bob")), .recurringFull(.subject))
        XCTAssertNil(try primary.request(RecurringRequest("1", .remove)))
        XCTAssertNil(try primary.set("102", by: user("eve")))
    }

    func testOperatorsTokenHasAShareOnlyIfItIsConfined() throws {
        let draft = Draft(sender: "a", recipient: "b", content: String(repeating: "x", count: 300 << 10))
        let creator: Creator = user("worker", of: Issuer.builtIn)
        var request = RecurringRequest("a", .set(.init(draft, timetable: .every(.seconds(9)), creator: creator)))
        request.isConfined = true
        XCTAssertEqual(try primary.request(request), .recurringFull(.subject))
        request.isConfined = false
        XCTAssertNil(try primary.request(request))
    }

    func testApplicationAtItsShareLeavesSpaceForTheOperator() throws {
        try skipUnlessExhaustive()
        func fill(_ creator: (Int) -> Creator, _ prefix: String) throws -> ConsumerError? {
            for number in 1...300 {
                if let error = try primary.set("\(prefix)\(number)", bytes: 64 << 10, by: creator(number)) {
                    return error
                }
            }
            return nil
        }
        XCTAssertEqual(try fill({ user("user \($0)") }, "a"), .recurringFull(.issuer))
        XCTAssertEqual(primary.state.recurring.count, 204)
        XCTAssertEqual(try fill({ _ in user("admin", of: Issuer.builtIn) }, "b"), .recurringFull(.cluster))
        XCTAssertEqual(primary.state.recurring.count, 255)
    }

    func testTenThousandMessagesAreTheLimitAndAllFire() throws {
        try skipUnlessExhaustive()
        let definition = Recurring.Definition(
            Draft(sender: "a", recipient: "b", content: ""),
            timetable: .every(.seconds(9))
        )
        for number in 1...10_000 {
            let progress = Recurring.Progress(state: .active, next: Primary.time(1))
            let recurring = Recurring(name: ExactText("\(number)"), definition: definition, progress: progress)
            primary.state.apply(.recurring(.define(recurring)), at: 1)
        }
        XCTAssertEqual(try primary.set("more"), .recurringFull(.cluster))
        XCTAssertEqual(Set(try primary.run(at: 1)).count, 10_000)
    }
}
