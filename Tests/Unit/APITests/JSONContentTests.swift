import APITestSupport
import HTTPTypes
import TandemBroker
import XCTest

@testable import TandemSharedAPI

/// JSON values as `content`, `attributes`, `group` and `priority`.
final class JSONContentTests: APITestCase {
    private func post(_ fields: String, _ headers: HTTPFields = [:]) async throws -> Reply {
        try await ask(.post, "/messages", Self.json + headers, #"{"sender":"a","recipient":"b",\#(fields)}"#)
    }

    func testJSONContentIsUnchangedExceptForWhiteSpace() async throws {
        for (value, stored) in [
            (
                #"{ "z": [1.10, 1E400, null],\#n "a": " \\\" \u00e9\\" }"#,
                #"{"z":[1.10,1E400,null],"a":" \\\" \u00e9\\"}"#
            ),
            ("12345678901234567890123", "12345678901234567890123"), ("false", "false"), ("[ ]", "[]"),
            (#""[1, 2]","contentType":"application/json""#, "[1,2]"),
        ] {
            let message = try await post(#""content":\#(value)"#).object()
            XCTAssertEqual(message["content"] as? String, stored)
            XCTAssertEqual(message["contentType"] as? String, "application/json")
            XCTAssertEqual(replica.read(\.messages.last?.content), stored)
        }
    }

    func testReadsEmbedJSONContentOnlyOnRequest() async throws {
        _ = try await post("\"content\":[\"\u{2028}\"]")
        for target in ["/messages", "/messages/1"] {
            let (plain, embedded) = (try await ask(.get, target), try await ask(.get, "\(target)?content=json"))
            XCTAssertTrue(plain.text.contains(#""content":"[\"\u2028\"]""#), plain.text)
            XCTAssertTrue(embedded.text.contains(#""content":["\u2028"]"#), embedded.text)
            try assertProblem(try await ask(.get, "\(target)?content=xml"), 400, "invalid-parameter")
        }
        let page = try await ask(.get, "/messages?content=json").object()
        XCTAssertEqual(page["next"] as? String, "/messages?after=1&content=json")
    }

    func testPlainMessageOmitsOptionalFields() async throws {
        let message = try await post(#""content":"{}","attributes":{},"deliver":null,"contentType":null"#).object()
        XCTAssertEqual(message.keys.sorted(), ["content", "hlc", "id", "recipient", "sender", "timestamp"])
        XCTAssertEqual(replica.read(\.proposals.last?.payloads.first?.count), 21)
    }

    func testAttributesComeFromTheBodyOrTheURL() async throws {
        _ = try await post(#""content":"c","attributes":{"z":"","é":"x=y"}"#)
        _ = try await ask(.post, "/messages?sender=a&recipient=b&attribute=z=&attribute=%C3%A9=x=y", [:], "c")
        XCTAssertEqual(replica.read(\.messages).map(\.attributes), Array(repeating: ["z": "", "é": "x=y"], count: 2))
    }

    func testGroupAndPriorityComeFromTheBodyTheURLOrAForm() async throws {
        let form: HTTPFields = [.contentType: "application/x-www-form-urlencoded"]
        let replies: [Reply] = [
            try await post(#""content":"c","group":"é","priority":0"#),
            try await ask(.post, "/messages?sender=a&recipient=b&group=%C3%A9&priority=0", [:], "c"),
            try await ask(.post, "/messages", form, "sender=a&recipient=b&content=c&group=%C3%A9&priority=0"),
            try await ask(.get, "/messages"),
        ]
        for reply in replies { XCTAssertTrue(reply.text.contains(#""group":"é","priority":0,"#), reply.text) }
        let unset: Reply = try await ask(.post, "/messages", form, "sender=a&recipient=b&content=c&group=&priority=")
        XCTAssertEqual(try unset.object().count, 6)
    }

    func testRetryWithDifferentTypeOrAttributesIsRejected() async throws {
        for (content, value, status) in [("1", "é", 201), ("1", "é", 201), ("\"1\"", "é", 422), ("1", "e\u{301}", 422)]
        {
            let reply = try await post(#""content":\#(content),"attributes":{"k":"\#(value)"}"#, [.idempotencyKey: "k"])
            XCTAssertEqual(reply.status, status, reply.text)
        }
    }

    func testInvalidFieldsAreRejected() async throws {
        let many = (0...32).map { "\"\($0)\":\"\"" }.joined(separator: ",")
        let deep = String(repeating: "[", count: 57) + String(repeating: "]", count: 57)
        for (fields, words) in [
            (deep, "56 levels"), (#""{","contentType":"application/json""#, "not valid JSON"),
            (#""\#(deep)","contentType":"application/json""#, "56 levels"),
            (#""\#(deep)]","contentType":"application/json""#, "not valid JSON"),
            (#""null","contentType":"application/json""#, "not null"),
            (#"[],"content":"é""#, "twice"), (#""é","content":{}"#, "twice"),
            (#"1,"contentType":"text/xml""#, "omit it"), (#"1,"attributes":[]"#, "must be an object"),
            (#"1,"attributes":{"a":1}"#, "use a string"), (#"1,"attributes":{"a":"","a":""}"#, "twice"),
            (#"1,"attributes":{"":""}"#, "is empty"), (#"1,"attributes":{\#(many)}"#, "more than 32"),
            (#"1,"attributes":{"a":"\#(String(repeating: "x", count: 8192))"}"#, "8192 bytes"),
            (#"1,"group":"""#, "group is empty"), (#"1,"group":7"#, "must be a string"),
            (#"1,"priority":10"#, "from 0"), (#"1,"priority":-1"#, "from 0"), (#"1,"priority":"high""#, "from 0"),
            (#"1,"deliver":"366d""#, "365d"), (#"1,"scheduled":1"#, "set by the server"),
        ] {
            let reply = try await post(#""content":\#(fields)"#)
            try assertProblem(reply, 422, "invalid-field", outcome: "not-accepted")
            XCTAssertTrue(reply.text.contains(words), reply.text)
        }
        let mixed = #"[\#(Self.draft),{"sender":"a","recipient":"b","content":"c","deliver":"1s"}]"#
        let reply = try await ask(.post, "/messages", Self.json, mixed)
        XCTAssertEqual(try reply.object()["position"] as? Int, 2)
        XCTAssertEqual(replica.read(\.proposals), [])
    }
}
