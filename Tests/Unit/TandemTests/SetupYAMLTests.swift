import XCTest

@testable import tandem

/// The YAML of set-up files, which must keep the meaning that it had in version 0.4.0.
final class SetupYAMLTests: XCTestCase {
    func testScalarsAnchorsAndMergesKeepTheirMeaning() throws {
        let cases: KeyValuePairs<String, String> = [
            "": "null",
            "%YAML 1.1\n---\na:\n...\n": #"{"a":null}"#,
            "[!!str 1, '2', \"true\", TRUE, Null, 1.50, 0x1F]": #"["1","2","true",true,null,1.50,"0x1F"]"#,
            "- |\n  1\n- >-\n  2": #"["1\n","2"]"#,
            "[&a 1, *a, &a 2, *a]": "[1,1,2,2]",
            "{<<: [{a: 1, b: 1}, {b: 2, c: 2}], a: 3}": #"{"b":1,"c":2,"a":3}"#,
            "{'<<': {a: 1}, 2: !!seq []}": #"{"<<":{"a":1},"2":[]}"#,
        ]
        for (yaml, json) in cases {
            XCTAssertEqual(String(decoding: try SetupValue(yaml: yaml).json, as: UTF8.self), json, yaml)
        }
    }

    func testInvalidDocumentsAreReportedWithTheirLine() {
        let chain = (1...300).map { "&a\($0) [*a\($0 - 1)]" }.joined(separator: ", ")
        let cases: [(String, Int, String)] = [
            ("a: 1\nb: &b [*b]", 2, "undefined alias"),
            ("é: 1\r\nb: \u{1}", 2, "control characters"),
            ("a: 'open\n\n", 3, "that starts in line 1"),
            ("? [a]\n: b", 1, "A name must be text"),
            (String(repeating: "[", count: 100_000), 1, "nested more than"),
            ("[&a0 x, \(chain)]", 1, "nested more than"),
        ]
        for (yaml, line, words) in cases {
            XCTAssertThrowsError(try SetupValue(yaml: yaml), words) { error in
                XCTAssertEqual((error as? SetupError)?.line, line, words)
                XCTAssertEqual((error as? SetupError)?.message.contains(words), true, "\(error)")
            }
        }
    }

    /// Each text ends in a syntax error, which a reader that counts afterwards would report instead.
    func testValuesAreCountedWhileTheyAreRead() {
        for yaml in ["[1, 2, 3, 4,\n5, 6,\n'", "- [1, 2]\n- [3, 4]\n- '", "a: 1\nb: 2\nc: 3\nd: 4\ne: '"] {
            XCTAssertThrowsError(try SetupValue(yaml: yaml, valuesMax: 3), yaml) { error in
                XCTAssertEqual((error as? SetupError)?.message, SetupValue.tooManyValues)
            }
        }
        XCTAssertThrowsError(try SetupValue(json: Array("[1, 2, 3, '".utf8), valuesMax: 3)) { error in
            XCTAssertTrue("\(error)".hasSuffix(SetupValue.tooManyValues), "\(error)")
        }
        XCTAssertNoThrow(try SetupValue(yaml: "{a: 1, b: 2}", valuesMax: 3))
        XCTAssertNoThrow(try SetupValue(json: Array("[1, 2]".utf8), valuesMax: 3))
    }

    func testNoBreakSpaceInPlaceOfASpaceIsNamedWithItsLine() {
        let cases: KeyValuePairs<String, Int> = [
            "queues:\n ~mail: {}": 2, "queues:\n~~mail:\n~~~~keep: true\n~~sms:\n~~~~keep: true": 3,
            "a: 1\nrecipient: ~mail": 2, "recipient: mail~\r\n": 1, "recipient: mail~# comment": 1,
            "a: {b: 1,~c: 2}": 1, "a:\n  recipient:~mail": 2, "a:\n  -~mail": 2, "{\n~~\"queues\": {}}": 2,
        ]
        for (yaml, line) in cases {
            XCTAssertThrowsError(try SetupValue(yaml: yaml.replacing("~", with: "\u{A0}")), yaml) { error in
                XCTAssertEqual((error as? SetupError)?.line, line, yaml)
                XCTAssertEqual((error as? SetupError)?.message.contains("U+00A0 (no-break space)"), true, "\(error)")
            }
        }
        XCTAssertThrowsError(try SetupValue(yaml: "a: 1\nb:\u{202F}2\nc: 3\n")) { error in
            XCTAssertEqual(
                (error as? SetupError)?.message.contains("Line 2 has the character U+202F"),
                true,
                "\(error)"
            )
        }
    }

    func testNoBreakSpaceStaysValidInText() throws {
        let yaml = "- 17~€\n- Attention~!\n- '~a'\n- |-\n  ~b # c~\n#~comment".replacing("~", with: "\u{A0}")
        let value = try SetupValue(yaml: yaml)
        XCTAssertEqual(
            value.items?.compactMap { $0.text?.replacing("\u{A0}", with: "~") },
            ["17~€", "Attention~!", "~a", "~b # c~"]
        )
        XCTAssertEqual(try SetupValue(yaml: value.yaml()), value)
    }

    func testExportQuotesWhatOtherToolsWouldMisread() throws {
        func exported(_ text: String) throws -> String { try SetupValue(.list([SetupValue(.text(text))])).yaml() }
        for text in ["No", "off", "0x1F", "1_000", "-.5", "2026-12-28", "2026-12-28T10:00:00Z", "=", ".inf"] {
            XCTAssertEqual(try exported(text), "[\"\(text)\"]\n")
        }
        for text in ["1d", "30s", "20GiB", "10/s", "30 2 * * *", "Zoë"] {
            XCTAssertEqual(try exported(text), "[\(text)]\n")
        }
    }
}
