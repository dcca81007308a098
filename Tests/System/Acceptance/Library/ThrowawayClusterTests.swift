import Foundation
import Glibc
import ProcessTestSupport
import TandemClient
import TandemTesting
import XCTest

/// Uses the testing library as documented.
final class ThrowawayClusterTests: SystemTestCase {
    private var cluster: ThrowawayCluster?

    override func tearDown() async throws {
        await cluster?.stop(printingLogs: testRun?.totalFailureCount != 0)
    }

    func testAnOrderSurvivesTheLossOfThePrimary() async throws {
        let cluster = try await ThrowawayCluster.start(nodes: 3)
        self.cluster = cluster
        let client = cluster.client()
        let sent = try await client.send(from: "shop", to: "stock", content: "2 chairs")

        try await cluster.kill(cluster.primary())

        let received = try await client.message(id: sent.id)
        XCTAssertEqual(received?.content, "2 chairs")
    }

    func testBackupTakesOverInAPairWithAWitness() async throws {
        let cluster = try await ThrowawayCluster.start(nodes: 2, witness: true)
        self.cluster = cluster
        XCTAssertEqual(cluster.nodes, ["a", "b", "w"])
        XCTAssertEqual(cluster.voters, ["a", "b"])
        let witness = try XCTUnwrap(cluster.witness)
        let status = try await cluster.client(for: witness).status()
        XCTAssertEqual([status.role, status.node.kind, status.state], ["witness", "witness", "follower"])
        let sent = try await cluster.client(for: witness).send(from: "shop", to: "stock", content: "2 chairs")

        try await cluster.kill(cluster.primary())

        for node in [witness, try await cluster.primary()] {
            let received = try await cluster.client(for: node).message(id: sent.id)
            XCTAssertEqual(received?.content, "2 chairs", "from \(node)")
        }
        try await cluster.restartAll()
        try cluster.pause(witness)
        _ = try await cluster.client(for: "a").send(from: "x", to: "y", content: "z")
        try cluster.resume(witness)
        try await cluster.waitUntilServing()
    }

    func testStoppingTheClusterReleasesAllItsResources() async throws {
        let cluster = try await ThrowawayCluster.start(nodes: 2)
        self.cluster = cluster
        let processes = cluster.nodes.compactMap { cluster.processID(of: $0) }
        XCTAssertEqual(processes.count, 2)
        await cluster.stop()
        XCTAssertFalse(FileManager.default.fileExists(atPath: cluster.directory.path))
        for process in processes { XCTAssertNotEqual(kill(process, 0), 0, "process \(process) still runs") }
    }

    func testRestartedNodeKeepsItsData() async throws {
        let cluster = try await ThrowawayCluster.start(nodes: 1)
        self.cluster = cluster
        let sent = try await cluster.client(for: "a").send(from: "x", to: "y", content: "kept")
        let status = try await cluster.terminate("a")
        XCTAssertEqual(status, 0)
        XCTAssertNil(cluster.processID(of: "a"))
        try await cluster.restart("a")
        let received = try await cluster.client(for: "a").message(id: sent.id)
        XCTAssertEqual(received, sent)
    }

    func testAnUnknownNodeOrTopologyIsAMisuse() async throws {
        let cluster = try await ThrowawayCluster.start(nodes: 1)
        self.cluster = cluster
        let calls: [(text: String, run: () async throws -> Void)] = [
            ("no node x", { try await cluster.kill("x") }),
            ("no node x", { try await cluster.terminate("x") }),
            ("no node x", { try cluster.pause("x") }),
            ("no node x", { try cluster.resume("x") }),
            ("no node x", { try await cluster.restart("x") }),
            ("no node x", { try await cluster.relaunch("x") }),
            ("no node x", { try await cluster.replace("x") }),
            ("no node x", { try await cluster.waitUntilServing(["a", "x"]) }),
            ("not 4", { _ = try await ThrowawayCluster.start(nodes: 4) }),
            ("not 3", { _ = try await ThrowawayCluster.start(nodes: 3, witness: true) }),
        ]
        for call in calls {
            do {
                try await call.run()
                XCTFail("no error")
            } catch let error as ThrowawayClusterError {
                XCTAssertEqual(error.code, .misuse)
                XCTAssertTrue(error.message.contains(call.text), error.message)
            }
        }
    }

    func testANodeThatCannotStartShowsItsLog() async throws {
        do {
            cluster = try await ThrowawayCluster.start(nodes: 1, flags: ["--max-message", "nonsense"])
            XCTFail("a node started with a flag it can't understand")
        } catch let error as ThrowawayClusterError {
            XCTAssertEqual(error.code, .couldNotStart)
            XCTAssertTrue(error.message.contains("--max-message"), error.message)
        }
    }

