import XCTest

@testable import TandemHTTPServer

final class DescriptorBudgetTests: XCTestCase {
    func testDescriptorLimitIsDividedAmongClientsPeersAndOtherUses() throws {
        XCTAssertNil(DescriptorBudget(of: 127, peersMax: 64))
        for limit in [128, 256, 1024, 4096, 1_048_576] {
            let shares = try XCTUnwrap(DescriptorBudget(of: limit, peersMax: 64))
            XCTAssertGreaterThan(shares.clients, shares.peers)
            XCTAssertGreaterThan(shares.peers, 0)
            XCTAssertGreaterThanOrEqual(limit - shares.clients - shares.peers, min(512, limit / 2))
        }
        let plenty = try XCTUnwrap(DescriptorBudget(of: 1_048_576, peersMax: 64))
        XCTAssertEqual([plenty.clients, plenty.waits], [1_048_576 - 1536 - 64, 1024])
        XCTAssertEqual(try XCTUnwrap(DescriptorBudget(of: 1500, peersMax: 64)).waits, 238)
    }
}
