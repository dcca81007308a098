import Foundation
import TestSelection
import XCTest

final class ExitTests: XCTestCase {
    /// A program may exit while its client's thread is still starting.
    func testProgramExitsCleanlyWithoutClosingItsClient() throws {
        try skipUnlessExhaustive()
        // SwiftPM builds it in the test program's directory.
        let program = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent()
            .appendingPathComponent("brief-client")
        for _ in 1...300 {
            let process = try Process.run(program, arguments: [])
            process.waitUntilExit()
            XCTAssertEqual(process.terminationReason, .exit)
            XCTAssertEqual(process.terminationStatus, 0)
        }
    }
}
