import APITestSupport
import TandemBroker
import TandemSharedAPI
import TandemSimulatedDisk
import TestSelection
import XCTest

@testable import TandemConsumers
@testable import TandemQueueAPI

/// A plan saves reads, but it must find every harm that reading the whole log finds.
final class ScanPlanTests: XCTestCase {
    private static let now: Timestamp = FakeReplica.stamp(of: 100).timestamp
    private static let recipients: [ExactText] = ["x.1", "x.2", "y"]
    /// Without `keep`, the last one can be a mailbox.
    private static let queues: [ExactText] = ["a", "b", "c", "y"]

    private var random = SeededGenerator(seed: 0)
    private var steps: [String] = []
    private var stamp: HybridTimestamp = FakeReplica.stamp(of: 100)

    func testThePlanFindsEveryHarmOfRandomChanges() throws {
        try skipUnlessExhaustive()
        let replica = FakeReplica()
        for number in 0..<18 { replica.store(from: "s\(number % 2)", to: Self.recipients[number % 3].text, "job") }
        let messages = replica.read(\.messages)
        let logSize = RetentionPolicy(maxMessages: UInt64(messages.count))
        var harmful = 0
        let seeds: Int = testSize(600, long: 4000)
        for seed in 1...UInt64(seeds) {
            random = SeededGenerator(seed: seed)
            steps = []
            let before = change(Setup(replica.recentConsumers, replica.status), times: 7).after
            steps.append("previewed:")
            let difference = change(before, times: pick(1, 1, 2, 3))
            let all = harms(of: difference, in: messages, by: [.newestFirst(MessageFilter())])
            let planned = harms(of: difference, in: messages, by: ScanPlan(difference, logSize: logSize).scans)
            let missed = all.subtracting(planned).sorted()
            guard missed.isEmpty else { return XCTFail("seed \(seed) misses \(missed): \(steps)") }
            if !all.isEmpty { harmful += 1 }
        }
        XCTAssertGreaterThan(harmful, seeds / 8)
    }

    func testAQueueThatContinuesARemovedQueuesCleanupNeedsNoScanOfTheWholeLog() {
        let replica = FakeReplica()
        var settings = ConsumerSettings(recipient: "y", sender: nil)
        (settings.keep, settings.removeHandled) = (true, .zero)
        func create(_ settings: ConsumerSettings, in snapshot: ConsumerSnapshot) -> ConsumerSnapshot {
            applying(.consumer("a", .set(start: .after(0)) { _ in .success(settings) }), to: snapshot)
        }
        for _ in 0..<3 { replica.store(from: "s", to: "y", "job") }
        var before = Setup(replica.recentConsumers, replica.status)
        before.policy = RetentionPolicy(maxMessages: 2)
        before.consumers = applying(.consumer("a", .remove), to: create(settings, in: before.consumers))

        func scansWholeLog(_ settings: ConsumerSettings) -> Bool {
            var after = before
            after.consumers = create(settings, in: before.consumers)
            let change = QueueChange(name: "a", old: nil, new: after.consumers["a"], isReset: false)
            let difference = SetupDifference(before: before, after: after, queues: [change])
            return ScanPlan(difference, logSize: RetentionPolicy(maxMessages: 3)).scans.contains {
                if case .newestFirst(let filter) = $0 { filter == MessageFilter() } else { false }
            }
        }
        XCTAssertFalse(scansWholeLog(settings))
        settings.removeHandled = nil
        XCTAssertTrue(scansWholeLog(settings))
    }

    private func harms(of difference: SetupDifference, in messages: [Message], by scans: [ScanPlan.Scan]) -> Set<String>
    {
        var judge = EffectJudge(difference, for: .unrestricted, now: Self.now)
        var found: Set<String> = []
        func read(_ filter: MessageFilter, where isIncluded: (Message) -> Bool) {
            for message in messages.reversed() where filter.matches(message) && isIncluded(message) {
                found.formUnion(judge.effects(on: message).compactMap(\.kind).map { "\($0) \(message.id)" })
            }
        }
        for scan in scans {
            judge.begin(scan)
            switch scan {
            case .newestFirst(let filter): read(filter) { _ in true }
            case .stored(let filter, let after, let through): read(filter) { $0.id > after && $0.id <= through }
            case .older(let filter, let age): read(filter) { $0.timestamp.adding(.milliseconds(age)) <= Self.now }
            // These set-ups have no open jobs, no schedules and no `maxBytes`.
            case .open, .scheduled, .excess: break
            }
        }
        return found
    }

