import TandemBroker
import TandemConsumers
import XCTest

@testable import TandemReplica

final class RehearsedTransactionTests: LaneTestCase {
    func testAStepThatFailsAfterItsRehearsalUndoesTheOthersAndKeepsTheWorkers() throws {
        let firstSteps: [SetupTransaction.Step] = [.drain("q"), .request(.consumer("q", .remove))]
        for first in firstSteps {
            let queue = try ConsumerFixture()
            try send("-1", to: queue)
            XCTAssertEqual(try lease(from: queue), "-1")
            let worker = queue.start(.lease(max: 10, wait: .seconds(20)))
            try queue.settle()
            let writeCount = queue.replica.shell.written.count
            var transaction = SetupTransaction([first, .drain("missing")])
            transaction.isRehearsed = true
            let caller = Told<ConsumerOutcome>()

            queue.replica.turn(queue.call(.setup(transaction), caller))
            XCTAssertEqual(queue.replica.shell.written.count, writeCount)
            try queue.settle(after: .milliseconds(100))

            XCTAssertEqual(caller.all.count, 1)
            guard case .failure(.noSuchConsumer)? = caller.all.first else { return XCTFail("\(caller.all)") }
            try send("-2", to: queue)
            XCTAssertEqual(worker.leased?.map(\.message.content), ["-2"])
            XCTAssertNil(queue.replica.core.consumers.brokenInvariant)
        }
    }
}
