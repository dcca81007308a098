import ProcessTestSupport
import XCTest

/// The base of all acceptance tests. They are skipped unless the environment opts in.
class SystemTestCase: XCTestCase {
    override func setUp() async throws {
        try XCTSkipUnless(TestEnvironment.current.runsAcceptanceTests, TestEnvironment.skipReason)
    }
}
