import APITestSupport
import HTTPTypes
import TandemHTTPServer
import TandemRaft
import XCTest

@testable import TandemSharedAPI

/// Each wrong request gets the right 4xx problem, and nothing is proposed.
class BadInputTests: APITestCase {
    private struct Row {
        var target: String
        var headers: HTTPFields
        var body: [UInt8]
        var status: Int
        var problem: String
        var field: String?
        var parameter: String?
        /// Text that `detail` must contain.
        var says: String

        init(
            _ body: String,
            _ status: Int,
            _ problem: String,
            target: String = "/messages",
            headers: HTTPFields = APITestCase.json,
            field: String? = nil,
            parameter: String? = nil,
            says: String
        ) {
            self.init(
                bytes: Array(body.utf8),
                status,
                problem,
                target: target,
                headers: headers,
                field: field,
                parameter: parameter,
                says: says
            )
        }

        init(
            bytes: [UInt8],
            _ status: Int,
            _ problem: String,
            target: String = "/messages",
            headers: HTTPFields = APITestCase.json,
            field: String? = nil,
            parameter: String? = nil,
            says: String
        ) {
            self.target = target
            self.headers = headers
            body = bytes
            self.status = status
            self.problem = problem
            self.field = field
            self.parameter = parameter
            self.says = says
        }
    }

