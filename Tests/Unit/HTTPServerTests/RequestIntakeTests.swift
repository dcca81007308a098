import XCTest

@testable import TandemHTTPServer

final class RequestIntakeTests: XCTestCase {
    func testChunksAreJoinedIntoBody() {
        var intake = RequestIntake(announcedBytes: 4, bodyBytesMax: 4)
        XCTAssertEqual(intake.received([1, 2]), .proceed)
        XCTAssertEqual(intake.received([3, 4]), .proceed)
        XCTAssertEqual(intake.ended(), .handle(body: [1, 2, 3, 4]))
    }

    func testBodyOneByteOverLimitIsRefusedOnceFullyRead() {
        var intake = RequestIntake(announcedBytes: nil, bodyBytesMax: 4)
        XCTAssertEqual(intake.received([1, 2, 3, 4]), .proceed)
        XCTAssertEqual(intake.received([5]), .proceed)
        XCTAssertEqual(intake.body, [])
        XCTAssertEqual(intake.ended(), .refuse(.bodyTooLarge(limit: 4)))
    }

    func testBodyOverTheDiscardLimitIsRefusedAndThenDisconnected() {
        var intake = RequestIntake(announcedBytes: nil, bodyBytesMax: 4)
        let piece = [UInt8](repeating: 0, count: RequestIntake.discardedBytesMax + 4)
        XCTAssertEqual(intake.received(piece), .proceed)
        XCTAssertEqual(intake.received([0]), .refuseNow(.bodyTooLarge(limit: 4)))
        XCTAssertEqual(intake.received(piece.dropFirst(5)), .proceed)
        XCTAssertEqual(intake.received([0]), .close)
    }

    func testFirstRefusalReasonIsKept() {
        var intake = RequestIntake(announcedBytes: nil, bodyBytesMax: 4)
        intake.discard(because: .overloaded)
        XCTAssertEqual(intake.received([1, 2, 3, 4, 5]), .proceed)
        XCTAssertEqual(intake.ended(), .refuse(.overloaded))
    }

    func testBufferGrowsToTheAnnouncedLengthInOneStep() {
        var intake = RequestIntake(announcedBytes: 3 << 20, bodyBytesMax: 4 << 20)
        XCTAssertEqual(intake.received(repeatElement(1, count: RequestIntake.reservedBytesMax + 1)), .proceed)
        XCTAssertEqual(intake.body.capacity >> 20, 3)
    }

    func testHugeAnnouncedLengthAllocatesBoundedBuffer() {
        let intake = RequestIntake(announcedBytes: 1 << 40, bodyBytesMax: 1 << 30)
        XCTAssertLessThan(intake.body.capacity, 2 * RequestIntake.reservedBytesMax)
    }
}
