import TandemBroker
import XCTest

@testable import TandemConsumers

/// The totals of a carry, if a consumer changes between the scan and the proposal.
final class CasualtyTests: XCTestCase {
    func testOnlyOpenJobsOfAFormerFilterCountAsDropped() throws {
        let queue = try DispatchFixture()
        let casualties = (0..<3).map { _ -> Casualty in
            let job = queue.send(group: nil)
            return Casualty(id: job.id, envelope: job.envelope, consumer: "q", hasExpired: false)
        }
        XCTAssertEqual(try queue.lease(1).count, 1)
        XCTAssertEqual(queue.dispatcher.state.totals(of: casualties, at: .latest)?.dropped["q"], 3)
        try queue.run(.change { _ in .success(ConsumerSettings(recipient: "other")) })
        XCTAssertEqual(queue.dispatcher.state.totals(of: casualties, at: .latest)?.dropped["q"], 1)
    }
}
