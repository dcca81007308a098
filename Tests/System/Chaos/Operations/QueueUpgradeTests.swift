import Foundation
import Synchronization
import TandemClient
import TandemFormat
import TandemRaft
import TandemTesting
import XCTest

/// Rolling upgrades and a rollback of a secured cluster while workers drain a queue.
final class QueueUpgradeTests: UpgradeTestCase {
    func testThreeNodesAreUpgradedWhileWorkersRun() async throws { try await upgradeWithWorkers(Self.three) }

    func testAPairIsUpgradedWhileWorkersRun() async throws { try await upgradeWithWorkers(Self.pairWithWitness) }

    private func upgradeWithWorkers(_ ids: [String]) async throws {
        let nodes = try await startReleased(ids, secured: true)
        let admin = nodes.client(0, 1)
        let revoked = nodes.client(0, 1, token: try token("eve", of: nodes))
        try await admin.revoke(subject: "eve", issuer: "tandem")
        var settings = TandemConsumer.Settings(recipient: "jobs", lease: .seconds(2), attempts: 0, backoff: [])
        settings.keep = true
        settings.deadTo = "failed"
        try await admin.consumer("jobs").set(settings)

        // A lease and a schedule that outlast the upgrade.
        let slow = admin.consumer("slow")
        try await slow.set(.init(recipient: "slow", lease: .seconds(3600)))
        let message = OutgoingMessage(sender: "shop", recipient: "slow", content: "job")
        _ = try await admin.send(message)
        let held = try await slow.lease(wait: .seconds(20))
        let schedule = try await admin.schedule([message], deliver: .after(.seconds(3600)), idempotencyKey: "once")

        let load = QueueLoad(nodes.client(0, 1, token: try token("worker", of: nodes)))
        let current = try TandemBinary.locate()
        try await upgradeAndRollBack(
            nodes,
            progress: { try await load.waitForProgress() },
            whileUpgraded: { try await assertBackup(of: nodes, takenBy: current, isRestoredBy: released) }
        )
        try await assertBackup(of: nodes, takenBy: released, isRestoredBy: current)
        try await upgrade(
            nodes,
            progress: { try await load.waitForProgress() },
            whileMixed: { try assertBackup(of: nodes, isReadableByRelease: true) }
        )
        let count = try await load.drain()
        try assertBackup(of: nodes, isReadableByRelease: releasedFormat == Format.latest.rawValue)

        for place in ids.indices where ids[place] != "w" {
            let results = try await jobs(sentTo: "results", nodes.client(place))
            let failed = try await jobs(sentTo: "failed", nodes.client(place))
            XCTAssertEqual(results, (0..<count).filter { !QueueLoad.fails($0) })
            XCTAssertEqual(failed, (0..<count).filter(QueueLoad.fails))
        }
        XCTAssertEqual(held.count, 1)
        let results = try await slow.ack(held, sending: [message])
        XCTAssertEqual(results.count, 1)
        let repeated = try await admin.schedule([message], deliver: .after(.seconds(3600)), idempotencyKey: "once")
        XCTAssertEqual(repeated, schedule)
        do throws(TandemError) {
            _ = try await revoked.messages(limit: 1)
            XCTFail("a revoked token works after the upgrade")
        } catch {
            XCTAssertEqual(error.problem?.name, "token-revoked")
        }
        print("\(ids.count) secured nodes upgraded while workers handled \(count) jobs, each once")
        try await assertRollbackIsRefused(nodes)
    }

    private func token(_ subject: String, of nodes: WanderingNodes) throws -> String {
        let scopes = ["--scope", "send", "--scope", "receive"]
        let result = try Shell.result(of: [released, "token", "new", subject, "--secret", nodes.secretFile] + scopes)
        XCTAssertEqual(result.status, 0, result.errors)
        return result.output.trimmingCharacters(in: .newlines)
    }

    /// Takes a backup from an upgraded node, and lets both versions verify it.
    private func assertBackup(of nodes: WanderingNodes, isReadableByRelease: Bool) throws {
        let file = nodes.data("backup").path
        let current = try TandemBinary.locate()
        try Shell.run([current, "backup", file, "--url", nodes.url(0), "--secret", nodes.secretFile])
        try Shell.run([current, "restore", "--check", file])
        let result = try Shell.result(of: [released, "restore", "--check", file])
        XCTAssertEqual(result.status == 0, isReadableByRelease, result.errors)
        XCTAssertEqual(result.errors.contains("Upgrade tandem"), !isReadableByRelease, result.errors)
    }

