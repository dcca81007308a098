import Foundation
import Messaging
import TandemBroker
import TandemCoding
import XCTest

/// Finds the places that lack a message field. The fields are the stored properties of `Draft` and of its extras, so a
/// new property fails these tests until every place has it.
final class MessageFieldTests: XCTestCase {
    private typealias Sample = (inout Draft, _ text: String) -> Void

    /// Sets each field. A field whose text comes from the sender must use the given text.
    private let samples: [String: Sample] = [
        "sender": { $0.sender = $1 },
        "recipient": { $0.recipient = $1 },
        "content": { $0.content = $1 },
        "contentType": { draft, _ in draft.isJSON = true },
        "attributes": { $0.attributes = [$1: $1] },
        "expires": { draft, _ in draft.expires = .after(.seconds(60)) },
        "deliver": { draft, _ in draft.deliver = .after(.seconds(60)) },
        "group": { $0.group = $1 },
        "priority": { draft, _ in draft.priority = 7 },
        "scheduled": { draft, _ in draft.scheduled = 5 },
        "recurring": { draft, _ in draft.recurring = Occurrence(name: "r", due: Timestamp(millisecondsSinceEpoch: 9)) },
        "dead": { draft, _ in draft.dead = DeadLetter(consumer: "c", id: 1, recipient: "r", attempts: 2, reason: nil) },
    ]

    private let plain = Draft(sender: "a", recipient: "b", content: "1")
    private let hlc = HybridTimestamp(millisecondsSinceEpoch: 1000)

    private var all: Set<String> {
        let properties = Array(Mirror(reflecting: plain).children) + Mirror(reflecting: plain.extras.fields).children
        // Only deletions use `earlierOrigins`, so no JSON, library or schema has it.
        return Set(properties.compactMap(\.label).map(Self.fieldName)).subtracting(["extras", "earlierOrigins"])
    }

    /// The fields that a sender can set.
    private var sent: Set<String> { all.subtracting(MessageFields.serverNames) }
    /// The fields of a stored message. A schedule keeps the time of delivery outside of its message.
    private var stored: Set<String> { all.subtracting(["deliver"]) }
    /// The fields that libraries and commands take as options.
    private var options: Set<String> { sent.subtracting(["sender", "recipient", "content", "contentType"]) }

    func testTheListsHaveEveryField() {
        assertHas(all, Set(samples.keys), "this test's `samples`")
        assertHas(sent, Set(MessageFields.names), "MessageField")
        // The key identifies a write, and is no part of the message.
        XCTAssertEqual(Set(MessageFields.names).subtracting(sent), ["key"], "fields that a draft can't hold")
        assertHas(options, Set(Draft.Parameter.allCases.map { Self.fieldName($0.rawValue) }), "Draft.Parameter")
    }

    func testTheStoredFormKeepsEveryField() throws {
        for (name, draft) in drafts(with: stored) {
            let command = Command.message(draft, hlc: hlc)
            XCTAssertEqual(try Command(payload: command.payload), command, "the stored form lacks \(name)")
        }
    }

    func testBothJSONWritersKeepEveryField() throws {
        for (name, draft) in drafts(with: stored) {
            let message = Message(draft, id: 1, hlc: hlc)
            var json: [UInt8] = []
            json.append(json: message)
            for (writer, data) in ["the server's JSON": Data(json), "Codable": try JSONEncoder().encode(message)] {
                let object = try XCTUnwrap(JSONSerialization.jsonObject(with: data) as? [String: Any])
                XCTAssertNotNil(object[name], "\(writer) lacks \(name)")
                XCTAssertEqual(try JSONDecoder().decode(Message.self, from: data), message, "\(name) in \(writer)")
            }
        }
    }

    func testTheParserReadsEveryField() throws {
        for (name, draft) in drafts(with: sent) {
            var json: [UInt8] = []
            json.append(json: draft)
            let fields = try MessageFields(JSONScanner.document(json, membersMax: all.count))
            XCTAssertEqual(try fields.draft(), draft, "the parser or the JSON of a draft lacks \(name)")
        }
    }

    /// Swift's strings consider the two spellings equal.
    func testEqualityComparesEveryFieldByteForByte() {
        let composed = drafts(with: all, text: "Zo\u{EB}")
        let decomposed = drafts(with: all, text: "Zoe\u{308}")
        for ((name, one), (_, other)) in zip(composed, decomposed) {
            XCTAssertNotEqual(one, plain, "== ignores \(name)")
            let hasText = !String(reflecting: (one.sender, one.recipient, one.content, one.extras.fields))
                .allSatisfy(\.isASCII)
            guard hasText else { continue }
            XCTAssertFalse(one == other, "Draft's == does not compare the bytes of \(name)")
            let areMessagesEqual = Message(one, id: 1, hlc: hlc) == Message(other, id: 1, hlc: hlc)
            XCTAssertFalse(areMessagesEqual, "Message's == does not compare the bytes of \(name)")
        }
    }

