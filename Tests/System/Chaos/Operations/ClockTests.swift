import Foundation
import ProcessTestSupport
import TandemClient
import TandemTesting
import XCTest

/// The wall clock can jump by hours at any time. That must not affect a node's timeouts or the timestamps of messages.
final class ClockTests: ChaosTestCase {
    /// Starts a node whose wall clock has the offset in the given file.
    private func start(_ node: String, of cluster: ThrowawayCluster, clock file: URL) async throws {
        var variables = FakeClock.environment
        variables["FAKETIME_TIMESTAMP_FILE"] = file.path
        variables["FAKETIME_NO_CACHE"] = "1"
        for (name, value) in variables { setenv(name, value, 1) }
        defer { for name in variables.keys { unsetenv(name) } }
        try await cluster.restart(node)
    }

    func testPrimaryWhoseClockJumpsAYearAheadKeepsTimestampsCorrectAndStepsDown() async throws {
        let cluster = try await startCluster(nodes: 3)
        let clock = cluster.directory.appendingPathComponent("clock")
        try Data("+0".utf8).write(to: clock)
        try await cluster.kill("b")
        try await start("b", of: cluster, clock: clock)
        try await cluster.makePrimary("b")
        let load = Load(on: cluster.urls)
        try await load.waitForAcknowledgements()
        try Data("+365d".utf8).write(to: clock)
        // A busy machine may need several attempts, 10 s apart.
        try await cluster.waitUntil("b", within: .seconds(120)) { status in
            status.state != "leader" && status.problems.contains { $0.name == "clock-off" }
        }
        try await load.waitForAcknowledgements()
        try await load.stop()
        let history = try await History.read(from: cluster.url(of: "a"))
        let latest = try XCTUnwrap(history.messages.map(\.timestamp).max())
        let soon = Timestamp(millisecondsSinceEpoch: UInt64(Date().timeIntervalSince1970 * 1000) + 10_000)
        XCTAssertLessThan(latest, soon.description)
        try await assertKeepsPromises(cluster, load.ledger)
    }

    /// The node becomes the leader before any peer can detect its wrong clock.
    func testANodeThatStartsWithAWrongClockRemovesNothing() async throws {
        let cluster = try await startCluster(nodes: 2, witness: true)
        let client = cluster.client()
        _ = try await client.setRetention(MessageRetention(maxAge: .seconds(7 * 86_400)))
        for number in 1...5 { _ = try await client.send(from: "alice", to: "bob", content: "kept \(number)") }
        let clock = cluster.directory.appendingPathComponent("clock")
        try Data("+10d".utf8).write(to: clock)
        let primary = try await cluster.primary()
        let backup = primary == "a" ? "b" : "a"
        try await cluster.kill(backup)
        try await cluster.kill(primary)
        try await start(primary, of: cluster, clock: clock)
        try await cluster.waitUntil(primary, within: .seconds(60)) { status in
            status.state == "leader" && status.problems.contains { $0.name == "clock-off" }
        }
        _ = try await client.send(from: "alice", to: "bob", content: "and on")
        let kept = try await client.messages(recipient: "bob").messages
        XCTAssertEqual(kept.count, 6)
    }

    func testNoTimeoutDependsOnTheWallClock() async throws {
        let cluster = try await startCluster(nodes: 3)
        _ = try await cluster.primary()
        let processes = try cluster.nodes.map { try XCTUnwrap(cluster.processID(of: $0)) }
        let traces = try processes.map { process in
            try SystemCalls(of: process, in: cluster.directory, names: "futex,clock_nanosleep,timerfd_settime")
        }
        // Long enough for every periodic task to run.
        try await Task.sleep(for: .seconds(2))
        for (process, trace) in zip(processes, traces) {
            let own = try ownThreads(of: process)
            // Only waits with a timeout.
            let waits = try trace.stop().filter { own.contains($0.thread) }.map(\.text)
                .filter { $0.contains("tv_sec=") }
            XCTAssertFalse(waits.isEmpty, "an idle node waits for its next heartbeat")
            XCTAssertEqual(waits.filter { $0.contains("FUTEX_CLOCK_REALTIME") }, [])
        }
    }

    /// All threads except Dispatch's idle workers. Their wall-clock timeout only decides when they exit.
    private func ownThreads(of process: Int32) throws -> Set<String> {
        let tasks = "/proc/\(process)/task"
        let threads = try FileManager.default.contentsOfDirectory(atPath: tasks)
        // A thread may have exited meanwhile, but never one of the node's own.
        return Set(
            threads.filter {
                (try? String(contentsOfFile: "\(tasks)/\($0)/comm", encoding: .utf8))?.contains("-qos") == false
            }
        )
    }
}
