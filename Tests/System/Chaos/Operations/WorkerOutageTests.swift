import Foundation
import TandemClient
import TandemTesting
import XCTest

/// A job of `tandem work` that may fail only once survives what happens to its worker and its cluster.
final class WorkerOutageTests: ChaosTestCase {
    /// Records its attempt, and runs until the file `finish` exists.
    private static let job =
        "echo $TANDEM_MESSAGE_ATTEMPT >>runs; until [ -e finish ]; do sleep 0.05; done; echo done >>runs"

    private var workers: [Process] = []

    override func tearDown() async throws {
        for worker in workers where worker.isRunning { kill(worker.processIdentifier, SIGKILL) }
        try await super.tearDown()
    }

    func testLongJobCompletesDespiteThreeDeploysAndAnOutage() async throws {
        let isLong = rounds > 2
        let cluster = try await startCluster(nodes: 3)
        let (jobs, _) = try await sendJob(to: cluster, lease: .seconds(isLong ? 30 : 3))
        for deploy in 1...3 {
            let worker = try startWorker(of: cluster)
            try await wait("run \(deploy)") { runs(in: cluster).count == deploy }
            worker.terminate()
            try await assertSucceeds(worker)
        }
        let worker = try startWorker(of: cluster)
        try await wait("run 4") { runs(in: cluster).count == 4 }

        try await cluster.killAll()
        try await Task.sleep(for: .seconds(isLong ? 60 : 4))
        try await cluster.restartAll()
        // The cluster changes the end of the lease at most once by itself, so the third value is the worker's.
        var ends: Set<Timestamp> = []
        try await wait("the worker to extend its lease") {
            for try await open in jobs.openMessages(.leased) { if let until = open.until { ends.insert(until) } }
            return ends.count >= 3
        }

        try await finishJob(of: worker, in: cluster)
        XCTAssertEqual(runs(in: cluster), ["1", "1", "1", "1", "done"])
        let status = try await jobs.status()
        XCTAssertEqual([status.unread, status.leased, status.waiting, status.dead], [0, 0, 0, 0])
    }

    func testJobFinishesAfterRetentionRemovedItsMessage() async throws {
        let cluster = try await startCluster(nodes: 1)
        let client = cluster.client()
        let (_, id) = try await sendJob(to: cluster, lease: .seconds(3))
        let worker = try startWorker(of: cluster)
        try await wait("the job to start") { runs(in: cluster) == ["1"] }
        _ = try await client.send((1...5).map { OutgoingMessage(sender: "a", recipient: "b", content: "\($0)") })
        _ = try await client.setRetention(MessageRetention(maxMessages: 1))
        try await wait("retention") { try await !client.messages().messages.contains { $0.id == id } }
        // The job continues for two renewals, which the cluster no longer lists.
        try await Task.sleep(for: .seconds(2))
        try await finishJob(of: worker, in: cluster)
        XCTAssertEqual(runs(in: cluster), ["1", "done"])
        XCTAssertEqual(try String(contentsOf: cluster.directory.appendingPathComponent("errors"), encoding: .utf8), "")
    }

    private func sendJob(to cluster: ThrowawayCluster, lease: Duration) async throws -> (TandemConsumer, id: UInt64) {
        let client = cluster.client()
        let jobs = client.consumer("jobs")
        try await jobs.set(.init(recipient: "jobs", lease: lease, attempts: 2))
        return (jobs, try await client.send(from: "a", to: "jobs", content: "long").id)
    }

    /// With two slots, the worker keeps asking for messages while its job runs.
    private func startWorker(of cluster: ThrowawayCluster) throws -> Process {
        let worker = Process()
        worker.executableURL = URL(fileURLWithPath: try TandemBinary.locate())
        worker.arguments =
            ["work", "jobs", "--jobs", "2", "--grace", "0.2s"] + cluster.urls.map { "--url=\($0)" }
            + ["--", "sh", "-c", "cd \"$0\"; \(Self.job)", cluster.directory.path]
        let errors = cluster.directory.appendingPathComponent("errors").path
        let descriptor = open(errors, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        worker.standardError = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        try worker.run()
        workers.append(worker)
        return worker
    }

    private func finishJob(of worker: Process, in cluster: ThrowawayCluster) async throws {
        try Data().write(to: cluster.directory.appendingPathComponent("finish"))
        let jobs = cluster.client().consumer("jobs")
        try await wait("the job to finish") { runs(in: cluster).last == "done" }
        try await wait("the ack") { try await jobs.status().leased == 0 }
        worker.terminate()
        try await assertSucceeds(worker)
    }

    private func assertSucceeds(_ worker: Process) async throws {
        try await wait("the worker to exit") { !worker.isRunning }
        XCTAssertEqual(worker.terminationStatus, 0)
    }

    private func runs(in cluster: ThrowawayCluster) -> [String] {
        let data = FileManager.default.contents(atPath: cluster.directory.appendingPathComponent("runs").path)
        return String(decoding: data ?? Data(), as: UTF8.self).split(separator: "\n").map(String.init)
    }

    private func wait(_ event: String, until condition: () async throws -> Bool) async throws {
        let deadline = ContinuousClock.now + .seconds(60)
        while try await !condition() {
            guard .now < deadline else { throw LoadError(description: "timed out waiting for \(event)") }
            try await Task.sleep(for: .milliseconds(50))
        }
    }
}
