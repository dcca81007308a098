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

    func testOnlyDescriptorsThatNoClientCanUseAreSpare() throws {
        func spare(of limit: Int, usesTLS: Bool = false) throws -> Int {
            try XCTUnwrap(DescriptorBudget(of: limit, peersMax: 64, usesTLS: usesTLS)).spare(clientsMax: 12_000)
        }
        XCTAssertEqual(try spare(of: 1024), 0)
        XCTAssertEqual(try spare(of: 20_000), 20_000 - 1536 - 12_064)
        XCTAssertEqual(try spare(of: 20_000, usesTLS: true), 0)
        XCTAssertEqual(try spare(of: 60_000, usesTLS: true), 60_000 - 1536 - 3 * 12_064)
    }
}
