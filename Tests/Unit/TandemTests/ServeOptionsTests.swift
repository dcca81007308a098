import ArgumentParser
import Foundation
import TandemClient
import TandemHTTPServer
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemStorage
import XCTest

@testable import TandemClientCommands
@testable import TandemCommandSupport
@testable import TandemSharedAPI
@testable import tandem

/// The parsing, validation and help of the `tandem serve` options, and the resulting configuration.
final class ServeOptionsTests: XCTestCase {
    func testOnlyAValidServeCommandIsParsedWithoutTheRoot() {
        XCTAssertEqual((Serve.parseDirectly(["serve", "--id", "x"]) as? Serve)?.node.id.text, "x")
        for arguments in [["serve", "--help"], ["serve", "--version"], ["serve", "--id"], ["status"], []] {
            XCTAssertNil(Serve.parseDirectly(arguments), "\(arguments)")
        }
    }

    private func serve(_ arguments: String...) throws -> Serve {
        try XCTUnwrap(try Tandem.parseAsRoot(["serve"] + arguments) as? Serve)
    }

    private func assertRefused(_ arguments: String..., saying words: String, line: UInt = #line) {
        XCTAssertThrowsError(try Tandem.parseAsRoot(["serve"] + arguments), line: line) { error in
            let message = Tandem.message(for: error)
            XCTAssertTrue(message.contains(words), message, line: line)
            XCTAssertEqual(ExitStatus(of: error, parsedBy: Tandem.self), .usage, line: line)
        }
    }

    func testDefaultsFormASingleNodeCluster() throws {
        let configuration = try serve().serverConfiguration
        XCTAssertEqual(configuration.replica.members.map(\.id.rawValue), ["a"])
        XCTAssertEqual(configuration.replica.url, "http://127.0.0.1:12345")
        XCTAssertEqual(configuration.api.advertisedURL, "http://127.0.0.1:12345")
        XCTAssertEqual(configuration.directory, "tandem-a")
    }

    func testFlagsAreAppliedToTheNodeConfiguration() throws {
        let configuration = try serve(
            "--id",
            "b",
            "--listen",
            "[::1]:7000",
            "--voter",
            "a=http://one:1",
            "--voter",
            "b=http://two:2",
            "--data",
            "/data",
            "--heartbeat",
            "20ms",
            "--idle-heartbeat",
            "70ms",
            "--election-timeout",
            "100ms",
            "--degrade-after",
            "400ms",
            "--hold",
            "1s",
            "--request-timeout",
            "3s",
            "--not-primary",
            "redirect",
            "--min-copies",
            "2",
            "--max-message",
            "2KiB",
            "--connections-max",
            "10",
            "--segment-size",
            "2MiB",
            "--reserve",
            "3MiB",
            "--host",
            "tandem.example"
        ).serverConfiguration
        XCTAssertEqual(configuration.directory, "/data")
        XCTAssertEqual(configuration.replica.members.map(\.url), ["http://one:1", "http://two:2"])
        XCTAssertEqual(configuration.replica.url, "http://two:2", "its own --voter URL")
        XCTAssertEqual(configuration.replica.settings.heartbeatInterval, .milliseconds(20))
        XCTAssertEqual(configuration.replica.settings.idleHeartbeatInterval, .milliseconds(70))
        XCTAssertEqual(configuration.replica.settings.electionTimeout, .milliseconds(100))
        XCTAssertEqual(configuration.replica.settings.degradeAfter, .milliseconds(400))
        XCTAssertEqual(configuration.api.server.host, "::1")
        XCTAssertEqual(configuration.api.server.port, 7000)
        XCTAssertEqual(configuration.api.server.connectionsMax, 10)
        XCTAssertEqual(configuration.api.hosts, ["tandem.example", "two:2"], "peers forward to the --voter URL")
        XCTAssertEqual(configuration.api.hold, .seconds(1))
        XCTAssertEqual(configuration.api.requestTimeout, .seconds(3))
        XCTAssertEqual(configuration.api.notPrimaryMode, .redirect)
        XCTAssertEqual(configuration.api.copiesMin, 2)
        XCTAssertEqual(configuration.api.contentBytesMax, 2048)
        XCTAssertEqual(configuration.storage.segmentBytes, 2 << 20)
        XCTAssertEqual(configuration.storage.reserveBytes, 3 << 20)
    }