    func testAReusedKeyNamesTheFieldThatDiffers() {
        let message = Message(plain, id: 1, hlc: hlc)
        var fieldsByDifference: [String?: [String]] = [:]
        for (name, draft) in drafts(with: sent.intersection(stored)) {
            fieldsByDifference[message.difference(from: draft), default: []].append(name)
        }
        XCTAssertNil(fieldsByDifference[nil], "Message.difference ignores these fields")
        XCTAssertEqual(fieldsByDifference.values.filter { $0.count > 1 }, [], "Message.difference confuses these")
    }

    func testTheSwiftLibraryHasEveryField() throws {
        let message = try Source("Sources/Core/Messaging/Message.swift")
        try check(stored, #/public (?:let|var) (\w+):/#, in: message.part("public struct Message"))
        let outgoing = try Source("Sources/Client/TandemClient/TandemClient+Messages.swift")
        try check(sent, #/var (\w+):/#, in: outgoing.part("public struct OutgoingMessage"))
        try check(sent, #/draft\.(\w+)/#, in: outgoing.part("init(_ draft: Draft)"))
        let job = try Source("Sources/Client/TandemClient/Jobs/TandemJob.swift")
        try check(options, #/message\.(\w+) = /#, in: job.part("func enqueue<Kind: TandemJob>", to: #"\n    \}"#))
    }

    func testThePythonPackageHasEveryField() throws {
        let values = try Source("Sources/Client/Python/tandem_client/_values.py")
        try check(options, #/\n    (\w+):/#, in: values.part("class SendOptions", to: "\n\n\n"))
        try check(options, #/"(\w+)":/#, in: values.part("def message(", to: "\n\n\n"))
    }

    func testTheJavaScriptPackageHasEveryField() throws {
        let messages = try Source("Sources/Client/JavaScript/src/messages.js")
        try check(options, #/"(\w+)"/#, in: messages.part("const messageOptions", to: ";"))
        let types = try Source("Sources/Client/JavaScript/tandem-client.d.ts")
        try check(options, #/\n  (\w+)\?:/#, in: types.part("interface MessageOptions"))
        try check(stored, #/\n  (\w+)\??:/#, in: types.part("interface Message<"))
    }

    func testTheCommandHasEveryField() throws {
        let send = try Source("Sources/Command/ClientCommands/Commands/Send.swift")
        try check(options, #/\n    var (\w+):/#, in: send.part("struct Send"))
        let recurring = try Source("Sources/Command/ClientCommands/Commands/RecurringCommand+Set.swift")
        try check(options.intersection(stored), #/\n        var (\w+):/#, in: recurring.part("struct Set"))
    }

    func testOpenAPIHasEveryField() throws {
        let document = try Source("openapi.yaml")
        // A receipt describes a message that a client has just sent.
        let schemas = [
            "Draft": sent, "Message": stored, "EmbeddedMessage": stored, "Receipt": sent.intersection(stored),
        ]
        for (schema, fields) in schemas {
            let properties = try document.part("\n    \(schema):\n      type: object", to: #"\n    \w"#)
            check(fields, #/\n        (\w+):/#, in: properties)
        }
        check(options, #/\n    text\w+:\n      name: (\w+)/#, in: document)
    }

    func testTheManualHasEveryField() throws {
        let table = try Source("docs/use/sending.md").part("| Field | Set by |", to: "\n\n")
        check(options, #/`(\w+)`/#, in: table)
    }

    /// For each field, a plain draft that also has this field.
    private func drafts(with names: Set<String>, text: String = "text") -> [(name: String, draft: Draft)] {
        names.sorted().compactMap { name in
            guard let set = samples[name] else { return nil }
            var draft = plain
            set(&draft, text)
            return (name, draft)
        }
    }

    /// The field for which a property or an option stands.
    private static func fieldName(_ name: String) -> String {
        let camelCase = name.replacing(#/_(\w)/#) { $0.1.uppercased() }
        return ["isJSON": "contentType", "delay": "deliver", "attribute": "attributes"][camelCase] ?? camelCase
    }

    private func check(
        _ expected: Set<String>,
        _ pattern: Regex<(Substring, Substring)>,
        in source: Source,
        line: UInt = #line
    ) {
        let found = source.text.matches(of: pattern).map { Self.fieldName(String($0.1)) }
        assertHas(expected, Set(found), source.name, line: line)
    }

    private func assertHas(_ expected: Set<String>, _ found: Set<String>, _ owner: String, line: UInt = #line) {
        for name in expected.subtracting(found).sorted() { XCTFail("\(owner) lacks \(name)", line: line) }
    }
}

/// A file of the repository, or a part of one.
private struct Source {
    var name: String
    var text: Substring

    init(_ path: String) throws {
        let file = URL(fileURLWithPath: #filePath + "/../../../../" + path).standardized
        name = path
        text = try String(contentsOf: file, encoding: .utf8)[...]
    }

    /// The text between `start` and the next match of the regular expression `end`.
    func part(_ start: String, to end: String = #"\n\}"#) throws -> Source {
        var part = self
        part.name = "`\(start.split(separator: "\n")[0].trimmingCharacters(in: .whitespaces))` in \(name)"
        let rest = text[try XCTUnwrap(text.range(of: start), "\(part.name) no longer exists").upperBound...]
        part.text =
            rest[..<(try XCTUnwrap(rest.firstMatch(of: Regex(end)), "\(part.name) has no end").range.lowerBound)]
        return part
    }
}
