import TandemClient
import TandemHTTPServer
import XCTest

@testable import TandemClientCommands
@testable import TandemCommandSupport
@testable import TandemSharedAPI

/// How `tandem send` batches lines, and splits a rejected batch.
final class LineBatchTests: XCTestCase {
    private func batch(_ count: Int, hasKeys: Bool = false) -> LineBatch {
        var batch = LineBatch()
        for number in 1...count {
            var message = OutgoingMessage(sender: "a", recipient: "b", content: "\(number)")
            if hasKeys { message.key = "\(number)" }
            batch.add(message, of: TextLines.Line(number: number, text: "\(number)"))
        }
        return batch
    }

    private func refusal(_ status: Int, position: Int? = nil, field: String? = nil) throws -> TandemError {
        let place = position.map { #","position":\#($0)"# } ?? ""
        let name = field.map { #","field":"\#($0)""# } ?? ""
        let text = #"{"type":"/problems/x","title":"x","status":\#(status)\#(place)\#(name)}"#
        return TandemError(
            .rejected,
            "no",
            problem: try JSONDecoder().decode(ProblemDetails.self, from: Data(text.utf8))
        )
    }

    private func contents(_ batch: LineBatch) -> [String] { batch.next.map(\.message.content) }

    func testBatchIsSplitBeforeAnInvalidMessage() throws {
        var batch = batch(5)
        XCTAssertTrue(batch.splits(after: try refusal(422, position: 3)))
        XCTAssertEqual(contents(batch), ["1", "2"])
        batch.drop(2)
        XCTAssertEqual(contents(batch), ["3", "4", "5"])
        XCTAssertTrue(batch.splits(after: try refusal(422, position: 1)))
        XCTAssertEqual(contents(batch), ["3"])
        XCTAssertFalse(batch.splits(after: try refusal(422)), "it is this one")
        batch.drop(1)
        XCTAssertEqual(contents(batch), ["4", "5"])
    }

    func testKeysAreSentAloneOnceTheClusterRefusesThemInBatches() throws {
        let error = try refusal(422, position: 1, field: "key")
        var batch = batch(3, hasKeys: true)
        XCTAssertEqual(contents(batch), ["1", "2", "3"])
        XCTAssertTrue(batch.splits(after: error))
        batch.drop(1)
        XCTAssertEqual(contents(batch), ["2"])
        XCTAssertFalse(batch.splits(after: error))
    }

    func testKeysAreSentAloneUntilARateLimitEnds() throws {
        let limited = TandemError(.unavailable, "no", problem: try refusal(429).problem)
        let start = ContinuousClock.now
        var unkeyed = batch(3)
        XCTAssertNil(unkeyed.beginLimit(after: limited, now: start))
        XCTAssertFalse(unkeyed.splits(after: limited))
        var batch = batch(3, hasKeys: true)
        XCTAssertEqual(batch.beginLimit(after: limited, now: start), .seconds(1), "the minimum without Retry-After")
        batch.drop(1)
        batch.endLimit(ifDueAt: start + .milliseconds(999))
        XCTAssertEqual(contents(batch), ["2"])
        XCTAssertNil(batch.beginLimit(after: limited, now: start))
        XCTAssertFalse(batch.splits(after: limited))
        batch.endLimit(ifDueAt: start + .seconds(1))
        XCTAssertEqual(contents(batch), ["2", "3"])
    }

    func testAReusedKeyDoesNotSendTheRestOfItsBatchAgainForEachLine() throws {
        let response = Problem(.keyReused, "no", .init(position: 1)).response(instance: nil, outcome: nil)
        let problem = try JSONDecoder().decode(ProblemDetails.self, from: Data(response.body))
        var batch = batch(3, hasKeys: true)
        XCTAssertTrue(batch.splits(after: TandemError(.rejected, "no", problem: problem)))
        for number in 1...3 {
            XCTAssertEqual(contents(batch), ["\(number)"])
            batch.drop(1)
        }
    }

    func testOneRefusalDropsEveryLineThatHasExpiredByTheClustersClock() throws {
        var batch = LineBatch()
        for (index, expires) in ["2020-01-01", "2020-01-04", "2020-01-02", "1s", "2020-01-03", ""].enumerated() {
            let message = OutgoingMessage(
                sender: "a",
                recipient: "b",
                content: expires,
                expires: .init(lenient: expires)
            )
            batch.add(message, of: TextLines.Line(number: index + 1, text: ""))
        }
        let now = try XCTUnwrap(Timestamp(lenient: "2020-01-03"))
        let response = Problem.invalidField("expires", PastExpiry.rule(at: now)).response(instance: nil, outcome: nil)
        let problem = try JSONDecoder().decode(ProblemDetails.self, from: Data(response.body))
        XCTAssertEqual(batch.dropExpired(after: TandemError(.outcomeUnknown, "?", problem: problem)), 0)
        XCTAssertEqual(batch.dropExpired(after: try refusal(422, position: 1)), 0)
        XCTAssertEqual(batch.dropExpired(after: TandemError(.rejected, "no", problem: problem)), 3)
        XCTAssertEqual(contents(batch), ["2020-01-04", "1s", ""])
    }

    func testOversizedBatchIsHalved() throws {
        var batch = batch(5)
        XCTAssertTrue(batch.splits(after: try refusal(413)))
        XCTAssertEqual(contents(batch), ["1", "2"])
    }

    func testMessagesAreSentSinglyIfTheServerRejectsBatches() throws {
        var batch = batch(3)
        XCTAssertTrue(batch.splits(after: try refusal(422)))
        for number in 1...3 {
            XCTAssertEqual(contents(batch), ["\(number)"])
            batch.drop(1)
        }
        XCTAssertTrue(batch.next.isEmpty)
    }

    func testBatchIsNotSplitAfterUnknownOutcomeOrOutage() throws {
        var batch = batch(3)
        XCTAssertFalse(batch.splits(after: TandemError(.outcomeUnknown, "?")))
        XCTAssertFalse(batch.splits(after: TandemError(.unavailable, "later")))
    }

    func testBatchIsLimitedByCountAndSize() {
        let full = batch(500)
        XCTAssertFalse(full.hasSpace(for: OutgoingMessage(sender: "a", recipient: "b", content: "")))
        let large = OutgoingMessage(sender: "a", recipient: "b", content: String(repeating: "x", count: 2 << 20))
        XCTAssertTrue(LineBatch().hasSpace(for: large))
        XCTAssertFalse(batch(1).hasSpace(for: large))
    }
}
