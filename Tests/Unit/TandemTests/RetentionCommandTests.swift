import ArgumentParser
import TandemAPI
import TandemBroker
import XCTest

@testable import TandemClientCommands
@testable import tandem

/// The arguments and the output of `tandem retention`.
final class RetentionCommandTests: XCTestCase {
    func testLimitsArePrintedAsOneSentence() {
        for (retention, text) in [
            (MessageRetention(), "messages are retained indefinitely"),
            (MessageRetention(maxMessages: 1000), "messages are retained, up to 1000"),
            (
                MessageRetention(maxAge: .seconds(7 * 86_400), maxBytes: 20 << 30),
                "messages are retained for 7d, up to 20GiB"
            ),
        ] {
            XCTAssertEqual(Retention.text(of: retention), text)
        }
    }

    func testRulesArePrintedAsATable() {
        let rules: [MessageRetention.Rule] = [
            .init(name: "all", scope: .prefix(""), maxAge: .seconds(3600), paused: true),
            .init(name: "jobs", scope: .recipient("jobs"), untilHandled: true, maxBytes: 2048, whenFull: .refuse),
        ]
        XCTAssertEqual(
            Retention.Rule.table(of: rules),
            """
            RULE  MATCH   RECIPIENT  UNTIL-HANDLED  MAX-AGE  MAX-MESSAGES  MAX-BYTES  WHEN-FULL  STATE
            all   prefix  (any)      no             1h       -             -          -          paused
            jobs  exact   jobs       yes            -        -             2KiB       refuse     active
            """
        )
    }

    func testUsageNamesTheConsumersThatHoldMessages() {
        var recipient = RetentionUsage.Recipient(recipient: "jobs")
        recipient.heldMessages = 3
        recipient.heldBy = ["audit", "jobs"]
        var usage = RetentionUsage(measuredAt: .init(millisecondsSinceEpoch: 0))
        usage.heldMessages = 4
        usage.recipients = [recipient]
        let ends = Retention.Usage.text(of: usage).split(separator: "\n").prefix(3).map { line in
            line.split(separator: " ").suffix(2).joined(separator: " ")
        }
        XCTAssertEqual(ends, ["HELD HELD-BY", "3 audit,jobs", "4 -"])
    }

    func testUsageShowsScheduledMessagesWithTheRemedy() {
        var recipient = RetentionUsage.Recipient(recipient: "reminders")
        (recipient.scheduledMessages, recipient.scheduledBytes) = (3, 300)
        var usage = RetentionUsage(measuredAt: .init(millisecondsSinceEpoch: 0))
        (usage.scheduledMessages, usage.scheduledBytes) = (4, 400)
        usage.recipients = [recipient]
        let lines = Retention.Usage.text(of: usage).split(separator: "\n")
        let ends = lines.map { $0.split(separator: " ").suffix(3).joined(separator: " ") }
        XCTAssertEqual(ends.prefix(3), ["HELD-BY SCHEDULED SCHEDULED-SIZE", "- 3 300B", "- 4 400B"])
        XCTAssertEqual(ends.last, "cancel --to RECIPIENT")
    }

    func testInvalidArgumentsAreRejectedWithARemedy() {
        let cases: KeyValuePairs<String, String> = [
            "set": "--erase-within", "set --unlimited --max-age 1d": "either", "set --erase-within 59s": "at least 1m",
            "set --when-full wait": "refuse or drop", "set --keep all": "messages or log",
            "set --max-bytes 1KiB": "at least 1MiB", "set --max-messages none": "use off",
            "rule set a --recipient a --prefix a": "--recipient or --prefix",
            "rule set a --to a --recipient b": "--recipient or --prefix",
            "rule set a --prefix a --max-bytes 1023": "at least 1KiB",
            "rule remove a\tb": "control character", "rule resume": "--all", "rule resume a --all": "--all",
            "usage --limit 0": "from 1 to 1000",
        ]
        for (line, remedy) in cases {
            let arguments: [String] = ["retention"] + line.split(separator: " ").map(String.init)
            XCTAssertThrowsError(try Tandem.parseAsRoot(arguments), line) { error in
                XCTAssertTrue(Tandem.message(for: error).contains(remedy), "\(line): \(Tandem.message(for: error))")
            }
        }
    }

    func testRuleNeedsAScopeAndForWhenFullASizeLimit() throws {
        for (arguments, remedy) in [
            (["a"], "--recipient or --prefix"),
            (["a", "--to=a", "--when-full=drop"], "requires --max-messages or --max-bytes"),
        ] {
            XCTAssertThrowsError(try Retention.Rule.Set.parse(arguments).applied(to: nil)) { error in
                XCTAssertTrue(Tandem.message(for: error).contains(remedy), "\(error)")
            }
        }
    }

    func testRuleForAPatternOrAListGetsAWarning() throws {
        let advice: KeyValuePairs<String, String?> = [
            "--to=orders.*": "use --prefix", "--recipient=orders.>": "use --prefix", "--to-prefix=a*": "no wildcard",
            "--prefix=a,b": "one rule for each", "--to=orders": nil, "--to-prefix=orders.": nil,
        ]
        for (option, expected) in advice {
            let warning = try Retention.Rule.Set.parse(["a", option]).warning
            XCTAssertEqual(warning?.contains(expected ?? ""), expected.map { _ in true }, option)
        }
    }

    func testEnvironmentVariablesOfSubcommandsAreRecognized() {
        XCTAssertTrue(Tandem.options.isSuperset(of: ["erase-within", "until-handled"]))
    }
}
