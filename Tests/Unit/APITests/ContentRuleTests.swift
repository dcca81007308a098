import TandemBroker
import XCTest

@testable import TandemSharedAPI

final class ContentRuleTests: XCTestCase {
    func testOnlyTheSizeMakesContentTooLarge() {
        let limits = MessageLimits(batchMax: 1, contentBytesMax: 10)
        let violation = Draft.Violation(field: "content", rule: "breaks a rule")
        XCTAssertTrue(Problem(violation, contentBytes: 11, of: limits).type == .messageTooLarge)
        let other = Problem(violation, contentBytes: 10, of: limits)
        XCTAssertTrue(other.type == .invalidField)
        XCTAssertEqual(other.detail, "The field content breaks a rule.")
        XCTAssertNil(other.members.limit)
    }
}