    func testASendAndAStreamLeaveAPrimaryThatHangs() async throws {
        let cluster = try await ThrowawayCluster.start(nodes: 3)
        self.cluster = cluster
        let primary = try await cluster.primary()
        var configuration = TandemClient.Configuration()
        // Only the health check can move the send in time.
        configuration.attemptTimeout = .seconds(60)
        let urls = [cluster.url(of: primary)] + cluster.nodes.filter { $0 != primary }.map(cluster.url(of:))
        let client = TandemClient(urls: urls, configuration: configuration)
        defer { client.close() }
        var stream = client.follow(recipient: "y").makeAsyncIterator()
        let first = try await client.send(from: "x", to: "y", content: "before")
        var received = [try await stream.next()]

        try cluster.pause(primary)
        let second = try await client.send(from: "x", to: "y", content: "during")
        received.append(try await stream.next())
        try cluster.resume(primary)
        try await cluster.waitUntilServing()

        let stored = try await cluster.client(for: primary).messages(recipient: "y").messages
        XCTAssertEqual(stored, [first, second])
        XCTAssertEqual(received, [first, second])
    }

    func testTestsCanShareAClusterThatAlreadyRuns() async throws {
        let cluster = try await ThrowawayCluster.startSecured(nodes: 2, witness: true, flags: TestEnvironment.steady)
        self.cluster = cluster
        var variables = ["TANDEM_TEST_URL": cluster.urls.joined(separator: ", ")]
        variables["TANDEM_TEST_CA"] = cluster.authoritiesFile
        await assertThrows("TANDEM_TEST_TOKEN") { _ = try await self.share(variables) }
        variables["TANDEM_TEST_TOKEN"] = try await cluster.token(for: "tests", scopes: ["admin"])

        let (shared, other) = try await (share(variables), share(variables))
        XCTAssertEqual([shared.nodes, shared.voters], [["a", "b", "w"], ["a", "b"]])
        XCTAssertNotEqual(shared.name("jobs"), other.name("jobs"))
        for test in [shared, other] {
            let (client, jobs) = (test.client(for: "c"), test.name("jobs"))
            try await client.createQueue(jobs)
            let delayed = [("shop", jobs), (jobs, "shop")].map {
                OutgoingMessage(sender: $0, recipient: $1, content: "x")
            }
            _ = try await client.schedule(delayed, deliver: .after(.seconds(3600)))
            try await client.setRetentionRule(.init(name: test.name("rule"), scope: .recipient("to-" + jobs)))
            try await client.setRetentionRule(.init(name: "z-" + jobs, scope: .prefix(jobs)))
        }
        let primary = try await shared.primary()
        await assertThrows("skip: ") { try await shared.kill(primary) }
        await assertThrows("skip: ") { try await shared.killAll() }
        await assertThrows("skip: ") { try shared.pause(primary) }
        await assertThrows("skip: ") { try await shared.restartAll() }
        await assertThrows("skip: ") { try await shared.join("d") }
        await assertThrows("skip: ") { try await shared.replace("b") }
        await assertThrows("skip: ") { _ = try await shared.token(for: "bob", scopes: ["read"]) }
        await assertThrows("skip: ") { _ = try await self.share(variables, flags: ["--max-batch", "1"]) }

        await shared.stop()
        let remaining = try await other.client().consumers().reduce(into: [String]()) { $0.append($1.name) }
        XCTAssertEqual(remaining, [other.name("jobs")])
        let rules = try await other.client().retentionRules().reduce(into: [String]()) { $0.append($1.name) }
        XCTAssertEqual(rules, [other.name("rule"), "z-" + other.name("jobs")])
        let delayed = try await other.client().scheduledMessages()
            .reduce(into: [String?]()) { $0.append($1.message?.recipient) }
        XCTAssertEqual(delayed, [other.name("jobs"), "shop"])
        await other.stop()
    }

    private func share(_ variables: [String: String], flags: [String] = []) async throws -> ThrowawayCluster {
        let existing = try XCTUnwrap(ExistingCluster(environment: variables))
        return try await ThrowawayCluster.start(nodes: 3, witness: false, flags: flags, places: [:], existing: existing)
    }

    private func assertThrows(_ text: String, line: UInt = #line, _ body: () async throws -> Void) async {
        do {
            try await body()
            XCTFail("no error", line: line)
        } catch {
            let description = error is XCTSkip ? "skip: \(error)" : error.localizedDescription
            XCTAssertTrue(description.contains(text), description, line: line)
        }
    }

    func testThePrimaryCanBePausedAndResumed() async throws {
        let cluster = try await ThrowawayCluster.start(nodes: 3)
        self.cluster = cluster
        let former = try await cluster.primary()
        try cluster.pause(former)
        let successor = try await cluster.primary()
        XCTAssertNotEqual(successor, former)
        _ = try await cluster.client(for: successor).send(from: "x", to: "y", content: "z")
        try cluster.resume(former)
        try await cluster.waitUntilServing([former])
    }
}
