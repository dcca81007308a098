import Messaging
import XCTest

final class DurationTests: XCTestCase {
    func testSumsAndFractionsAreParsedExactly() {
        let cases = ["1h30m": 5_400_000, "1.5s": 1500, "0.001s": 1, "1d2h3m4s5ms": 93_784_005, "1m0.25s": 60_250]
        for (text, milliseconds) in cases { XCTAssertEqual(Duration(shortForm: text), .milliseconds(milliseconds)) }
    }

    func testAmbiguousOrOversizedDurationsAreRejected() {
        let texts = ["1h30", "30m1h", "1s1s", "1.5ms", "1.s", ".5s", "1.2.3s", "1h 30m", "1h-5m", "3650d1ms", "1é"]
        for text in texts { XCTAssertNil(Duration(shortForm: text), text) }
    }
}