    /// A later release must start with the options of an earlier one.
    func testValuesAcceptedByReleasedVersionsAreStillAccepted() throws {
        let configuration = try serve("--max-message", "64MiB", "--host", "*").serverConfiguration.api
        XCTAssertEqual(configuration.contentBytesMax, 16 << 20)
        XCTAssertEqual(configuration.hosts, ["*"])
        XCTAssertNoThrow(try HostPolicy(names: ["*"]).check("any.example"))
    }

    func testNonLoopbackAddressRequiresInsecure() throws {
        assertRefused("--listen", "10.0.0.1:12345", saying: "--insecure")
        XCTAssertNoThrow(try serve("--listen", "10.0.0.1:12345", "--insecure"))
        assertRefused("--listen", "0.0.0.0:12345", "--insecure", saying: "--advertise")
        XCTAssertNoThrow(try serve("--listen", "0.0.0.0:12345", "--insecure", "--advertise", "http://10.0.0.1:12345"))
    }

    func testInvalidVoterListsAreRejected() {
        assertRefused("--id", "c", "--voter", "a=http://h:1", saying: "must list this node")
        assertRefused("--voter", "a=http://h:1", "--voter", "a=http://h:2", saying: "only once")
        assertRefused("--voter", "a=http://h:1", "--voter", "b=http://h:1", saying: "only once")
        assertRefused("--voter", "nonsense", saying: "--voter")
    }

    func testWitnessIsListedAfterTheTwoVoters() throws {
        let list = ["--voter", "a=http://h:1", "--voter", "b=http://h:2", "--witness", "w=http://h:3"]
        func members(_ id: String) throws -> [ListedMember] {
            let command = try Tandem.parseAsRoot(["serve", "--id", id] + list)
            return try XCTUnwrap(command as? Serve).serverConfiguration.replica.members
        }
        let expected = [
            ListedMember(id: "a", kind: .voter, url: "http://h:1"),
            ListedMember(id: "b", kind: .voter, url: "http://h:2"),
            ListedMember(id: "w", kind: .witness, url: "http://h:3"),
        ]
        for id in ["a", "b", "w"] { XCTAssertEqual(try members(id), expected, "on \(id)") }
        let witness = try serve("--id", "w", list[0], list[1], list[2], list[3], list[4], list[5]).serverConfiguration
        XCTAssertEqual(witness.replica.url, "http://h:3", "its own --witness URL")
        XCTAssertEqual(witness.api.hosts, ["h:3"])
    }

    func testInvalidWitnessConfigurationsAreRejected() {
        let (a, b, c) = ("a=http://h:1", "b=http://h:2", "c=http://h:3")
        assertRefused("--witness", "a=http://h:1", saying: "exactly two voters, but --voter lists 0")
        assertRefused("--voter", a, "--witness", b, saying: "exactly two voters, but --voter lists 1")
        assertRefused("--voter", a, "--voter", b, "--voter", c, "--witness", "w=http://h:4", saying: "--voter lists 3")
        assertRefused("--voter", a, "--voter", b, "--witness", c, "--witness", "w=http://h:4", saying: "only once")
        assertRefused("--voter", a, "--voter", b, "--witness", "b=http://h:3", saying: "only once")
        assertRefused("--voter", a, "--voter", b, "--witness", "w=http://h:2", saying: "only once")
        assertRefused("--id", "x", "--voter", a, "--voter", b, "--witness", c, saying: "or --witness")
        assertRefused("--voter", a, "--voter", b, "--witness", "w", saying: "--witness")
        // A witness does not count as a copy.
        assertRefused("--voter", a, "--voter", b, "--witness", c, "--min-copies", "3", saying: "number of voters (2)")
    }

