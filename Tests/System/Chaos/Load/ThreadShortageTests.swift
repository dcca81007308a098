import SocketTestSupport
import TandemClient
import TandemTesting
import XCTest

/// A node that can't start threads for a moment.
final class ThreadShortageTests: FailingCallTestCase {
    func testThePrimarySkipsTheLookupOfABackupAndRepeatsItLater() async throws {
        let withHostNames = ["bash", "-c", #"exec "${@/=http:??127.0.0.1/=http://localhost}""#, "-"]
        let faulty = NodePlace(host: "127.0.0.1", launcher: launcher + withHostNames)
        let sound = NodePlace(host: "127.0.0.1", launcher: ["/usr/bin/env"] + withHostNames)
        let cluster = try await startCluster(
            nodes: 3,
            flags: Self.steady,
            places: ["a": faulty, "b": sound, "c": sound]
        )
        try await cluster.makePrimary("a")
        try startFailing(.thread)
        try await cluster.kill("c")
        try await waitForFailures(of: .thread, count: 2, in: cluster)
        let sent = try await cluster.client(for: "a").send(from: "x", to: "y", content: "meanwhile")
        try stopFailing(.thread)
        try await cluster.restart("c")
        let stored = try await cluster.client(for: "c").messages(recipient: "y").messages
        XCTAssertEqual(stored, [sent])
    }

    func testAWebhookWaitsWithoutCountingAnAttempt() async throws {
        let receiver = try startReceiver()
        let cluster = try await startCluster(nodes: 1, flags: ["--push-to=\(receiver.url)"], places: places)
        let consumer = try await subscribe(cluster.client(), to: receiver.url)
        try startFailing(.thread)
        try await send(["job"], with: cluster.client())
        try await waitForFailures(of: .thread, count: 2, in: cluster)
        let failure = try await firstFailure(of: consumer)
        XCTAssertEqual(failure.reason, "consumer held: out of threads or open files; raise their limits")
        try stopFailing(.thread)
        let dead = try await deadAfterDraining(consumer)
        XCTAssertEqual(dead, 0)
        XCTAssertEqual(receiver.requests.map(\.content), ["job"])
    }

    func testAStartingNodeWaitsForItsThreads() async throws {
        let cluster = try await startCluster(nodes: 1, places: places)
        let sent = try await cluster.client().send(from: "x", to: "y", content: "before")
        try await cluster.kill("a")
        try startFailing(.thread)
        try await cluster.relaunch("a")
        try await waitForFailures(of: .thread, count: 2, in: cluster)
        try stopFailing(.thread)
        try await cluster.waitUntilServing()
        let stored = try await cluster.client().messages(recipient: "y").messages
        XCTAssertEqual(stored, [sent])
    }
}
