import Foundation
import TandemBroker
import TandemRaft
import TandemReplica
import TestSelection
import XCTest

@testable import TandemNodeRuntime

/// Compares the handwritten JSON codec for RPCs with Foundation's.
final class WireValueTests: XCTestCase {
    private let append = AppendEntries(
        term: 2,
        previous: EntryID(term: 1, index: 4),
        previousChain: ChainValue(.max),
        entries: [
            Entry(id: EntryID(term: 2, index: 5), kind: .command, payload: Array(0...255), after: .empty)
        ],
        commit: 3
    )

    /// Released nodes write the members in a different order, and with different escapes.
    func testDecoderAcceptsJSONWithAnyMemberOrderWhitespaceOrEscapes() throws {
        let json = String(decoding: try WireJSON.encode(ReplicateBody(append)), as: UTF8.self)
        let value = try XCTUnwrap(JSONSerialization.jsonObject(with: Data(json.utf8)) as? [String: Any])
        for options in [[], .sortedKeys, .prettyPrinted, .withoutEscapingSlashes] as [JSONSerialization.WritingOptions]
        {
            let other = try Array(JSONSerialization.data(withJSONObject: value, options: options))
            let body = try WireJSON.decode(ReplicateBody.self, from: other)
            XCTAssertEqual(body.request(followedBy: EntryCoding.encode(append.entries)[...]), .appendEntries(append))
        }
    }

    func testIntegersDecodeOnlyIfCanonicalAndInRange() throws {
        for number in [.min, -10, -1, 0, 9, 10, .max] as [Int64] {
            XCTAssertEqual(try WireJSON.decode(Int64.self, from: Array("\(number)".utf8)), number)
        }
        XCTAssertEqual(try WireJSON.decode(UInt64.self, from: Array("\(UInt64.max)".utf8)), .max)
        for text in ["", "-", "+7", "007", "1.0", "1e3", "7 7", "0x7", "٣", "9223372036854775808"] {
            XCTAssertThrowsError(try WireJSON.decode(Int64.self, from: Array(text.utf8)), text)
        }
        for text in ["-1", "256", "1000"] {
            XCTAssertThrowsError(try WireJSON.decode(UInt8.self, from: Array(text.utf8)), text)
        }
    }

    func testUnknownMembersAndNullsAreIgnored() throws {
        let json = #"{ "new": {"a": ["}", "\"", 1, {"b": null}]}, "term":7 ,"match":null,"rejected" :9,"hintTerm":1 }"#
        let reply = try WireJSON.decode(ReplicateReplyBody.Append.self, from: Array(json.utf8))
        XCTAssertEqual(reply.term, 7)
        XCTAssertNil(reply.match)
        XCTAssertEqual(reply.rejected, 9)
        XCTAssertNil(reply.hintIndex)
    }

    func testNestedMembersDoNotOverrideOuterOnes() throws {
        let deep = #"{"term":1,"in":{"term":2,"in":{"term":3,"in":{"term":4,"in":{"term":5,"in":{"term":6}}}}}}"#
        let json = #"{"new":\#(deep),"term":7,"last":{},"match":8}"#
        let reply = try WireJSON.decode(ReplicateReplyBody.Append.self, from: Array(json.utf8))
        XCTAssertEqual(reply.term, 7)
        XCTAssertEqual(reply.match, 8)
    }

    func testMissingRequiredFieldsAreNamed() throws {
        let fields = ["term": 1, "commit": 2, "round": 3]
        for name in fields.keys {
            let json = try WireJSON.encode(fields.filter { $0.key != name })
            XCTAssertThrowsError(try WireJSON.decode(ReplicateBody.Heartbeat.self, from: json)) {
                XCTAssertTrue("\($0)".hasSuffix("the field \(name) is missing"), "\($0)")
            }
        }
    }

    func testStringsWithSpecialCharactersRoundTrip() throws {
        for text in ["", "a", "Zoë\n\"\\\u{0}/", "http://[::1]:12345", "\u{1F600}"] {
            XCTAssertEqual(try WireJSON.decode(String.self, from: WireJSON.encode(text)), text)
        }
        XCTAssertEqual(try WireJSON.decode([String].self, from: Array(#"[ "a" , "b\u0063" ]"#.utf8)), ["a", "bc"])
        XCTAssertEqual(try WireJSON.decode([String].self, from: Array("[]".utf8)), [])
    }

    func testClockJSONIsCompatibleWithEarlierReleases() throws {
        let exchange = #"{"answered":30,"received":-20,"returned":40,"sent":10}"#
        for json in [
            #"{"note":{"exchange":\#(exchange),"offsets":{"a \"b\"":-5,"zoë":7}},"sent":1800000000000000}"#,
            #"{"note":{"offsets":{}},"sent":0}"#,
            #"{"note":{},"sent":-1}"#,
        ] {
            let clock = try WireJSON.decode(PeerClock.self, from: Array(json.utf8))
            let written = try JSONSerialization.jsonObject(with: Data(WireJSON.encode(clock)))
            XCTAssertEqual(
                written as? NSDictionary,
                try JSONSerialization.jsonObject(with: Data(json.utf8)) as? NSDictionary
            )
        }
        let clock = try WireJSON.decode(
            PeerClock.self,
            from: Array(#"{"sent":1,"note":{"exchange":\#(exchange),"offsets":{"zo\u00eb":-5}}}"#.utf8)
        )
        XCTAssertEqual(clock.note.offsets, ["zoë": -5])
        XCTAssertEqual(clock.note.exchange, ClockExchange(sent: 10, received: -20, answered: 30, returned: 40))
    }

    /// The decoder must not trap on any truncation or replaced byte.
    func testCorruptJSONNeverTraps() throws {
        try skipUnlessExhaustive()
        let json = try WireJSON.encode(ReplicateBody(append))
        for count in json.indices {
            XCTAssertThrowsError(try WireJSON.decode(ReplicateBody.self, from: Array(json.prefix(count))))
        }
        for place in json.indices {
            for byte in [0, 0x22, 0x2C, 0x5C, 0x7B, 0x7D, 0x5B, 0x5D, 0x39, 0xFF] as [UInt8] {
                var damaged = json
                damaged[place] = byte
                _ = try? WireJSON.decode(ReplicateBody.self, from: damaged).request()
            }
        }
        for text in [
            "", "{", "{}x", "{\"a\"}", "{\"a\":}", "{\"a\":1,}", "[1]", "\"\\", "{\"term\":-1}", "{\"term\":1e9}",
            "{\"term\":+7,\"match\":7}", "{\"term\":7,\"match\":007}", "{xtermx:7,\"match\":7}",
        ] {
            XCTAssertThrowsError(try WireJSON.decode(ReplicateReplyBody.Append.self, from: Array(text.utf8)), text)
        }
    }
}
