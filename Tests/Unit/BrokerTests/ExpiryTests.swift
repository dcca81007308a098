import Foundation
import XCTest

@testable import Messaging
@testable import TandemBroker

/// Messages that expire.
final class ExpiryTests: XCTestCase {
    private let moment = Timestamp(millisecondsSinceEpoch: 1_800_000_000_123)
    private let stamp = HybridTimestamp(millisecondsSinceEpoch: 1_700_000_000_000)

    private func message(_ expiry: Expiry?) throws -> Message {
        let draft = Draft(sender: "a", recipient: "b", content: "c", expires: expiry)
        let payload = Command.message(draft, hlc: stamp).payload
        XCTAssertEqual(try Command.expires(payload), expiry != nil)
        let command = try Command(payload: payload)
        XCTAssertEqual(command, .message(draft, hlc: stamp))
        var broker = Broker()
        return broker.apply(command, at: 1)
    }

    func testMessageExpiresAtAbsoluteOrRelativeTime() throws {
        XCTAssertEqual(try message(.at(moment)).expires, moment)
        let hour = try message(.after(.seconds(3600)))
        XCTAssertEqual(hour.expires?.millisecondsSinceEpoch, 1_700_003_600_000)
        XCTAssertFalse(hour.hasExpired(at: Timestamp(millisecondsSinceEpoch: 1_700_003_599_999)))
        XCTAssertTrue(hour.hasExpired(at: Timestamp(millisecondsSinceEpoch: 1_700_003_600_000)))
        XCTAssertNil(try message(nil).expires)
        XCTAssertFalse(try message(nil).hasExpired(at: moment))
    }

    /// An earlier version that skipped the extension would deliver the message forever.
    func testExpiryIsEncodedAsMandatoryExtension() throws {
        let draft = Draft(sender: "a", recipient: "b", content: "c", expires: .at(moment))
        let plain = Command.unstampedPayload(of: Draft(sender: "a", recipient: "b", content: "c"))
        let payload = Command.unstampedPayload(of: draft)
        XCTAssertEqual(Array(payload[plain.count...]), [1, 9, 0, 0, 0, 0, 0x7B, 0x50, 0x5C, 0x18, 0xA3, 1, 0, 0])
        XCTAssertThrowsError(try Command(payload: payload.dropLast()))
        var odd = payload
        odd[plain.count + 5] = 7
        XCTAssertThrowsError(try Command(payload: odd), "another form")
    }

    /// Every entry in a log must be readable, whichever version wrote it.
    func testTimesAfterYear9999AreClamped() throws {
        let beyond = Timestamp(millisecondsSinceEpoch: Timestamp.latest.millisecondsSinceEpoch + 1)
        let draft = Draft(sender: "a", recipient: "b", content: "c", expires: .at(beyond))
        let read = try Command(payload: Command.message(draft, hlc: stamp).payload)
        guard case .message(let message, _) = read else { return XCTFail("\(read)") }
        XCTAssertEqual(message.expires, .at(.latest))
        XCTAssertEqual(Timestamp.latest.description, "9999-12-31T23:59:59.999Z")
        XCTAssertEqual(Expiry.after(.seconds(1)).moment(since: .latest), .latest)
    }

    func testIdempotencyKeyIsFoundInAMessageWithAnExpiry() throws {
        let key = try XCTUnwrap(IdempotencyKey("k"))
        let draft = Draft(sender: "a", recipient: "b", content: "c", expires: .after(.seconds(1)))
        XCTAssertEqual(try Command.key(of: Command.unstampedPayloads(of: [draft], key: key)[0])?.key, key)
    }

    func testExpiryRoundTripsAsTextAndJSON() throws {
        for (text, expiry) in [("10m", Expiry.after(.seconds(600))), (moment.description, .at(moment))] {
            XCTAssertEqual(Expiry(text), expiry)
            XCTAssertEqual(expiry.description, text)
            let json = try JSONEncoder().encode([expiry])
            XCTAssertEqual(String(decoding: json, as: UTF8.self), "[\"\(text)\"]")
            XCTAssertEqual(try JSONDecoder().decode([Expiry].self, from: json), [expiry])
        }
        for text in ["", "0s", "10", "soon"] { XCTAssertNil(Expiry(text), text) }
    }
}
