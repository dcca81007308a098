import Foundation
import TandemClient
import XCTest

final class DateTests: XCTestCase {
    private func encode(_ date: Date) throws -> String {
        try OutgoingMessage(sender: "a", recipient: "b", value: date).content
    }

    private func decode(_ json: String) throws -> Date {
        try JSONDecoder.tandem.decode(Date.self, from: Data(json.utf8))
    }

    func testBothInitializersWriteRFC3339AndOlderContentStillDecodes() throws {
        let date = Date(timeIntervalSinceReferenceDate: 820_265_502.5)
        XCTAssertEqual(try encode(date), #""2026-12-29T19:31:42.500Z""#)
        XCTAssertEqual(try OutgoingMessage(sender: "a", recipient: "b", json: date).content, try encode(date))
        XCTAssertEqual(try decode("820265502.5"), date)
    }

    func testDatesOfOtherLanguagesAreRead() throws {
        for text in [
            "2026-12-29T19:31:42Z", "2026-12-29T19:31:42.000Z", "2026-12-29t19:31:42z", "2026-12-29T19:31:42",
            "2026-12-29 21:01:42.000000+01:30", "2026-12-29T11:31:42.000000000000-08:00",
        ] {
            XCTAssertEqual(try decode("\"\(text)\""), Date(timeIntervalSinceReferenceDate: 820_265_502), text)
        }
        for text in ["", "2026", "1900-02-29T00:00:00Z", "-026-12-29T19:31:42Z", "2026-12-29T19:31:42Z!", "٢٠٢٦-12-29"]
        {
            XCTAssertThrowsError(try decode("\"\(text)\""), text)
        }
    }

    func testDatesAndTextsSurviveARoundTrip() throws {
        for step in -1000...1000 {
            let date = Date(timeIntervalSinceReferenceDate: Double(step) * 31_415_926.535_897_93)
            XCTAssertEqual(try decode(encode(date)), date)
        }
        for text in [
            "0000-01-01T00:00:00.000Z", "1969-12-31T23:59:59.999Z", "2000-02-29T01:02:03.004Z",
            "2026-12-29T19:31:42.123456Z", "9999-12-31T23:59:59.999Z",
        ] {
            XCTAssertEqual(try encode(decode("\"\(text)\"")), "\"\(text)\"")
        }
        for seconds in [.nan, .infinity, -1e11, 2.6e11] {
            XCTAssertThrowsError(try encode(Date(timeIntervalSince1970: seconds)))
        }
    }

    func testTimestampsConvertToDatesAndBack() {
        for milliseconds: UInt64 in 1_798_572_702_000...1_798_572_703_000 {
            let timestamp = Timestamp(millisecondsSinceEpoch: milliseconds)
            XCTAssertEqual(Timestamp(Date(timestamp)), timestamp)
        }
        XCTAssertEqual(Timestamp(Date.distantPast).millisecondsSinceEpoch, 0)
        XCTAssertEqual(Timestamp(Date(timeIntervalSince1970: .infinity)).description, "9999-12-31T23:59:59.999Z")
    }
}
