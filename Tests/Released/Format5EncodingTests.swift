import TandemCron
import XCTest

@testable import TandemBroker
@testable import TandemConsumers

/// What format 5 adds to consumers and carries.
///
/// Fields of the same type have different values, so that swapping two of them changes the bytes.
final class Format5EncodingTests: EncodingTestCase {
    private let draft = Draft(sender: "cron", recipient: "reports", content: "monthly")

    private var queue: Consumer {
        var settings = omitted
        settings.filter.recipientPrefix = "shop."
        settings.keep = true
        settings.removeHandled = .seconds(86400)
        var consumer = Consumer(name: "jobs", created: stamp, settings: settings, after: 4)
        consumer.start = 3
        return consumer
    }

    private var totals: Departures {
        var all = Departures(expired: 7, expiredDead: 6, deleted: 5, dropped: 4, discarded: 3, skipped: 2, collapsed: 1)
        all.lastDropped = time(1)
        all.lastDeadExpired = time(2)
        return all
    }

    private var former: FormerFilter {
        FormerFilter(
            ended: stamp.next,
            consumer: "jobs",
            filter: queue.settings.filter,
            through: 258,
            cleanup: queue.cleanup
        )
    }

    func testEncodingOfEachSettingIsUnchanged() throws {
        let changes: KeyValuePairs<String, (inout ConsumerSettings) -> Void> = [
            "removeHandled": { $0.removeHandled = .milliseconds(90_500) },
            "collapse": { $0.collapse = true },
            "rate": { $0.rate = LeaseRate("258/5m") },
            "ratePerGroup": { $0.ratePerGroup = LeaseRate("3/s") },
        ]
        var all = queue.settings
        for (name, apply) in changes {
            var settings = queue.settings
            apply(&settings)
            apply(&all)
            try assertReleased("setting.\(name)", .create("jobs", settings, after: 4, at: stamp))
        }
        try assertReleased("setting.all.5", .create("jobs", all, after: 4, at: stamp))
    }

    func testEncodingOfEachChangeIsUnchanged() throws {
        try assertReleased("change.defineWithStart", .define(queue))
        try assertReleased("change.count", .count("jobs", totals))
        try assertReleased("change.countSkipped", .count("jobs", Departures(skipped: 258)))
        try assertReleased("change.noteWorkers", .noteWorkers("jobs"))
        try assertReleased("change.addFormerFilter", .addFormerFilter(former))
        try assertReleased("change.removeFormerFilter", .removeFormerFilter(stamp))
    }

    func testEncodingOfHooksAndCronExpressionsIsUnchanged() throws {
        for (name, provider) in [("slack", Hook.Provider.slack), ("gitlab", .gitlab)] {
            let hook = Hook(name: "events", recipient: "Zoë", provider: provider, secrets: ["new", "old"])
            try assertReleased("hook.\(name)", .defineHook(hook))
        }
        for (name, cron) in [("lastDay", "30 2 L * *"), ("secondFriday", "30 2 * * FRI#2")] {
            let recurring = Recurring(
                name: "monthly",
                definition: .init(draft, timetable: .cron(try CronExpression(cron), zone: "Europe/Berlin")),
                progress: .init(state: .active, next: time(3))
            )
            try assertReleased("recurring.\(name)", .recurring(.define(recurring)))
        }
    }

    func testEncodingOfTheStateIsUnchanged() throws {
        let changes: [ConsumerChange] = [
            .define(queue),
            .count("jobs", totals),
            .create("mailbox", omitted, after: 5, at: stamp),
            .noteWorkers("mailbox"),
            .addFormerFilter(former),
        ]
        var state = ConsumerState()
        state.apply(ConsumerRecord(changes), at: 300)
        try assertReleased("state.filled.5", state, encode: { $0.encoded }, decode: { try .init(decoding: $0[...]) })
    }

    func testEncodingOfACarryWithTotalsAndALastingKeyIsUnchanged() throws {
        let key = try XCTUnwrap(IdempotencyKey("delivery 17", scope: "hook"))
        let write = Command.unstampedPayloads(of: [draft], key: key).map { Command.stamped($0, with: stamp) }
        var carry = Carry(ids: 1...9)
        carry.stubs = [KeyStub(StoredKey(key: key, count: 1), at: 3, payloads: write)]
        carry.stubs[0].isLasting = true
        carry.totals = Carry.Totals(time: time(1))
        carry.totals?.dropped = ["jobs": 2, "Zoë": 3]
        carry.totals?.expired = ["jobs": 4]
        carry.totals?.expiredDead = ["jobs": 1]
        try assertReleased("carry.totals", carry, encode: { $0.payload }, decode: { try Carry(payload: $0) })
    }
}
