import TandemBroker
import TandemRaft
import XCTest

@testable import TandemReplica

final class WaitingClientsTests: XCTestCase {
    func testWriteCountIncludesOnlyPendingWrites() {
        var waiting = WaitingClients()
        let write = ClientWrite(MessageProposal([[1]], copies: 1), holdUntil: .zero) { _ in }
        let tickets = [0, 0, 100].map {
            waiting.ask(.write(write, firstStamp: .zero, proposedAt: .zero), now: .zero + .seconds($0))
        }
        let read = waiting.ask(.read(ClientRead(holdUntil: .zero) { _ in }), now: .zero + .seconds(100))
        XCTAssertEqual([waiting.submittedWriteCount, waiting.submittedCount], [3, 4])
        for ticket in [read, tickets[0], tickets[0]] { _ = waiting.take(ticket) }
        XCTAssertEqual(waiting.submittedWriteCount, 2)
        waiting.prune(now: .zero + .seconds(150))
        XCTAssertEqual(waiting.submittedWriteCount, 1)
    }
}
