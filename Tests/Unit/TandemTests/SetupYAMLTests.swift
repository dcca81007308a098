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
