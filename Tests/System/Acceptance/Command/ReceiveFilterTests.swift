import TandemTesting
import XCTest

/// `tandem receive` with several recipients, a prefix or attributes.
final class ReceiveFilterTests: CommandTestCase {
    func testFiltersApplyToPagesAndStreams() throws {
        for (number, kind) in [(1, "paid"), (2, "lost"), (3, "new")] {
            let options: String = "--to \"$PARTY.\(number)\" --attribute kind=\(kind) --group g --priority 9"
            XCTAssertEqual(try shell(#""$TANDEM" send --from a \#(options) \#(number)"#).status, 0)
        }
        let cases: [String: [String]] = [
            #"$(seq -f '--to %058g' 99) --to "$PARTY.2" --after 1"#: ["2"],
            #"--to "$PARTY.1" --to "$PARTY.3""#: ["1", "3"], #"--to-prefix "$PARTY." --last 2"#: ["2", "3"],
            #"--to-prefix "$PARTY." --match kind=new --match kind=lost --since 1h --follow --limit 2"#: ["2", "3"],
        ]
        for (options, expected) in cases {
            let result = try shell(#""$TANDEM" receive --json \#(options)"#)
            XCTAssertEqual(result.errors, "")
            XCTAssertEqual(try contents(result.output), expected, options)
            XCTAssertTrue(result.output.contains(#""group":"g""#), result.output)
        }
    }

    func testNameThatLooksLikeAPatternOrAListGetsAWarning() throws {
        XCTAssertTrue(try tandem("receive", "--to", "orders.*").errors.contains("use --to-prefix"))
        let list = try shell(
            #"export TANDEM_TO="$PARTY,b"; "$TANDEM" send --from a x >/dev/null; "$TANDEM" receive --json"#
        )
        XCTAssertTrue(list.errors.contains("repeat --to"), list.errors)
        XCTAssertEqual(try contents(list.output), ["x"])
        XCTAssertEqual(try tandem("receive", "--match", "kind").status, 2)
    }
}
