import TandemCoding
import XCTest

@testable import Messaging

final class TimestampTests: XCTestCase {
    func testKnownTimesRoundTrip() {
        let known: [(UInt64, String)] = [
            (0, "1970-01-01T00:00:00.000Z"),
            (951_782_400_000, "2000-02-29T00:00:00.000Z"),
            (1_709_251_199_999, "2024-02-29T23:59:59.999Z"),
            (4_107_542_400_000, "2100-03-01T00:00:00.000Z"),
            (253_402_300_799_999, "9999-12-31T23:59:59.999Z"),
        ]
        for (milliseconds, text) in known {
            XCTAssertEqual(Timestamp(millisecondsSinceEpoch: milliseconds).description, text)
            XCTAssertEqual(Timestamp(text)?.millisecondsSinceEpoch, milliseconds)
        }
    }

    func testEveryDayOfFourCenturiesRoundTrips() {
        var previous: CivilDate?
        for day in 0..<146_097 {
            let date = CivilDate(daysSinceEpoch: day)
            XCTAssertEqual(date.daysSinceEpoch, day)
            if let previous { XCTAssertNotEqual(date, previous) }
            previous = date
        }
    }

    func testLenientParserAcceptsRFC3339AndItsShortForms() {
        let cases: [String?: [String]] = [
            "1970-01-01T00:00:00.000Z": ["0001-01-01T00:00:00Z", "0000-02-29", "1970-01-01T00:00:00+01:00"],
            "1970-01-01T00:30:00.000Z": ["1969-12-31T23:30:00-01:00"],
            "2017-01-01T00:00:00.000Z": [
                "2016-12-31T23:59:60Z", "2017-01-01T00:59:60+01:00", "2017-01-01", "2017-01-01 00:00",
                "2017-01-01t00:00:00z",
                "2017-01-01T05:30+0530", "2017-01-01T01:00:00 01:00", "2017-01-01 02:00:00+02",
            ],
            "2030-03-04T09:30:00.120Z": ["2030-03-04T09:30:00.12Z", "2030-03-04T09:30:00.120999999999Z"],
            nil: [
                "", "2030-02-29", "1900-02-29", "2030-1-01", "2030-01-01T", "2030-01-01T12:00:60Z",
                "2030-01-01T12:00:00.Z",
                "2030-01-01T12:00+01:", "2030-01-01T12:00Zx", "2030-01-01 01:00 PM", "9999-12-31T23:59:60Z",
            ],
        ]
        for (expected, texts) in cases {
            for text in texts { XCTAssertEqual(Timestamp(lenient: text)?.description, expected, text) }
        }
    }

    func testStrictParserRejectsNonCanonicalForms() {
        for text in [
            "", "2026-11-23", "2026-11-23T18:36:54Z", "2026-11-23T18:36:54.120+00:00", "2026-02-30T00:00:00.000Z",
            "2026-13-01T00:00:00.000Z", "2026-11-23T24:00:00.000Z", "2026-11-23 18:36:54.120Z",
            "2026-11-23T18:36:54.1x0Z", "1969-12-31T23:59:59.999Z",
        ] {
            XCTAssertNil(Timestamp(text), text)
        }
    }
}