    func testJoinFlagsSelectTheRequestedKind() throws {
        let join = "http://h:1"
        for (flags, kind) in [([], .voter), (["--learner"], .learner), (["--witness", "a=http://h:9"], .witness)]
            as [([String], Membership.Member.Kind)]
        {
            let parsed = try Tandem.parseAsRoot(["serve", "--join", join] + flags)
            let configuration = try XCTUnwrap(parsed as? Serve).serverConfiguration
            XCTAssertEqual(configuration.replica.joining, JoinRequest(urls: [join], kind: kind))
            XCTAssertEqual(configuration.replica.members, [])
            XCTAssertEqual(configuration.replica.url, kind == .witness ? "http://h:9" : "http://127.0.0.1:12345")
        }
        assertRefused("--join", join, "--voter", "a=http://h:2", saying: "--voter for a new one")
        assertRefused("--join", join, "--witness", "w=http://h:2", saying: "only this node")
        assertRefused("--join", join, "--learner", "--witness", "a=http://h:2", saying: "can't be combined")
        assertRefused("--learner", saying: "requires --join")
    }

    func testLoopbackAddressWithRemoteMembersCausesAWarning() throws {
        func warning(_ flags: [String]) throws -> String? {
            try XCTUnwrap(Tandem.parseAsRoot(["serve", "--insecure"] + flags) as? Serve).node.addressMistake
        }
        for members in [["--voter", "a=10.0.0.1:12345", "--voter", "b=10.0.0.2:12345"], ["--join", "10.0.0.2:12345"]] {
            XCTAssertEqual(try warning(members)?.contains("can't reach it: set --listen (TANDEM_LISTEN)"), true)
            XCTAssertNil(try warning(members + ["--listen", "10.0.0.1:12345"]))
        }
        XCTAssertNil(try warning([]))
        XCTAssertNil(try warning(["--voter", "a=127.0.0.1:12345", "--voter", "b=localhost:12346"]))
    }

    func testListedPortThatDiffersFromTheListenPortCausesAWarning() throws {
        func warning(listen: String, listed: String, _ flags: String...) throws -> String? {
            let arguments = ["serve", "--listen", listen, "--voter", "a=\(listed)"] + flags
            return try XCTUnwrap(Tandem.parseAsRoot(arguments) as? Serve).node.addressMistake
        }
        let hosts = [
            ("localhost", "localhost"), ("localhost", "127.0.0.1"), ("localhost", "[::1]"),
            ("127.0.0.1", "localhost"), ("[::1]", "localhost"), ("127.0.0.1", "127.0.0.1"),
        ]
        for (own, listed) in hosts {
            let mistake = try warning(listen: "\(own):1", listed: "\(listed):2")
            XCTAssertEqual(mistake?.contains("advertises http://\(listed):2"), true, "\(own), \(listed)")
            XCTAssertNil(try warning(listen: "\(own):1", listed: "\(listed):1"))
        }
        XCTAssertNil(try warning(listen: "127.0.0.1:80", listed: "http://localhost"))
        // A container's mapped port.
        XCTAssertNil(try warning(listen: "0.0.0.0:1", listed: "localhost:2", "--insecure"))
    }

    func testJoinListMayIncludeThisNode() throws {
        let own = "http://127.0.0.1:12345"
        let parsed = try Tandem.parseAsRoot(["serve", "--join", "h:1", "--join", own, "--join", "h:2"])
        let configuration = try XCTUnwrap(parsed as? Serve).serverConfiguration
        XCTAssertEqual(configuration.replica.joining?.urls, ["http://h:1", "http://h:2"])
        assertRefused("--join", own, saying: "points to this node")
    }

    /// A reader could never get past a page that exceeds its limit.
    func testPageWithTheLargestMessageFitsTheClientsResponseLimit() {
        let api = APIConfiguration(
            server: HTTPServerConfiguration(),
            advertisedURL: "http://127.0.0.1:1",
            version: "1",
            contentBytesMax: RequestLimitOptions.messageBytesMax
        )
        XCTAssertLessThanOrEqual(api.pageBytesMax, TandemClient.Configuration().responseBytesMax)
    }

