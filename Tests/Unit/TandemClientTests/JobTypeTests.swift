import TandemClient
import XCTest

private enum Mail {
    struct Send: TandemJob {}
    struct Batch<Item>: TandemJob {}
}

private struct Versioned: TandemJob {
    enum CodingKeys: CodingKey { case version }

    let version = 1
}

final class JobTypeTests: XCTestCase {
    private struct Send: TandemJob {}

    func testNestedTypesHaveDistinctNames() {
        XCTAssertEqual(Versioned.jobName, "Versioned")
        XCTAssertEqual(Send.jobName, "JobTypeTests.Send")
        XCTAssertEqual(Mail.Send.jobName, "Mail.Send")
        XCTAssertEqual(Mail.Batch<Int>.jobName, "Mail.Batch<Int>")
    }

    func testAJobThatItsTypeCannotDecodeIsRejected() {
        XCTAssertThrowsError(try OutgoingMessage(sender: "a", recipient: "b", job: Versioned())) { error in
            XCTAssertEqual((error as? TandemError)?.code, .rejected)
            XCTAssertTrue("\(error)".contains("field 'version'"), "\(error)")
        }
    }
}
