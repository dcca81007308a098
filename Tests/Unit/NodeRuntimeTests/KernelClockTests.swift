import XCTest

@testable import TandemNodeRuntime

final class KernelClockTests: XCTestCase {
    func testKernelClockReportsAFiniteOffsetAndANonNegativeError() throws {
        let clock = try XCTUnwrap(KernelClock.read())
        XCTAssertGreaterThanOrEqual(clock.maxErrorMilliseconds, 0)
        XCTAssertTrue(clock.offsetMilliseconds.isFinite)
    }
}
