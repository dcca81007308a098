import Foundation
import XCTest

/// Leaves a test with many seeds, much data or long waits to CI, whose build optimizes the core.
package func skipUnlessExhaustive(file: StaticString = #filePath, line: UInt = #line) throws {
    let isEnabled = ProcessInfo.processInfo.environment["EXHAUSTIVE_TESTS"] == "1"
    try XCTSkipUnless(isEnabled, "exhaustive test: run .ci/run, or set EXHAUSTIVE_TESTS=1", file: file, line: line)
}

/// Chooses a number of seeds or a size. `deploy/test --full` sets the variable.
package func testSize<Size>(_ usual: Size, long: Size) -> Size {
    ProcessInfo.processInfo.environment["TANDEM_LONG_TESTS"] == "1" ? long : usual
}
