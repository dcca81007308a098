import Foundation
import TandemClient
import XCTest

@testable import tandem

final class MessageCopierTests: XCTestCase {
    /// Copies two messages. A request that has the first one fails with this code, because that message has expired.
    private func copy(failingWith code: TandemError.Code, usesBatches: Bool) async throws -> [UInt64?] {
        let body = #"{"type":"/problems/invalid-field","title":"Invalid","status":422,"field":"expires","position":1}"#
        let problem = try JSONDecoder().decode(ProblemDetails.self, from: Data(body.utf8))
        let copier = MessageCopier(usesBatches: usesBatches) { (batch) throws(TandemError) in
            if batch[0].content == "expired" { throw TandemError(code, "expired", problem: problem) }
            return [7]
        }
        return try await copier.send(
            ["expired", "live"].map { OutgoingMessage(sender: "a", recipient: "b", content: $0) }
        )
    }

    func testAnExpiredMessageIsSkipped() async throws {
        let rejected = try await copy(failingWith: .rejected, usesBatches: true)
        let single = try await copy(failingWith: .outcomeUnknown, usesBatches: false)
        XCTAssertEqual([rejected, single], [[nil, 7], [nil, 7]])
    }

    func testABatchInDoubtIsNotSentAgain() async throws {
        do {
            _ = try await copy(failingWith: .outcomeUnknown, usesBatches: true)
            XCTFail("the live message may now be stored twice")
        } catch let error as TandemError {
            XCTAssertEqual(error.code, .outcomeUnknown)
        }
    }
}