    func testInconsistentDurationsAndLimitsAreRejected() {
        assertRefused("--degrade-after", "149ms", saying: "--election-timeout, which is 150ms")
        assertRefused("--heartbeat", "100ms", "--election-timeout", "150ms", saying: "at least twice")
        assertRefused("--heartbeat", "0s", saying: "greater than zero")
        assertRefused("--idle-heartbeat", "49ms", saying: "shorter than --heartbeat")
        assertRefused("--idle-heartbeat", "501ms", saying: "at most 500ms")
        assertRefused("--hold", "6s", "--request-timeout", "5s", saying: "--request-timeout")
        assertRefused("--voter", "a=http://h:1", "--min-copies", "2", saying: "number of voters (1)")
        assertRefused("--reserve", "2GiB", saying: "1GiB")
        assertRefused("--min-copies", "0", saying: "between 1 and 9")
        assertRefused("--max-message", "0", saying: "at least 1 byte")
        assertRefused("--segment-size", "1", saying: "64KiB")
        assertRefused("--connections-max", "0", saying: "between 1 and 1000000")
        assertRefused("--not-primary", "ignore", saying: "forward")
    }

    func testEachDurationCanBeSetAlone() throws {
        let usual = try serve().behaviour
        XCTAssertEqual(
            [usual.heartbeat, usual.electionTimeout, usual.degradeAfter, usual.hold, usual.requestTimeout].map(\.text),
            ["50ms", "500ms", "1s", "2s", "5s"]
        )
        for (degradeAfter, timeout) in [("150ms", "150ms"), ("300ms", "300ms"), ("5s", "500ms")] {
            XCTAssertEqual(try serve("--degrade-after", degradeAfter).behaviour.electionTimeout.text, timeout)
        }
        XCTAssertEqual(try serve("--election-timeout", "5s").behaviour.degradeAfter, .seconds(10))
        XCTAssertEqual(try serve("--election-timeout", "60ms").behaviour.heartbeat, .milliseconds(20))
        XCTAssertEqual(try serve("--heartbeat", "1s").behaviour.electionTimeout, .seconds(3))
        XCTAssertEqual(try serve("--heartbeat", "1s").behaviour.degradeAfter, .seconds(6))
        for (heartbeat, idle) in [("10ms", 40), ("50ms", 200), ("80ms", 200), ("1s", 1000)] {
            XCTAssertEqual(try serve("--heartbeat", heartbeat).behaviour.idleHeartbeat, .milliseconds(idle))
        }
        XCTAssertEqual(try serve("--request-timeout", "1s").behaviour.hold, .seconds(1))
        XCTAssertEqual(try serve("--hold", "10s").behaviour.requestTimeout, .seconds(13))
    }

    func testInvalidValuesAreRejectedWithAReason() {
        assertRefused("--advertise", "http://0.0.0.0:12345", saying: "wildcard address")
        assertRefused("--voter", "a=http://[::]:12345", saying: "wildcard address")
        assertRefused("--host", "http://tandem.example", saying: "without http://")
        assertRefused("--host", "*.example.org", saying: "list each host")
        assertRefused("--listen", "127.0.0.1:0", saying: "1 to 65535")
        assertRefused("--join", "https://h:1", saying: "use http://h:1")
        assertRefused("--hold", "5", saying: "50ms, 1.5s, 5m, 1h30m or 7d")
        assertRefused("--max-message", "1MB", saying: "64KiB, 1MiB")
        assertRefused("--id", "a b", saying: "1 to 64 of the characters")
    }

    func testEveryOptionHasHelp() throws {
        let commands = Tandem.configuration.subcommands.filter { $0 != SecretCommand.self }.flatMap(Tandem.leaves)
        for command in commands where command != Version.self {
            let options = try CommandDescription(of: command).options
            XCTAssertFalse(options.isEmpty)
            for option in options {
                XCTAssertNotNil(option.help, "\(command._commandName) \(option.flag) has no help")
            }
        }
    }

    func testVersionMatchesTheOpenAPIDocument() throws {
        let description = try String(contentsOf: Self.root.appendingPathComponent("openapi.yaml"), encoding: .utf8)
        XCTAssertTrue(description.contains("\n  version: \(TandemVersion.text)\n"))
    }

    private static let root = URL(fileURLWithPath: #filePath).resolvingSymlinksInPath()
        .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
}
