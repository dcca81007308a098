import Foundation
import TandemTesting
import XCTest

/// The command's basic operations against a cluster.
final class CommandTests: CommandTestCase {
    func testReceivePrintsTheMessageThatSendStored() throws {
        let sent = try tandem("send", "--from", "alice", "--to", party, "hello\tthere")
        XCTAssertEqual(sent.status, 0, sent.errors)
        let id = try XCTUnwrap(UInt64(sent.output.dropLast()))
        let received = try tandem("receive", "--to", party)
        XCTAssertEqual(received.status, 0, received.errors)
        XCTAssertTrue(received.output.hasPrefix("\(id)  "), received.output)
        XCTAssertTrue(received.output.hasSuffix("alice → \(party): hello\\tthere\n"), received.output)
    }

    func testSendStoresOneMessagePerNonBlankLineInOrder() throws {
        let sent = try tandem("send", "--from", "alice", "--to", party, input: "one\ntwo\n\n \nfive")
        XCTAssertEqual(sent.status, 0, sent.errors)
        XCTAssertEqual(sent.output.split(separator: "\n").count, 3)
        let received = try tandem("receive", "--to", party, "--json")
        XCTAssertEqual(try contents(received.output), ["one", "two", "five"], "blank lines are no messages")
    }

    func testSendWithAnIdempotencyKeyStoresNothingTwice() throws {
        func send(_ input: String) throws -> Result {
            try tandem("send", "--from", "a", "--to", party, "--idempotency-key", party, input: input)
        }
        func send(text: String) throws -> Result {
            try tandem("send", "--from", "a", "--to", party, "--idempotency-key", party, text)
        }
        XCTAssertEqual(try send(text: "one").output, try send(text: "one").output)
        XCTAssertEqual(try send(text: "other").status, 1)
        let interrupted = try send("two\nthree\n")
        let repeated = try send("two\nthree\nfour\n")
        XCTAssertTrue(repeated.output.hasPrefix(interrupted.output), repeated.errors)
        XCTAssertEqual(
            try contents(tandem("receive", "--to", party, "--json").output),
            ["one", "two", "three", "four"]
        )
        let invalid = try tandem("send", "--from", "a", "--to", party, "--idempotency-key", "é", "five")
        XCTAssertTrue(invalid.errors.contains("printable ASCII"), invalid.errors)
    }

    func testJSONOutputOfReceiveIsValidInputForSend() throws {
        _ = try tandem("send", "--from", "alice", "--to", party, input: "one\ntwo\n")
        let received = try tandem("receive", "--to", party, "--json")
        let other = party + "-copy"
        let lines = received.output.replacing(party, with: other)
        XCTAssertEqual(try tandem("send", "--json", input: lines).status, 0)
        XCTAssertEqual(try contents(tandem("receive", "--to", other, "--json").output), ["one", "two"])
    }

