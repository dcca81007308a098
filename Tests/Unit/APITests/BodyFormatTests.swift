import APITestSupport
import Foundation
import HTTPTypes
import TandemBroker
import TandemHTTPTransport
import TandemReplica
import XCTest

@testable import TandemSharedAPI

private let named = "/messages?sender=a&recipient=b"

enum Gzip {
    /// `{"sender":"a","recipient":"b","content":"c"}`
    static let message = bytes("H4sIAAAAAAACA6tWKk7NS0ktUrJSSlTSUSpKTc4syEzNKwHyk4D85Py8EggvWakWADyim1ssAAAA")
    /// 20,000 times "x".
    static let filler = bytes("H4sIAAAAAAACA+3BMQEAAADCoNqLbw0PoAAAAAAAAAAAAAAAAAAAAAAAAAB4MANHZUEgTgAA")

    private static func bytes(_ base64: String) -> [UInt8] { Array(Data(base64Encoded: base64) ?? Data()) }
}

/// Raw content, forms and compressed bodies, over a socket.
final class BodyFormatTests: APITestCase {
    override class var isLive: Bool { true }

    private var contents: [String] { replica.read(\.messages).map(\.content) }

    private func post(
        _ target: String,
        _ type: String?,
        _ body: some Sequence<UInt8>,
        _ headers: HTTPFields = [:],
        expecting status: Int = 201,
        saying words: String? = nil,
        line: UInt = #line
    ) async throws {
        var headers = headers
        headers[.contentType] = type
        let reply = try await ask(.post, target, headers, bytes: Array(body))
        XCTAssertEqual(reply.status, status, reply.text, line: line)
        if let words { XCTAssertTrue(reply.text.contains(words), reply.text, line: line) }
        if status >= 400 { XCTAssertLessThan(reply.body.count, 2000, line: line) }
    }

