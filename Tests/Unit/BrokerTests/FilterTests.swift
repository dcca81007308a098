import XCTest

@testable import Messaging
@testable import TandemBroker

final class FilterTests: XCTestCase {
    private func filter(_ change: (inout MessageFilter) -> Void) -> MessageFilter {
        var filter = MessageFilter()
        change(&filter)
        return filter
    }

    func testEnvelopeOfAPayloadEqualsThatOfItsMessage() throws {
        var draft = Draft(sender: "shop", recipient: "orders", content: "17", expires: .after(.seconds(1)))
        XCTAssertEqual(try Command.envelope(of: Command.unstampedPayload(of: draft))?.lane, .plain)
        draft.attributes = ["kind": "paid", "Zoë": ""]
        draft.group = "ünal"
        draft.priority = 0
        let payload: [UInt8] = Command.unstampedPayloads(of: [draft], key: IdempotencyKey("k"))[0]
        let message: Message = try XCTUnwrap(Message(payload, id: 1))
        XCTAssertEqual(Draft(copying: message).extras, draft.extras)
        for envelope in [try XCTUnwrap(Command.envelope(of: payload)), message.envelope] {
            XCTAssertEqual([envelope.sender, envelope.recipient], ["shop", "orders"])
            XCTAssertEqual(envelope.lane, LaneKey(group: "ünal", priority: 0))
            XCTAssertEqual(envelope.attributes, [.init(name: "Zoë", value: ""), .init(name: "kind", value: "paid")])
        }
        XCTAssertNil(try Command.envelope(of: RecordPayload.unstamped([1])))
        XCTAssertThrowsError(try Command.envelope(of: payload.dropLast()))
    }

    func testGroupAndPriorityHaveTheDocumentedEncoding() {
        var draft = Draft(sender: "a", recipient: "b", content: "")
        draft.group = "g"
        draft.priority = 9
        let extensions: [UInt8] = [6, 3, 0, 0, 0, 1, 0, 103, 7, 1, 0, 0, 0, 9]
        XCTAssertEqual(Array(Command.unstampedPayload(of: draft).dropFirst(19)), extensions)
    }

    func testPrefixesAndValuesAreComparedByBytes() {
        let prefix: MessageFilter = filter { $0.recipientPrefix = "Zoe" }
        XCTAssertEqual(["Zoe", "Zoe\u{308}", "Zo\u{EB}", "Zo"].map(prefix.includes), [true, true, false, false])
        let match: MessageFilter = filter { $0.match = ["kind": ["paid", "\u{E9}"], "shop": [""]] }
        let attributes: [[String: String]] = [
            ["kind": "paid", "shop": "", "other": "x"], ["kind": "\u{E9}", "shop": ""],
            ["kind": "e\u{301}", "shop": ""], ["kind": "paid"], [:],
        ]
        let results: [Bool] = attributes.map { match.matches(Envelope(sender: "a", recipient: "b", attributes: $0)) }
        XCTAssertEqual(results, [true, true, false, false, false])
    }

    func testViolationNamesTheFieldAndTheCause() {
        let many: [ExactText] = (0...100).map { ExactText("\($0)") }
        let cases: [(filter: MessageFilter, start: String)] = [
            (filter { ($0.recipient, $0.recipientPrefix) = ("a", "b") }, "recipientPrefix can't be combined"),
            (filter { $0.recipientPrefix = "" }, "recipientPrefix is empty"),
            (filter { $0.recipients = many }, "recipients has 101 names"),
            (filter { $0.recipients = ["a", "\n"] }, "recipients has a name that contains a control character"),
            (filter { $0.match = ["": ["a"]] }, "match has a name that is empty"),
            (filter { $0.match = ["kind": []] }, "match has no value for"),
            (filter { $0.match = ["kind": many] }, "match has 101 values"),
            (filter { $0.match = ["k": [ExactText(String(repeating: "x", count: 8192))]] }, "match has 8193 bytes"),
        ]
        for (filter, start) in cases {
            let text: String = filter.violation.map { "\($0.field) \($0.rule)" } ?? "valid"
            XCTAssertTrue(text.hasPrefix(start), text)
        }
        XCTAssertNil(filter { ($0.recipients, $0.match) = (many.dropLast(), ["k": many.dropLast()]) }.violation)
    }

    func testIndexFindsExactlyTheMatchingFiltersBeforeAndAfterRemovals() {
        let names: [ExactText] = ["a", "ab", "abc", "b", "\u{FFFD}", "\u{E9}"]
        let wide: [ExactText] = (0..<20).map { ExactText("\($0)") }
        let recipients: [MessageFilter] =
            [MessageFilter(), filter { $0.recipients = ["a", "b", "a"] }, filter { $0.recipients = wide + ["ab"] }]
            + names.flatMap { name in [filter { $0.recipient = name }, filter { $0.recipientPrefix = name }] }
        let matches: [[ExactText: [ExactText]]] = [
            [:], ["k": ["1"]], ["k": ["1", "2", "1"]], ["k": ["1"], "l": ["2"]], ["l": wide],
        ]
        var filters: [MessageFilter] = []
        for var filter in recipients {
            for match in matches {
                // The repeated sender gives two values the same filter.
                for sender in [nil, "s", "s", "t"] as [ExactText?] {
                    (filter.match, filter.sender) = (match, sender)
                    filters.append(filter)
                }
                for participant in ["s", "ab", "c"] as [ExactText] {
                    var union = filter
                    union.sender = nil
                    union.participants = [participant]
                    filters.append(union)
                }
            }
        }
        var index = FilterIndex<Int>()
        func assertFinds(_ present: [Int]) {
            for recipient in names.map(\.text) + ["c"] {
                for attributes in [[:], ["k": "1"], ["k": "2", "l": "2"], ["k": "1", "l": "2"]] {
                    let envelope = Envelope(sender: "s", recipient: recipient, attributes: attributes)
                    var found: [Int] = []
                    index.forEach(matching: envelope) { found.append($0) }
                    XCTAssertEqual(found.sorted(), present.filter { filters[$0].matches(envelope) })
                }
            }
        }
        for (number, filter) in filters.enumerated() { index.insert(number, for: filter) }
        assertFinds(Array(filters.indices))
        let removed: [Int] = filters.indices.filter { $0 % 3 > 0 }
        for number in removed { index.removeAll(for: filters[number]) { $0 == number } }
        assertFinds(filters.indices.filter { $0 % 3 == 0 })
        for number in removed.reversed() { index.insert(number, for: filters[number]) }
        assertFinds(Array(filters.indices))
        for filter in filters { index.removeAll(for: filter) { _ in true } }
        XCTAssertTrue(index.isEmpty)
        assertFinds([])
    }
}