    /// Saved messages may have expired by the time they are sent.
    func testSendSkipsExpiredLines() throws {
        let lines = [("one", "2101-01-01T00:00:00.000Z"), ("two", "2001-01-01T00:00:00.000Z"), ("three", "1h")]
            .map { #"{"content":"\#($0)","expires":"\#($1)"}"# + "\n" }
        let sent = try tandem("send", "--from", "a", "--to", party, "--json", input: lines.joined())
        XCTAssertEqual(sent.status, 0, sent.errors)
        XCTAssertTrue(sent.errors.contains("skipped: 1"), sent.errors)
        XCTAssertEqual(try contents(tandem("receive", "--to", party, "--json").output), ["one", "three"])
    }

    func testSendStopsAtTheFirstRejectionUnlessKeepGoingIsSet() throws {
        let lines = "{\"content\":\"one\"}\n{\"content\":null}\n{\"content\":\"three\"}\n"
        let stopped = try tandem("send", "--from", "a", "--to", party, "--json", input: lines)
        XCTAssertEqual(stopped.status, 1)
        XCTAssertTrue(stopped.errors.contains("line 2"), stopped.errors)
        XCTAssertEqual(try contents(stopped.output), ["one"])
        let went = try tandem("send", "--from", "a", "--to", party, "--json", "--keep-going", input: lines)
        XCTAssertEqual(went.status, 1)
        XCTAssertEqual(try contents(went.output), ["one", "three"])
    }

    func testReceiveAppliesAfterAndLimit() throws {
        let sent = try tandem("send", "--from", "a", "--to", party, input: "1\n2\n3\n4\n")
        let first = try XCTUnwrap(sent.output.split(separator: "\n").first)
        let received = try tandem("receive", "--to", party, "--after", String(first), "--limit", "2", "--json")
        XCTAssertEqual(try contents(received.output), ["2", "3"])
        let followed = try tandem("receive", "--to", party, "--follow", "--limit", "4", "--json")
        XCTAssertEqual(try contents(followed.output), ["1", "2", "3", "4"])
    }

    func testReceiveStartsAtTheNewestMessagesWithLastOrLatest() throws {
        _ = try tandem("send", "--from", "a", "--to", party, input: "1\n2\n3\n4\n")
        XCTAssertEqual(try contents(tandem("receive", "--to", party, "--last", "2", "--json").output), ["3", "4"])
        XCTAssertEqual(try contents(tandem("receive", "--to", party, "--last", "9", "--json").output).count, 4)
        let followed = try shell(
            """
            coproc FOLLOWER { exec "$TANDEM" receive --to "$PARTY" --last 1 --follow --json; }
            # The next message is sent once the follower has given the last one.
            read -r last <&"${FOLLOWER[0]}"; "$TANDEM" send --from a --to "$PARTY" next >/dev/null
            read -r next <&"${FOLLOWER[0]}"; kill "$FOLLOWER_PID"
            printf '%s\n' "$last" "$next"
            """
        )
        XCTAssertEqual(try contents(followed.output), ["4", "next"], followed.errors)
        let latest = try shell(
            """
            { "$TANDEM" receive --to "$PARTY" --after latest --follow --limit 1 --json >&3 & latest=$!
              # What was sent before the follower asked is not for it.
              while kill -0 $latest 2>/dev/null; do "$TANDEM" send --from a --to "$PARTY" new >/dev/null; done
            } 3>&1
            """
        )
        XCTAssertEqual(try contents(latest.output), ["new"], latest.errors)
    }

    func testStatusPrintsATableOrJSON() throws {
        let table = try tandem("status")
        XCTAssertEqual(table.status, 0, table.errors)
        XCTAssertTrue(table.output.hasPrefix("NODE  ROLE"), table.output)
        XCTAssertTrue(table.output.contains("primary"), table.output)
        let json = try tandem("status", "--json")
        let reports = try JSONSerialization.jsonObject(with: Data(json.output.utf8)) as? [[String: Any]]
        XCTAssertGreaterThanOrEqual(reports?.count ?? 0, nodes.count)
        XCTAssertTrue(reports?.allSatisfy { $0["status"] is [String: Any] } == true, json.output)
    }

    func testExitStatusReflectsTheKindOfFailure() throws {
        XCTAssertEqual(try tandem("send", "--from", "", "--to", party, "x").status, 1, "refused")
        XCTAssertEqual(try tandem("send", "--to", party, "x").status, 2, "wrong usage")
        XCTAssertEqual(try tandem("nonsense").status, 2, "wrong usage")
        let nobody = ["TANDEM_URL": "http://127.0.0.1:9"]
        XCTAssertEqual(
            try tandem("send", "--from", "a", "--to", party, "--timeout", "500ms", "x", environment: nobody).status,
            75
        )
        XCTAssertEqual(try tandem("status", environment: nobody).status, 75)
        XCTAssertEqual(try tandem("version").output, try tandem("--version").output.replacing(/^/, with: "tandem "))
    }

    func testStartupFailureReportsItsCause() throws {
        let directory = FileManager.default.temporaryDirectory.appendingPathComponent("tandem-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: directory) }
        let address = String(node.url.dropFirst("http://".count))
        let taken = try tandem("serve", "--listen", address, "--data", directory.path)
        XCTAssertEqual(taken.status, 1)
        XCTAssertTrue(taken.errors.contains("port") && taken.errors.contains("in use"), taken.errors)
        let open = try tandem("serve", "--listen", "0.0.0.0:9", "--data", directory.path)
        XCTAssertEqual(open.status, 2)
        XCTAssertTrue(open.errors.contains("--insecure"), open.errors)
        let file = try tandem("serve", "--listen", "127.0.0.1:9", "--data", "/dev/null/data")
        XCTAssertEqual(file.status, 1)
        XCTAssertTrue(file.errors.contains("/dev/null"), file.errors)
    }
}