    func testRawBodyIsTheContentIfTheURLHasSenderAndRecipient() async throws {
        let types = [nil, MediaType.json, MediaType.form, "text/csv", "text/plain; charset=ISO-8859-1", "nonsense"]
        let bodies = [Self.draft, #"[{"sender":{}}]"#, "content=50%+x&y", " é\r\n\n", "a\0bc"]
        for type in types {
            for body in bodies { try await post(named, type, body.utf8) }
        }
        try await post(named, "text/csv", "\u{FEFF}a,b".utf8)
        XCTAssertEqual(contents, types.flatMap { _ in bodies } + ["\u{FEFF}a,b"])
        XCTAssertEqual(Set(replica.read(\.messages).map(\.sender)), ["a"])
    }

    func testStoredAttributeNameMayHaveMoreMarksThanANewOne() {
        var draft = Draft(sender: "a", recipient: "b", content: "c")
        draft.attributes = ["e" + String(repeating: "\u{301}", count: 126): "x"]
        XCTAssertEqual(MessageLimits(batchMax: 1, contentBytesMax: 1).violation(of: draft)?.field, "attributes")
        XCTAssertNil(draft.violation(contentBytesMax: 1), "a gateway checks stored messages")
        XCTAssertEqual(Command.draft(ofOwn: Command.unstampedPayload(of: draft)), draft)
    }

    func testJSONMayHaveTheDefaultTypeOfAClient() async throws {
        let message = #"{"sender":"a","recipient":"b","content":"1+1=2&50%"}"#
        let foreignPage: HTTPFields = [.origin: "http://other.test"]
        for type in [nil, MediaType.form, "text/plain;charset=UTF-8"] {
            try await post("/messages", type, message.utf8)
            try await post("/messages", type, "\u{FEFF}\n [\(message)]".utf8)
            try await post("/messages", type, message.utf8, foreignPage, expecting: 403, saying: "foreign-page")
            try await post("/messages", type, "'\(message)'".utf8, expecting: 400, saying: "changed the quotes")
            try await post("/messages?group=g", type, message.utf8, expecting: 422, saying: "Move group")
        }
        try await post("/messages?sender=a", nil, message.utf8, expecting: 422, saying: "recipient is missing")
        try await post("/messages", MediaType.text, "[INFO] done".utf8, expecting: 422, saying: "sender is missing")
        try await post("/messages", nil, "hello".utf8, expecting: 415, saying: "no Content-Type")
        XCTAssertEqual(contents, Array(repeating: "1+1=2&50%", count: 6))
    }

    func testErrorForFromAndToNamesOnlyTheRightFields() async throws {
        for (type, body) in [(MediaType.json, #"{"from":"a","to":"b"}"#), (MediaType.form, "sender=a&to=b")] {
            let ending = "use sender and recipient instead of from and to.\""
            try await post("/messages", type, body.utf8, expecting: 422, saying: ending)
        }
    }

    func testEachLineBecomesOneMessage() async throws {
        configuration.batchMax = 2
        try await post(named + "&expires=1h", MediaType.lines, "{\"log\": 1}\r\n\n plain".utf8)
        try await post(named, "application/jsonl", "1\n2\n3".utf8, expecting: 413, saying: "--max-batch")
        try await post(named, MediaType.lines, [0x61, 0x0A, 0xE9], expecting: 422, saying: "Message 2")
        try await post(named, MediaType.lines, "\n\n".utf8, expecting: 422, saying: "no message")
        XCTAssertEqual(contents, ["{\"log\": 1}", " plain"])
        XCTAssertEqual(replica.read(\.messages).compactMap(\.expires).count, 2)
    }

    func testFormFieldsAreParsedAsAMessage() async throws {
        let form = "sender=a&recipient=b&content=1+%2B+%C3%A9=&expires="
        try await post("/messages", MediaType.form, form.utf8)
        for (extra, words) in [("&sender=c", "given twice"), ("&to=c", "not a field"), ("%E9", "UTF-8")] {
            try await post("/messages", MediaType.form, (form + extra).utf8, expecting: 422, saying: words)
        }
        let parts = [("sender", "a"), ("recipient", "b"), ("content", "x\r\n\r\n--y\n")].map { name, value in
            "--Ab\r\nContent-Disposition: form-data; name=\"\(name)\"; filename=\"f\"\r\n\r\n\(value)\r\n"
        }.joined()
        let type = "multipart/form-data; boundary=Ab"
        try await post("/messages", type, (parts + "--Ab--\r\n").utf8)
        try await post("/messages", type, parts.utf8, expecting: 422, saying: "closing boundary")
        XCTAssertEqual(contents, ["1 + é=", "x\r\n\r\n--y\n"])
    }

    func testGzipIsInflatedUpToTheLimit() async throws {
        configuration.contentBytesMax = 40_000
        let gzip: HTTPFields = [.contentEncoding: "GZIP"]
        try await post("/messages", MediaType.json, Gzip.message, gzip)
        try await post(named, nil, Gzip.filler + Gzip.filler, gzip)
        // The corrupt end is never reached.
        let large = Array(repeatElement(Gzip.filler, count: 20).joined()) + [1, 2, 3]
        try await post(named, nil, large, gzip, expecting: 413, saying: "body-too-large")
        for corrupt in [Array(Gzip.message.dropLast()), Gzip.message + [1, 2], Array("plain".utf8), []] {
            try await post(named, nil, corrupt, gzip, expecting: 400, saying: "not valid gzip")
        }
        try await post(named, nil, Gzip.message, expecting: 422, saying: "add Content-Encoding")
        XCTAssertEqual(contents, ["c", String(repeating: "x", count: 40_000)])
    }

    func testNDJSONAcceptsTheSameFilesAsTheCLI() async throws {
        for text in ["\(Self.draft)\r\(Self.draft)\r", "[\n  \(Self.draft),\n  \(Self.draft)\n]\n"] {
            try await post("/messages", MediaType.lines, text.utf8)
        }
        XCTAssertEqual(contents.count, 4)
    }

    func testErrorsNameTheCauseAndTheRemedy() async throws {
        try await post(named, "image/png", [0x89, 0x50, 0x4E, 0x47], expecting: 422, saying: "base64")
        try await post(named, nil, [0xFF, 0xFE, 0x68, 0], expecting: 422, saying: "as UTF-8")
        try await post("/messages", MediaType.form, "backup done".utf8, expecting: 415, saying: "?sender=")
        for (body, status, words) in [
            (#"{"content":null}"#, 422, "another JSON value"), (#"{"status":"firing"}"#, 422, "?sender="),
            ("// note\n{}", 400, "a comment"), ("```json\n{}", 400, "code fence"), ("[{},\n]", 400, "trailing comma"),
            ("{\"e\(String(repeating: "\u{301}", count: 10_000))\":1}", 400, "combining marks in a row"),
        ] {
            try await post("/messages", MediaType.json, body.utf8, expecting: status, saying: words)
        }
    }

    func testReusedKeyErrorNamesTheDifferingField() async throws {
        let key: HTTPFields = [.idempotencyKey: "1"]
        try await post(named, nil, "x".utf8, key)
        let words = "message 1, which has another sender. All senders share"
        try await post("/messages?sender=z&recipient=b", nil, "x".utf8, key, expecting: 422, saying: words)
    }
}

/// A backup forwards every format as JSON, which a primary of an earlier release understands.
final class BodyForwardingTests: APITestCase {
    override class var passesOn: Bool { true }

    private func forwarded(_ target: String, _ headers: HTTPFields, _ body: [UInt8]) async throws -> HTTPClientRequest {
        replica.follow(.b)
        replica.update { $0.writeOutcomes = [.notAccepted(.notPrimary(.b))] }
        sender.answer(.success(HTTPClientResponse(status: .created, headers: [:], body: [])))
        let reply = try await ask(.post, target, headers, bytes: body)
        XCTAssertEqual(reply.status, 201, reply.text)
        return try XCTUnwrap(sender.sent.last)
    }

    func testForwardedTextAndGzipBodiesAreConvertedToPlainJSON() async throws {
        let headers: HTTPFields = [.contentType: MediaType.lines, .idempotencyKey: "k"]
        let lines = try await forwarded(named + "&expires=1h&copies=2", headers, Array("c\n".utf8))
        XCTAssertEqual(lines.url, "http://127.0.0.1:12346/messages?copies=2")
        XCTAssertEqual(lines.body, Array(#"[{"sender":"a","recipient":"b","content":"c","expires":"1h"}]"#.utf8))
        XCTAssertEqual(lines.headers[.contentType], MediaType.json)
        XCTAssertEqual(lines.headers[.idempotencyKey], "k")
        let inflated = try await forwarded("/messages", Self.json + [.contentEncoding: "gzip"], Gzip.message)
        XCTAssertEqual(inflated.body, Array(#"{"sender":"a","recipient":"b","content":"c"}"#.utf8))
        XCTAssertNil(inflated.headers[.contentEncoding])
    }

    func testUndeclaredJSONIsForwardedWithItsType() async throws {
        let sent = try await forwarded("/messages", [.contentType: MediaType.form], Array(Self.draft.utf8))
        XCTAssertEqual(sent.headers[.contentType], MediaType.json)
    }

    func testBatchIsForwardedUnchangedIfItsJSONFormWouldBeTooLarge() async throws {
        configuration.contentBytesMax = 10
        let body = Array(String(repeating: "x\n", count: 1000).utf8)
        let sent = try await forwarded(named, [.contentType: MediaType.lines, .contentEncoding: "identity"], body)
        XCTAssertEqual(sent.url, "http://127.0.0.1:12346" + named)
        XCTAssertEqual(sent.body, body)
        XCTAssertEqual(sent.headers[.contentEncoding], "identity")
    }
}
