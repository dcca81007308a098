import Dispatch
import XCTest

@testable import TandemNodeAPI

/// The bridge from callbacks to `async` code.
final class AwaitingTests: XCTestCase {
    func testCallbackFromAnotherThreadResumesTheTask() async throws {
        let value: Int = try await awaiting { done in DispatchQueue.global().async { done(7) } }
        XCTAssertEqual(value, 7)
    }

    func testCallbackThatIsNeverCalledEndsTheTask() async {
        do {
            let _: Int = try await awaiting { done in DispatchQueue.global().async { withExtendedLifetime(done) {} } }
            XCTFail("the task got a value")
        } catch {
            XCTAssertTrue(error is CallbackDropped)
        }
    }
}
