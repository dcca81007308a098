import ArgumentParser
import XCTest

@testable import TandemClientCommands

final class FilterOptionsTests: XCTestCase {
    func testFilterThatProbablyCannotMatchGetsOneWarning() throws {
        let cases = [
            "--match=X-Shopify-Topic=orders/paid": "x-shopify-topic", "--match=event=push,release": "repeat --match",
            "--match=event=push|release": "repeat --match", "--match=event!=ping": "no operators",
            "--match=event==push": "no operators", "--match=size>=5": "no operators",
            "--match=type=charge.*": "no wildcards", "--match=event = push": "spaces", "--from=shop.*": "exact name",
            "--to=a,b": "repeat --to", "--to-prefix=a,b": "one prefix",
        ]
        for (option, advice) in cases {
            XCTAssertEqual(try FilterOptions.parse([option]).warnings.map { $0.contains(advice) }, [true], option)
        }
    }

    func testOrdinaryFilterGetsNoWarning() throws {
        let pairs = ["eventType=Paid", "x-topic=orders/paid", "key=YQ==", "empty="].map { "--match=\($0)" }
        XCTAssertEqual(try FilterOptions.parse(pairs + ["--to=a.b", "--from=user/bob"]).warnings, [])
    }
}