    // MARK: Random changes

    private func pick<Value>(_ values: Value...) -> Value { pick(from: values) }

    private func pick<Value>(from values: [Value]) -> Value { values[Int.random(in: values.indices, using: &random)] }

    private func change(_ before: Setup, times: Int) -> SetupDifference {
        var after = before
        var isReset: [ExactText: Bool] = [:]
        for _ in 1...times {
            guard pick(true, true, false) else {
                changeRetention(of: &after)
                continue
            }
            let name = pick(from: Self.queues)
            let (operation, resets) = operation(on: name, after.consumers[name]?.settings)
            after.consumers = applying(.consumer(name, operation), to: after.consumers)
            isReset[name] = resets || isReset[name] == true
        }
        let queues = isReset.sorted { $0.key < $1.key }.map { name, isReset in
            QueueChange(name: name, old: before.consumers[name], new: after.consumers[name], isReset: isReset)
        }
        return SetupDifference(before: before, after: after, queues: queues)
    }

    private func changeRetention(of setup: inout Setup) {
        let limits = RetentionPolicy(maxAge: pick(nil, nil, 90, 1000), maxMessages: pick(nil, 2, 4, 10))
        let scope = pick(from: Self.recipients + ["x.", "policy"])
        var rule = RetentionRule(name: scope, recipient: scope, isPrefix: scope == "x.")
        rule.limits = limits
        rule.untilHandled = pick(true, true, false)
        rule.whenFull = pick(nil, .refuse, .refuse, .drop)
        rule.isPaused = pick(false, false, false, true)
        if scope == "policy" {
            setup.policy = limits
            steps.append("\(limits)")
        } else if setup.rules[scope] != nil, pick(true, false) {
            setup.rules.remove(scope)
            steps.append("remove rule \(scope.text)")
        } else {
            setup.rules.set(rule)
            steps.append("\(rule)")
        }
    }

    private func operation(on name: ExactText, _ current: ConsumerSettings?) -> (ConsumerOperation, resets: Bool) {
        let position: UInt64 = pick(0, 0, 9, 18)
        if current != nil, pick(true, false) {
            let skip = pick(true, false)
            let reset: ConsumerOperation = pick(
                .remove,
                .seek(.after(position), skip: skip),
                .seek(.after(18), skip: skip)
            )
            steps.append("\(name.text): \(reset)")
            return (reset, true)
        }
        var settings = ConsumerSettings(recipient: pick("x.1", "x.2", "y", nil), sender: pick(nil, nil, "s0"))
        if settings.recipient == nil { settings.filter.recipientPrefix = "x." }
        if let current, pick(true, false) { settings.filter = current.filter }
        settings.keep = pick(true, true, false)
        if settings.keep { settings.removeHandled = pick(nil, .zero, .seconds(3600)) }
        steps.append("\(name.text) at \(position): \((settings.filter, settings.keep, settings.removeHandled))")
        let result = Result<ConsumerSettings, ConsumerError>.success(settings)
        return (current == nil ? .set(start: .after(position)) { _ in result } : .change { _ in result }, false)
    }

    private func applying(_ request: ConsumerRequest, to snapshot: ConsumerSnapshot) -> ConsumerSnapshot {
        let environment = ConsumerDispatcher.Environment(
            stamp: { [self] in
                stamp = HybridTimestamp(rawValue: stamp.rawValue + 1)
                return stamp
            },
            hasSpace: { _, _ in true },
            lastInheritedStamp: .zero,
            lastAvailable: Self.now,
            sweepInterval: .seconds(1)
        )
        let dispatcher = ConsumerDispatcher(snapshot.state, environment: environment)
        dispatcher.begin(log: snapshot.log, lastIndex: snapshot.log.applied)
        _ = dispatcher.decide(request, for: 0)
        if case .failure(let error)? = dispatcher.takeBatch()?.replies.last?.result { XCTFail("\(error): \(steps)") }
        return ConsumerSnapshot(dispatcher.state, log: snapshot.log)
    }
}
