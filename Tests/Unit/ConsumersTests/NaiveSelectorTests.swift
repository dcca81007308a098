import TandemBroker
import TandemRaft
import TestSelection
import XCTest

@testable import TandemConsumers

/// Says what may be leased by looking at every job. It has no lanes, caches or scheduler.
private struct NaiveSelector {
    enum State { case unread, leased, due, delayed, closed }
    typealias Job = (id: UInt64, group: ExactText, priority: UInt8, state: State)

    let settings: ConsumerSettings
    /// In id order, from 1.
    var jobs: [Job] = []
    /// The group of each lease since the last failover. The periods of the rates outlast a run.
    var granted: [ExactText] = []

    subscript(id: UInt64) -> State {
        get { jobs[Int(id) - 1].state }
        set { jobs[Int(id) - 1].state = newValue }
    }

    /// The jobs that may come next in a lease that has these jobs so far.
    func leasable(after batch: [UInt64]) -> [Job] {
        guard jobs.count(where: { $0.state == .leased }) < settings.maxLeased else { return [] }
        guard granted.count < settings.rate?.count ?? .max else { return [] }
        let pending = jobs.filter { $0.state != .closed }
        return Dictionary(grouping: pending, by: \.group).values.flatMap { leasable(in: $0, after: batch) }
    }

    private func leasable(in group: [Job], after batch: [UInt64]) -> [Job] {
        guard granted.count(where: { $0 == group[0].group }) < settings.ratePerGroup?.count ?? .max else { return [] }
        let leased = group.filter { $0.state == .leased }
        if settings.ordered {
            let isLocked = leased.contains { !batch.contains($0.id) }
            guard !isLocked, leased.count < settings.maxBatchPerGroup ?? 1 else { return [] }
            return group.filter { $0.state != .leased }.prefix(1).filter { $0.state != .delayed }
        }
        guard leased.count < settings.maxLeasedPerGroup ?? .max else { return [] }
        var priorities: Set<UInt8> = []
        return group.filter { $0.state == .due || ($0.state == .unread && priorities.insert($0.priority).inserted) }
    }

    /// The highest priority at which a job may be leased. In an ordered group, later jobs lend it theirs.
    func urgency(of job: Job) -> UInt8 {
        let lenders = jobs.filter { settings.ordered && $0.group == job.group && $0.state != .closed }
        return lenders.reduce(job.priority) { max($0, $1.priority) }
    }
}

/// Compares `LeaseSelector` with `NaiveSelector`, for random settings, requests, read sizes and failovers.
final class NaiveSelectorTests: XCTestCase {
    private var random = SplitMix64(seed: 0)

    private func pick<Value>(_ values: Value...) -> Value { values[Int(random.next(below: UInt64(values.count)))] }

    func testLeasesAreThoseThatTheNaiveSelectorAllows() throws {
        try skipUnlessExhaustive()
        let seeds: UInt64 = testSize(40, long: 1500)
        for seed in 1...seeds where testRun?.totalFailureCount == 0 { try check(seed: seed) }
    }

    /// In this seed, a group at its limit has blocked retries of two priorities, and the less urgent one is older.
    func testABlockedGroupRetriesItsMostUrgentJobFirst() throws { try check(seed: 596) }

    private func check(seed: UInt64) throws {
        random = SplitMix64(seed: seed)
        let queue = try DispatchFixture {
            $0.ordered = pick(false, false, true)
            $0.maxBatchPerGroup = $0.ordered ? pick(nil, 3) : nil
            $0.maxLeasedPerGroup = pick(nil, 1, 3)
            $0.maxLeased = pick(9, 1000)
            $0.rate = pick(nil, nil, nil, LeaseRate(20, per: .seconds(3600)))
            $0.ratePerGroup = pick(nil, nil, nil, LeaseRate(5, per: .seconds(3600)))
        }
        queue.scanBudget = pick(3, 1000)
        queue.readTime = pick(.zero, .zero, .seconds(1))
        var naive = NaiveSelector(settings: try XCTUnwrap(queue.dispatcher.state["q"]).settings)
        var held: [Lease] = []
        for _ in 0..<80 {
            switch random.next(below: 12) {
            case 0...1:
                for _ in 0..<pick(1, 3, 12) {
                    let job = queue.send(group: pick(nil, "a", "a", "b", "c"), priority: pick(nil, nil, nil, 1, 9))
                    naive.jobs.append((job.id, job.lane.group, job.lane.priority, .unread))
                }
            case 2...5: held += try lease(pick(1, 3, 12, 100), from: queue, &naive, seed: seed)
            case 6 where pick(true, false): try queue.completeReads()
            case 6:
                try queue.failOver()
                naive.granted = []
            case _ where !held.isEmpty:
                let lease = held.remove(at: Int(random.next(below: UInt64(held.count))))
                let state: NaiveSelector.State = pick(.closed, .closed, .closed, .due, .due, pick(.due, .delayed))
                let delay = Duration.seconds(state == .due ? 0 : 86400)
                try queue.run(state == .closed ? .ack([lease]) : .nack([lease], delay: delay))
                naive[lease.id] = state
            default: break
            }
        }
        // Drain the queue, which shows that no job was skipped.
        repeat {
            if !held.isEmpty { try queue.run(.ack(held)) }
            for lease in held { naive[lease.id] = .closed }
            held = try lease(100, from: queue, &naive, seed: seed)
        } while !held.isEmpty && testRun?.totalFailureCount == 0
    }

    private func lease(_ max: Int, from queue: DispatchFixture, _ naive: inout NaiveSelector, seed: UInt64) throws
        -> [Lease]
    {
        let leases = try queue.lease(max).map(\.lease)
        let ids = leases.map(\.id)
        let context = "seed \(seed) leases \(ids)"
        XCTAssertLessThanOrEqual(ids.count, max, context)
        if ids.isEmpty { XCTAssertEqual(naive.leasable(after: []).map(\.id), [], context) }
        for (place, id) in ids.enumerated() {
            guard let job = naive.leasable(after: Array(ids[..<place])).first(where: { $0.id == id }) else {
                XCTFail("\(context), but must not lease \(id)")
                break
            }
            // After slow reads, priorities apply only among the lanes that are discovered.
            let passed = naive.leasable(after: []).filter { $0.priority > naive.urgency(of: job) }
            if queue.readTime == .zero { XCTAssertEqual(passed.map(\.id), [], "\(context): \(job) goes first") }
            naive[id] = .leased
            naive.granted.append(job.group)
        }
        return leases
    }
}