    /// Starts a node of the version `restorer` from a backup, and compares it with the cluster.
    private func assertBackup(
        of nodes: WanderingNodes,
        takenBy taker: String,
        isRestoredBy restorer: String
    ) async throws {
        let name = "restored-\(UUID().uuidString)"
        let file = nodes.data("\(name).backup").path
        let secret = ["--secret", nodes.secretFile]
        let resultsBefore = try await jobs(sentTo: "results", nodes.client(0))
        try Shell.run([taker, "backup", file, "--url", nodes.url(0)] + secret)
        try Shell.run([restorer, "restore", file, "--id", "r", "--data", nodes.data(name).path])
        try await nodes.start("r", at: sparePlace, secret, data: name, program: restorer)
        let restored = nodes.client(sparePlace)
        let slow = try await nodes.eventually("the restored node serves") {
            try? await restored.consumer("slow").status()
        }
        XCTAssertEqual(slow.leased, 1)
        let results = try await jobs(sentTo: "results", restored)
        XCTAssertFalse(resultsBefore.isEmpty)
        XCTAssertEqual(Set(resultsBefore).subtracting(results), [])
        XCTAssertEqual(Set(results).count, results.count)
        try await nodes.stop(name)
    }

    private func jobs(sentTo recipient: String, _ client: TandemClient) async throws -> [Int] {
        var page = try await client.messages(recipient: recipient, limit: 1000)
        var messages = page.messages
        while page.hasMore {
            page = try await client.messages(recipient: recipient, after: page.next, limit: 1000)
            messages += page.messages
        }
        return try messages.map { try XCTUnwrap(Int($0.content)) }.sorted()
    }
}

/// A producer of numbered jobs, every third of them scheduled, and workers that ack each job with a result.
private final class QueueLoad: Sendable {
    private let client: TandemClient
    private let sent: Atomic<Int> = Atomic(0)
    private let handled: Atomic<Int> = Atomic(0)
    private let isProducing: Atomic<Bool> = Atomic(true)
    private let isWorking: Atomic<Bool> = Atomic(true)
    /// The producer, then the workers.
    private let tasks: Mutex<[Task<Void, any Error>]> = Mutex([])

    /// Whether workers reject this job, so that `deadTo` moves it.
    static func fails(_ job: Int) -> Bool { job.isMultiple(of: 7) }

    init(_ client: TandemClient) {
        self.client = client
        let started = [Task { try await produce() }] + (0..<3).map { _ in Task { try await work() } }
        tasks.withLock { $0 = started }
    }

    func waitForProgress() async throws {
        let goal = handled.load(ordering: .relaxed) + 50
        try await wait("50 more jobs are handled") { handled.load(ordering: .relaxed) >= goal }
    }

    /// Stops the producer, waits until the queue is empty, and returns the number of jobs.
    func drain() async throws -> Int {
        isProducing.store(false, ordering: .relaxed)
        try await tasks.withLock { $0[0] }.value
        try await wait("the queue is empty") {
            for try await schedule in client.scheduledMessages() where schedule.message?.recipient == "jobs" {
                return false
            }
            let status = try await client.consumer("jobs").status()
            return status.unread == 0 && status.leased + status.waiting + status.dead == 0
        }
        try await stop()
        return sent.load(ordering: .relaxed)
    }

    /// Throws the first error that has ended a task.
    private func stop() async throws {
        isProducing.store(false, ordering: .relaxed)
        isWorking.store(false, ordering: .relaxed)
        for task in tasks.withLock({ $0 }) { try await task.value }
    }

    private func wait(_ what: String, until condition: () async throws -> Bool) async throws {
        let deadline = ContinuousClock.now + .seconds(60)
        while try await !condition() {
            guard ContinuousClock.now < deadline else {
                try await stop()
                throw LoadError(description: "not within a minute: \(what)")
            }
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    /// The client retries with an idempotency key, so a rolling upgrade must not cause any error here.
    private func produce() async throws {
        while isProducing.load(ordering: .relaxed) {
            let job = sent.add(1, ordering: .relaxed).oldValue
            let message = OutgoingMessage(sender: "shop", recipient: "jobs", content: "\(job)")
            if job.isMultiple(of: 3) {
                _ = try await client.schedule([message], deliver: .after(.milliseconds(300)))
            } else {
                _ = try await client.send(message)
            }
        }
    }

    private func work() async throws {
        let jobs = client.consumer("jobs")
        while isWorking.load(ordering: .relaxed) {
            do throws(TandemError) {
                for delivery in try await jobs.lease(max: 3, wait: .seconds(1)) {
                    let content = delivery.message.content
                    if Int(content).map(Self.fails) == true {
                        try await jobs.nack([delivery], reason: "invalid job", dead: true)
                    } else {
                        let result = OutgoingMessage(sender: "worker", recipient: "results", content: content)
                        try await jobs.ack([delivery], sending: [result])
                    }
                    handled.add(1, ordering: .relaxed)
                }
            } catch {
                // A job whose lease is lost, or whose outcome is unknown, is delivered again if necessary.
                guard error.code != .rejected || error.problem?.name == "lease-lost" else { throw error }
            }
        }
    }
}
