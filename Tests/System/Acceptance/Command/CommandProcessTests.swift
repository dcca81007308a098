import Foundation
import ProcessTestSupport
import SocketTestSupport
import TandemClient
import TandemTesting
import XCTest

/// The command as a process: its output, signals and progress notices.
final class CommandProcessTests: CommandTestCase {
    private var cluster: ThrowawayCluster?

    override func tearDown() async throws {
        await cluster?.stop(printingLogs: testRun?.totalFailureCount != 0)
    }

    func testUnwritableOutputFailsTheCommand() throws {
        _ = try tandem("send", "--from", "a", "--to", party, "hello")
        for command in [
            "receive --to $PARTY", "receive --to $PARTY --json", "receive --to $PARTY --follow", "status",
            "status --json", "member list", "--help", "send --help", "--version", "version",
        ] {
            for target in ["/dev/full", "&-"] {
                let result = try shell("\"$TANDEM\" \(command) >\(target)")
                XCTAssertEqual(result.status, 1, "\(command) >\(target)")
                XCTAssertTrue(result.errors.contains("can't write to standard output"), result.errors)
            }
        }
        let sent = try shell(#""$TANDEM" send --from a --to "$PARTY" again >/dev/full"#)
        XCTAssertEqual(sent.status, 3, "it is stored: to send it again would be wrong")
        XCTAssertTrue(sent.errors.contains("the message was stored with id"), sent.errors)
    }

    func testClosedPipeEndsTheCommandSilently() throws {
        _ = try tandem("send", "--from", "a", "--to", party, input: "1\n2\n")
        for command in ["receive --to $PARTY --follow", "status --watch", "status --watch --json"] {
            // No more messages are sent, so only the closed pipe can end the command.
            let result = try shell("timeout 60 \"$TANDEM\" \(command) | head -n 1; echo ${PIPESTATUS[0]}")
            XCTAssertTrue(result.output.hasSuffix("\n141\n"), "\(command): \(result.output)")
            XCTAssertEqual(result.errors, "")
        }
    }

    func testSignalsTerminatePID1InAContainer() throws {
        let probe = try shell("unshare --pid --fork true")
        guard probe.status == 0 else {
            let reason = try PrivilegedFailure("create a PID namespace", errors: probe.errors).skipReason()
            throw XCTSkip(reason)
        }
        for (signal, status) in [("TERM", 143), ("INT", 130)] {
            let result = try shell(
                """
                errors=$(mktemp)
                unshare --pid --fork --kill-child "$TANDEM" receive --follow --url 127.0.0.1:9 2>"$errors" &
                until grep -q waiting "$errors"; do sleep 0.05; done
                kill -\(signal) "$(pgrep -P $!)"; wait $!; status=$?; rm "$errors"; exit $status
                """
            )
            XCTAssertEqual(result.status, Int32(status), result.errors)
        }
    }

    func testUnreachableNodeIsReportedWhileWaitingAndOnTimeout() throws {
        let result = try tandem("receive", "--url", "127.0.0.1:9", "--timeout", "2s")
        XCTAssertEqual(result.status, 75)
        XCTAssertEqual(
            result.errors,
            """
            tandem: waiting: connection refused by http://127.0.0.1:9
            tandem: connection refused by http://127.0.0.1:9

            """
        )
    }

    func testFollowResumesAfterAnOutageOfAnyLength() async throws {
        let cluster = try await ThrowawayCluster.start(nodes: 1)
        self.cluster = cluster
        let client = cluster.client()
        _ = try await client.send(from: "a", to: "b", content: "before")
        let directory = cluster.directory.path
        let process = Process()
        process.executableURL = URL(fileURLWithPath: try TandemBinary.locate())
        // The short timeout makes the outage last longer than any call.
        process.arguments = ["receive", "--follow", "--limit", "2", "--url", cluster.urls[0], "--timeout", "300ms"]
        let output = Pipe()
        let errors = directory + "/errors"
        try Data().write(to: URL(fileURLWithPath: errors))
        process.standardOutput = output
        process.standardError = FileHandle(forWritingAtPath: errors)
        try process.run()
        defer { process.terminate() }
        XCTAssertTrue(String(decoding: output.fileHandleForReading.availableData, as: UTF8.self).contains("before"))
        try await cluster.kill("a")
        try await waitUntil { try String(contentsOfFile: errors, encoding: .utf8).contains("connection refused") }
        try await cluster.restart("a")
        _ = try await client.send(from: "a", to: "b", content: "after")
        let rest = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        XCTAssertTrue(rest.contains("after"), rest)
        process.waitUntilExit()
        XCTAssertEqual(process.terminationStatus, 0)
        XCTAssertTrue(try String(contentsOfFile: errors, encoding: .utf8).hasSuffix("tandem: resumed\n"))
    }

    /// The pipe fills up if, for example, a log collector hangs.
    func testNodeKeepsServingIfItsLogPipeIsFull() async throws {
        let cluster = try await ThrowawayCluster.start(nodes: 1)
        self.cluster = cluster
        _ = try await cluster.terminate("a")
        let node = Process()
        node.executableURL = URL(fileURLWithPath: try TandemBinary.locate())
        let address = String(cluster.url(of: "a").dropFirst("http://".count))
        let data = cluster.dataDirectory(of: "a").path
        node.arguments = ["serve", "--listen", address, "--data", data, "--log-level", "debug"]
        let log = Pipe()
        node.standardError = log
        try node.run()
        let client = cluster.client()
        // Each request logs more than a hundred bytes, and a pipe holds 64 KiB.
        for _ in 1...1000 { _ = try await client.status() }
        _ = try await client.send(from: "a", to: "b", content: "hello")
        node.terminate()
        node.waitUntilExit()
        XCTAssertEqual(node.terminationStatus, 0)
        withExtendedLifetime(log) {}
    }

    func testStatusWaitsForHungNodesConcurrently() async throws {
        let cluster = try await ThrowawayCluster.start(nodes: 3)
        self.cluster = cluster
        for node in ["b", "c"] { try cluster.pause(node) }
        let silent = try (1...15).map { _ in try TestServer { $0.waitForEnd() } }
        defer { silent.forEach { $0.stop() } }
        // Node b is given on the command line, and c is discovered through a.
        let urls = [cluster.url(of: "a"), cluster.url(of: "b")] + silent.map(\.url)
        let start = ContinuousClock.now
        let status = try shell(#""$TANDEM" status --url "# + urls.joined(separator: " --url "))
        let time = start.duration(to: .now)
        XCTAssertEqual(status.output.ranges(of: "no answer").count, 17, status.output)
        XCTAssertLessThan(time, .seconds(30), "one after the other, they take 34 s")
        for node in ["b", "c"] { try cluster.resume(node) }
    }

    /// With the standard descriptors closed, data files could get their numbers and receive log output.
    func testClosedStandardDescriptorsDoNotCorruptData() async throws {
        let cluster = try await ThrowawayCluster.start(nodes: 1)
        self.cluster = cluster
        let client = cluster.client()
        let sent = try await client.send(from: "a", to: "b", content: "hello")
        _ = try await cluster.terminate("a")
        let result = try shell(
            """
            "$TANDEM" serve --listen "$ADDRESS" --data "$DATA" <&- >&- 2>&- & node=$!
            "$TANDEM" send --url "$ADDRESS" --from a --to b again
            kill $node; wait $node
            """,
            environment: [
                "ADDRESS": String(cluster.url(of: "a").dropFirst("http://".count)),
                "DATA": cluster.dataDirectory(of: "a").path,
            ]
        )
        XCTAssertEqual(result.status, 0, result.errors)
        try await cluster.restart("a")
        let message = try await client.message(id: sent.id)
        XCTAssertEqual(message?.content, "hello")
        let status = try await client.status()
        XCTAssertEqual(status.storage.damagedEntries, 0)
    }

    private func waitUntil(_ condition: () throws -> Bool) async throws {
        let deadline = ContinuousClock.now + .seconds(60)
        while try !condition() {
            guard ContinuousClock.now < deadline else { return XCTFail("it did not happen within a minute") }
            try await Task.sleep(for: .milliseconds(20))
        }
    }
}