    func testMalformedJSONReportsPositionAndCause() async throws {
        try await checkSends([
            Row("", 400, "empty-body", says: "sender"),
            Row("  \n ", 400, "malformed-json", says: "line 2, column 2: a value was expected"),
            Row("hello", 400, "malformed-json", says: "line 1, column 1: a value was expected"),
            Row(#"{"sender":"a""#, 400, "malformed-json", says: "column 14: ',' or '}' was expected"),
            Row("{\n  'sender': 1}", 400, "malformed-json", says: "line 2, column 3: a name in double quotes"),
            Row(#"{"sender":"a",}"#, 400, "malformed-json", says: "column 15: a name in double quotes"),
            Row(#"{"sender" "a"}"#, 400, "malformed-json", says: "column 11: ':' was expected"),
            Row(#"{"a":01}"#, 400, "malformed-json", says: "column 7: ',' or '}' was expected"),
            Row(#"{"a":1.}"#, 400, "malformed-json", says: "column 8: a digit was expected"),
            Row(#"{"a":tru}"#, 400, "malformed-json", says: "column 6: a value was expected"),
            Row(#"{"a":NaN}"#, 400, "malformed-json", says: "column 6: a value was expected"),
            Row(#"{"a":"\x"}"#, 400, "malformed-json", says: "column 7: invalid escape sequence"),
            Row(#"{"a":"\ud800"}"#, 400, "malformed-json", says: "column 7: half of a surrogate pair"),
            Row(#"{"a":"\udc00"}"#, 400, "malformed-json", says: "column 7: half of a surrogate pair"),
            Row(#"{"a":"\u12g4"}"#, 400, "malformed-json", says: "four hexadecimal digits"),
            Row("{\"a\":\"x\ny\"}", 400, "malformed-json", says: "a control character in a string must be escaped"),
            Row(#"{"a":"x"#, 400, "malformed-json", says: "column 6: unterminated string"),
            Row(Self.draft + " x", 400, "malformed-json", says: "the end of the text was expected"),
            Row(Self.draft + Self.draft, 400, "malformed-json", says: "the end of the text was expected"),
            Row(
                #"{"a":"# + String(repeating: "[", count: 100),
                400,
                "malformed-json",
                says: "nesting is limited to 64 levels"
            ),
            Row(bytes: Array(#"{"a":""#.utf8) + [0xFF, 0x22, 0x7D], 400, "malformed-json", says: "is not UTF-8"),
            // In Shift JIS the second byte of some letters is a backslash.
            Row(
                bytes: Array(#"{"a":""#.utf8) + [0x95, 0x5C, 0x95, 0x22, 0x7D],
                400,
                "malformed-json",
                says: "as UTF-8"
            ),
        ])
    }

    func testBodiesWithAByteOrderMarkOfUTF16OrUTF32AreRejectedAsNotUTF8() async throws {
        let ascii = Array(Self.draft.utf8)
        let little = ascii.flatMap { byte -> [UInt8] in [byte, 0] }
        let big = ascii.flatMap { byte -> [UInt8] in [0, byte] }
        let wide = ascii.flatMap { byte -> [UInt8] in [byte, 0, 0, 0] }
        let marked: [[UInt8]] = [[0xFF, 0xFE] + little, [0xFE, 0xFF] + big, [0xFF, 0xFE, 0, 0] + wide]
        let named = "/messages?sender=a&recipient=b"
        let lines: HTTPFields = [.contentType: "application/x-ndjson"]
        let form: HTTPFields = [.contentType: "application/x-www-form-urlencoded"]
        let advice = "Save it as UTF-8"
        for bytes in marked {
            try await checkSends([
                Row(bytes: bytes, 400, "malformed-json", says: advice),
                Row(bytes: bytes, 400, "malformed-json", headers: lines, says: advice),
                Row(bytes: bytes, 422, "invalid-body", target: named, says: advice),
                Row(bytes: bytes, 422, "invalid-body", target: named, headers: lines, says: advice),
            ])
        }
        let fields: [UInt8] = [0xFF, 0xFE] + "content=a".utf8.flatMap { byte -> [UInt8] in [byte, 0] }
        try await checkSends([
            Row(bytes: fields, 422, "invalid-body", headers: form, says: advice),
            Row(bytes: ascii + [0x0A] + marked[0], 400, "malformed-json", headers: lines, says: advice),
            Row(bytes: little, 400, "malformed-json", says: "column 2"),
        ])
    }

    func testShellMangledQuotesAreDiagnosed() async throws {
        let bodies = [
            "{sender:alice,recipient:bob,content:hello}", "'{sender:alice,recipient:bob,content:hello}'",
            #"'{"sender":"alice"}'"#, #" {\"sender\":\"alice\"}"#, "{ sender:alice,",
        ]
        var rows = bodies.map { body in
            let text = body.trimmingPrefix(" ")
            let start = text.count > 40 ? "\(text.prefix(40))…" : "\(text)"
            return Row(body, 400, "malformed-json", says: "begins with \(start): the shell has changed the quotes")
        }
        rows.append(Row("{“sender”:“alice”}", 400, "malformed-json", says: "a typographic quote"))
        rows.append(Row(#"{sender:"alice"}"#, 400, "malformed-json", says: "a name in double quotes was expected."))
        try await checkSends(rows)
    }

    func testByteOrderMarkIsAccepted() async throws {
        for (target, body, status) in [
            ("/messages", Self.draft, 201), ("/members", #"{"id":"a"}"#, 200), ("/leader", #"{"to":"b"}"#, 200),
            ("/promote", #"{"epoch":0}"#, 200),
        ] {
            let reply = try await ask(.post, target, Self.json, "\u{FEFF}" + body)
            XCTAssertEqual(reply.status, status, reply.text)
        }
    }

    func testJSONThatIsNotAMessageIsRejected() async throws {
        try await checkSends([
            Row("[]", 422, "invalid-body", says: "contains no messages"),
            Row("[\(Self.draft),7]", 422, "invalid-body", says: "Message 2: This is a number"),
            Row(
                "[\(Self.draft),{}]",
                422,
                "invalid-field",
                field: "sender",
                says: "Message 2: The field sender is missing"
            ),
            Row("\"hello\"", 422, "invalid-body", says: "a string"),
            Row("null", 422, "invalid-body", says: "null"),
            Row("17", 422, "invalid-body", says: "a number"),
            Row("{}", 422, "invalid-field", field: "sender", says: "missing"),
            Row(#"{"sender":"a","content":"c"}"#, 422, "invalid-field", field: "recipient", says: "missing"),
            Row(#"{"sender":"a","recipient":"b"}"#, 422, "invalid-field", field: "content", says: "missing"),
            Row(#"{"sender":1}"#, 422, "invalid-field", field: "sender", says: "a string, not a number"),
            Row(#"{"recipient":null}"#, 422, "invalid-field", field: "recipient", says: "a string, not null"),
            Row(#"{"sender":{"x":[1]}}"#, 422, "invalid-field", field: "sender", says: "a string, not an object"),
            Row(#"{"sender":[]}"#, 422, "invalid-field", field: "sender", says: "a string, not an array"),
            Row(#"{"sender":true}"#, 422, "invalid-field", field: "sender", says: "a string, not a boolean"),
            Row(#"{"id":7}"#, 422, "invalid-field", field: "id", says: "is set by the server"),
            Row(#"{"timestamp":"x"}"#, 422, "invalid-field", field: "timestamp", says: "is set by the server"),
            Row(#"{"hlc":"x"}"#, 422, "invalid-field", field: "hlc", says: "is set by the server"),
            Row(#"{"Sender":"a"}"#, 422, "invalid-field", field: "Sender", says: "is not a field of a message"),
            Row(#"{"sender":"a","sender":"b"}"#, 422, "invalid-field", field: "sender", says: "is given twice"),
            Row(
                Self.draft.replacing("}", with: #","x":1}"#),
                422,
                "invalid-field",
                field: "x",
                says: "sender, recipient"
            ),
            Row(Self.draft.replacing("alice", with: ""), 422, "invalid-field", field: "sender", says: "is empty"),
            Row(
                Self.draft.replacing("bob", with: #"b\u0007"#),
                422,
                "invalid-field",
                field: "recipient",
                says: "control"
            ),
            Row(
                Self.draft.replacing("bob", with: String(repeating: "ä", count: 129)),
                422,
                "invalid-field",
                field: "recipient",
                says: "258 bytes"
            ),
        ])
    }

    func testWriteWithInvalidHeadersIsRejected() async throws {
        let wrongTypes: [(HTTPFields, String)] = [
            ([.contentType: "text/html"], "text/html"),
            ([.contentType: "application/json; charset=latin1"], "latin1"), ([.contentType: "json"], "json"),
        ]
        let draft = Self.draft
        try await checkSends(
            wrongTypes.map { Row(draft, 415, "unsupported-media-type", headers: $0, says: $1) } + [
                Row(
                    draft,
                    400,
                    "invalid-key",
                    headers: Self.json + [.idempotencyKey: "ä"],
                    says: "Idempotency-Key"
                )
            ]
        )
    }

    func testUnsupportedEncodingReturns415WithAcceptEncoding() async throws {
        let reply = try await ask(.post, "/messages", Self.json + [.contentEncoding: "br"], Self.draft)
        try assertProblem(reply, 415, "unsupported-media-type", outcome: "not-accepted")
        XCTAssertEqual(reply.header("Accept-Encoding"), "gzip, identity")
        XCTAssertNil(reply.header("Accept"))
        let plain = try await ask(.post, "/messages", Self.json + [.contentEncoding: "identity"], Self.draft)
        XCTAssertEqual(plain.status, 201)
    }

    /// RFC 9110 §5.3: repeated header lines are equivalent to one comma-separated line.
    func testRepeatedHeaderLinesAreCombined() async throws {
        let lines = try await ask(.get, "/messages", [.accept: "*/*"] + [.accept: "application/json;q=0"])
        XCTAssertEqual(lines.header("Content-Type"), "application/x-ndjson")
        let minimal = try await send("", [.prefer: "respond-async"] + [.prefer: "return=minimal"])
        XCTAssertEqual(minimal.text, #"{"id":1}"#)
    }

    /// A shell ends an unquoted URL at the first `&`.
    func testURLWithOneNameAdvisesQuotes() async throws {
        for type in ["application/x-www-form-urlencoded", "application/json", "text/plain"] {
            let cut = try await ask(.post, "/messages?sender=a", [.contentType: type], "hi")
            XCTAssertEqual(cut.status, 422, cut.text)
            XCTAssertTrue(cut.text.contains("put quotes around the URL"), cut.text)
            XCTAssertTrue(cut.text.contains("?sender=alice&recipient=bob'"), cut.text)
            let nameless = try await ask(.post, "/messages?group=g", [.contentType: type], "hi")
            XCTAssertEqual(nameless.status, 422, nameless.text)
            XCTAssertFalse(nameless.text.contains("quotes"), nameless.text)
        }
    }

    func testSeveralRecipientsNeedABatch() async throws {
        let reply = try await ask(.post, "/messages", Self.json, #"{"sender":"a","recipient":["b","c"],"content":1}"#)
        try assertProblem(reply, 422, "invalid-field", outcome: "not-accepted")
        XCTAssertTrue(reply.text.contains("send a batch"), reply.text)
        XCTAssertFalse(reply.text.contains("whole body"), reply.text)
    }

    func testHalfOfACharacterIsDiagnosed() async throws {
        let cut = "cut inside a character"
        let half = Array("😀".utf8.prefix(2))
        let escaped = #"{"content":"\ud83d"}"#
        let form: HTTPFields = [.contentType: "application/x-www-form-urlencoded"]
        try await checkSends([
            Row(escaped, 400, "malformed-json", says: cut),
            Row(bytes: Array(#"{"content":""#.utf8) + half + [0x22, 0x7D], 400, "malformed-json", says: cut),
            Row(bytes: half, 422, "invalid-body", target: "/messages?sender=a&recipient=b", says: cut),
            Row("content=%F0%9F", 422, "invalid-body", headers: form, says: cut),
        ])
    }

    func testWriteWithInvalidParametersIsRejected() async throws {
        let rows: [(query: String, status: Int, problem: String, parameter: String, says: String)] = [
            ("copies=0", 400, "invalid-parameter", "copies", "from 1"),
            ("copies=two", 400, "invalid-parameter", "copies", "\"two\""),
            ("copies=-1", 400, "invalid-parameter", "copies", "\"-1\""),
            ("copies=", 400, "invalid-parameter", "copies", "\"\""),
            ("copies=1&copies=1", 400, "invalid-parameter", "copies", "2 times"),
            ("copies=9", 422, "too-many-copies", "copies", "2 voters"),
            ("copy=1", 400, "unknown-parameter", "copy", "accepts copies"),
            ("after=1", 400, "unknown-parameter", "after", "accepts copies"),
        ]
        try await checkSends(
            rows.map { row in
                Row(
                    Self.draft,
                    row.status,
                    row.problem,
                    target: "/messages?\(row.query)",
                    parameter: row.parameter,
                    says: row.says
                )
            }
        )
    }

    func testReadWithInvalidParametersIsRejected() async throws {
        let rows: [(target: String, problem: String, parameter: String, says: String)] = [
            ("/messages?limit=0", "invalid-parameter", "limit", "a number from 1 to 1000"),
            ("/messages?limit=1001", "invalid-parameter", "limit", "a number from 1 to 1000"),
            ("/messages?limit=ten", "invalid-parameter", "limit", "\"ten\""),
            ("/messages?after=-1", "invalid-parameter", "after", "\"-1\""),
            ("/messages?after=%2B1", "invalid-parameter", "after", "\"+1\""),
            ("/messages?after=18446744073709551616", "invalid-parameter", "after", "a number"),
            ("/messages?min_id=x", "invalid-parameter", "min_id", "a number"),
            ("/messages?consistency=strong", "invalid-parameter", "consistency", "linearizable, stale"),
            ("/messages?recipient=", "invalid-parameter", "recipient", "is empty"),
            ("/messages?sender=%07", "invalid-parameter", "sender", "control"),
            ("/messages?sender=a&sender=b", "invalid-parameter", "sender", "2 times"),
            ("/messages?to=bob", "unknown-parameter", "to", "recipient"),
            ("/messages?cursor=x", "unknown-parameter", "cursor", "after"),
            ("/messages?since=yesterday", "invalid-parameter", "since", "such as 10m"),
            ("/messages?wait=61s", "invalid-parameter", "wait", "at most 60s"),
            ("/messages?follow=yes", "invalid-parameter", "follow", "true, false"),
            ("/messages/abc", "invalid-parameter", "id", "\"abc\""),
            ("/messages/-1", "invalid-parameter", "id", "numeric"),
            ("/messages/1.5", "invalid-parameter", "id", "numeric"),
            ("/messages/18446744073709551616", "invalid-parameter", "id", "numeric"),
            ("/messages/1?limit=1", "unknown-parameter", "limit", "consistency"),
            ("/version?pretty", "unknown-parameter", "pretty", "accepts no parameters"),
            ("/readyz?exclude=luck", "invalid-parameter", "exclude", "caught-up"),
            ("/status?access_token=x", "unknown-parameter", "access_token", "accepts pretty"),
            ("/version?x=1", "unknown-parameter", "x", "accepts no parameters"),
        ]
        for row in rows {
            let reply = try await ask(.get, row.target)
            try assertProblem(reply, 400, row.problem)
            let body = try reply.object()
            XCTAssertEqual(body["parameter"] as? String, row.parameter, row.target)
            XCTAssertTrue(reply.text.contains(row.says.replacing("\"", with: "\\\"")), "\(row.target): \(reply.text)")
        }
    }

    func testAnAcceptThatMatchesNoFormatIsIgnored() async throws {
        replica.store("hello")
        for target in ["/messages", "/messages/1", "/status", "/version"] {
            for accept in ["application/problem+json", "application/json;q=0", "text/html, image/png", ""] {
                let reply = try await ask(.get, target, [.accept: accept])
                XCTAssertEqual(reply.status, 200, "\(target) for \(accept)")
                XCTAssertEqual(reply.header("Content-Type"), "application/json", "\(target) for \(accept)")
            }
        }
        let sent = try await ask(.post, "/messages", Self.json + [.accept: "text/html"], Self.draft)
        XCTAssertEqual(sent.status, 201)
    }

    private func checkSends(_ rows: [Row], file: StaticString = #filePath, line: UInt = #line) async throws {
        for row in rows {
            let reply = try await ask(.post, row.target, row.headers, bytes: row.body)
            try assertProblem(reply, row.status, row.problem, outcome: "not-accepted", file: file, line: line)
            let body = try reply.object()
            XCTAssertEqual(body["field"] as? String, row.field, reply.text, file: file, line: line)
            XCTAssertEqual(body["parameter"] as? String, row.parameter, reply.text, file: file, line: line)
            XCTAssertEqual(body["instance"] as? String, "/messages", file: file, line: line)
            let detail = try XCTUnwrap(body["detail"] as? String)
            XCTAssertTrue(detail.contains(row.says), "\(row.says) is not in: \(detail)", file: file, line: line)
        }
        XCTAssertEqual(replica.read(\.proposals), [], file: file, line: line)
    }
}

/// Runs the same tests over a socket.
final class LiveBadInputTests: BadInputTests {
    override class var isLive: Bool { true }

    // SwiftPM finds a subclass only if it declares a test.
    override func testMalformedJSONReportsPositionAndCause() async throws {
        try await super.testMalformedJSONReportsPositionAndCause()
    }
}
