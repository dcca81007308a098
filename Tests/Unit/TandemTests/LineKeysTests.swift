import XCTest

@testable import TandemClientCommands

final class LineKeysTests: XCTestCase {
    func testOnlyTheMillionthMessageWarnsThatARepeatIsUnsafe() throws {
        let keys = LineKeys("import")
        XCTAssertEqual([1, 999_999, 1_000_001].compactMap(keys.warning), [])
        let warning: String = try XCTUnwrap(keys.warning(atMessage: 1_000_000))
        XCTAssertTrue(warning.contains("no longer protect a repeat"), warning)
        XCTAssertTrue(warning.contains("remaining lines, with a new --idempotency-key"), warning)
    }
}
