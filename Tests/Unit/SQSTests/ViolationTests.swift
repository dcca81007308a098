import TandemBroker
import XCTest

@testable import TandemSQS

final class ViolationTests: XCTestCase {
    func testAnErrorNamesTheFieldThatBreaksARule() {
        for (field, name) in ["content": "MessageBody", "attributes": "MessageAttributes", "sender": "The sender"] {
            XCTAssertEqual(SQSError(Draft.Violation(field: field, rule: "is empty")).message, "\(name) is empty.")
        }
    }
}
