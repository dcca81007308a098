import Foundation
import Synchronization
import TandemClient
import TandemHTTPClient
import TandemHTTPTransport
import TandemTesting
import XCTest

/// Workers reach the primary through backups that freeze or crash.
final class ForwardedLeaseTests: ChaosTestCase {
    func testJobThatIsLeasedThroughAFrozenBackupGoesToAnotherWorker() async throws {
        let (cluster, jobs, backup) = try await startWithWaitingWorker(lease: .seconds(3))
        try cluster.pause(backup)
        let id = try await cluster.client(for: "a").send(from: "s", to: "jobs", content: "job").id
        let deliveries = try await jobs.lease(wait: .seconds(20))
        try cluster.resume(backup)
        XCTAssertEqual(deliveries.map(\.message.id), [id])
        XCTAssertEqual(deliveries.map(\.attempt), [1])
    }

    func testLongPollThroughAFrozenBackupGetsNoJobUntilTheBackupReturns() async throws {
        let (cluster, jobs, backup) = try await startWithWaitingWorker(lease: .seconds(3600))
        try cluster.pause(backup)
        try await waitUntil("the primary has ended the long poll") { try await waitingWorkers(in: cluster) == 0 }
        _ = try await cluster.client(for: "a").send(from: "s", to: "jobs", content: "job")
        let deliveries = try await jobs.lease()
        XCTAssertEqual(deliveries.count, 1)
        try cluster.resume(backup)
        try await waitUntil("the backup has repeated the long poll") { try await waitingWorkers(in: cluster) == 1 }
    }

    func testNoJobIsLeasedAgainBeforeItsLeaseEndsWhileBackupsAreKilled() async throws {
        let kills = rounds > 2 ? 300 : 6
        let cluster = try await startCluster(nodes: 3, secured: true, flags: Self.steady)
        let client = cluster.client()
        try await client.consumer("jobs").set(.init(recipient: "jobs", attempts: 0, backoff: []))
        // No job is acknowledged, and some workers are always waiting, so a lease that ends early is noticed at once.
        _ = try await client.send((1...12).map { OutgoingMessage(sender: "s", recipient: "jobs", content: "\($0)") })
        let record = LeaseRecord()
        try await withThrowingTaskGroup(of: Void.self) { workers in
            for number in 0..<18 {
                let jobs = cluster.client(for: cluster.nodes[number % 3]).consumer("jobs")
                workers.addTask { try await record.work(on: jobs) }
            }
            for kill in 0..<kills {
                let count = record.leases.count
                try await waitUntil("workers get more leases") { record.leases.count > count + kill % 4 }
                let primary = try await cluster.primary()
                let backup = cluster.nodes.filter { $0 != primary }[kill % 2]
                try await cluster.kill(backup)
                try await cluster.restart(backup)
            }
            record.isOver.store(true, ordering: .relaxed)
            try await workers.waitForAll()
        }
        for leases in Dictionary(grouping: record.leases, by: \.job).values {
            let sorted = leases.sorted { $0.start < $1.start }
            for (earlier, later) in zip(sorted, sorted.dropFirst()) {
                XCTAssertLessThanOrEqual(earlier.end, later.start, "\(earlier) overlaps \(later)")
            }
        }
        let extended = record.leases.count { $0.end > $0.start + LeaseRecord.milliseconds }
        XCTAssertGreaterThan(extended, 0)
        print("\(kills) backups killed: \(record.leases.count) leases, of which \(extended) were extended")
    }

    /// Starts a cluster with the primary "a", and a long poll through a backup. A job may fail only once.
    private func startWithWaitingWorker(lease: Duration) async throws -> (ThrowawayCluster, TandemConsumer, String) {
        let cluster = try await startCluster(nodes: 3, flags: Self.steady)
        try await cluster.makePrimary("a")
        let jobs = cluster.client(for: "a").consumer("jobs")
        try await jobs.set(.init(recipient: "jobs", lease: lease, attempts: 1))
        let poll = Task { try await cluster.client(for: "b").consumer("jobs").lease(wait: .seconds(60)) }
        addTeardownBlock { poll.cancel() }
        try await waitUntil("the long poll has reached the primary") { try await waitingWorkers(in: cluster) == 1 }
        return (cluster, jobs, "b")
    }

    private func waitingWorkers(in cluster: ThrowawayCluster) async throws -> Int {
        struct Activity: Decodable {
            struct Workers: Decodable { let waiting: Int }
            let workers: Workers
        }
        let http = HTTPClient(name: "activity")
        defer { http.close() }
        let url = cluster.url(of: "a") + "/consumers/jobs/activity"
        let response = try await http.send(HTTPClientRequest(url: url, timeout: .seconds(20)))
        return try JSONDecoder().decode(Activity.self, from: Data(response.body)).workers.waiting
    }

    private func waitUntil(_ event: String, _ condition: () async throws -> Bool) async throws {
        let deadline = ContinuousClock.now + .seconds(30)
        while try await !condition() {
            guard .now < deadline else { throw LoadError(description: "timed out waiting until \(event)") }
            try await Task.sleep(for: .milliseconds(20))
        }
    }
}

/// The periods for which the cluster has promised jobs to workers, in the cluster's own time.
private final class LeaseRecord: Sendable {
    typealias Period = (job: UInt64, start: UInt64, end: UInt64)

    static let milliseconds: UInt64 = 800

    let isOver = Atomic(false)
    private let periods = Mutex<[String: Period]>([:])

    var leases: [Period] { periods.withLock { Array($0.values) } }

    /// Leases jobs, extends each lease up to three times, and lets it run out.
    func work(on jobs: TandemConsumer) async throws {
        let duration = Duration.milliseconds(Self.milliseconds)
        while !isOver.load(ordering: .relaxed) {
            do {
                guard let delivery = try await jobs.lease(for: duration, wait: .seconds(1)).first else { continue }
                let end = delivery.until.millisecondsSinceEpoch
                periods.withLock { $0[delivery.lease] = (delivery.message.id, end - Self.milliseconds, end) }
                for _ in 0..<(delivery.message.id + UInt64(delivery.attempt)) % 4 {
                    try await Task.sleep(for: duration / 4)
                    let until = try await jobs.extend([delivery], for: duration)
                    periods.withLock { $0[delivery.lease]?.end = until.millisecondsSinceEpoch }
                }
            } catch let error as TandemError {
                let isOutage = [.unavailable, .outcomeUnknown].contains(error.code)
                guard isOutage || error.problem?.name == "lease-lost" else { throw error }
            }
        }
    }
}
