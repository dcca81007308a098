import XCTest

@testable import TandemHTTPServer

final class MemoryShareTests: XCTestCase {
    private let memory = MemoryBudget(limit: 800)
    private let group = MemoryShare(limit: 300)

    private func share() -> MemoryShare { MemoryShare(limit: 100, group: group) }

    /// Starts to wait. The reservation is released as soon as it is granted.
    private func waiter(for bytes: Int, of share: MemoryShare, within timeout: Duration = .seconds(60))
        -> (granted: XCTestExpectation, refused: XCTestExpectation)
    {
        let (granted, refused) = (XCTestExpectation(), XCTestExpectation())
        memory.reserve(bytes, for: .responses, share: share, within: timeout) {
            ($0 == nil ? refused : granted).fulfill()
        }
        return (granted, refused)
    }

    func testShareHoldsItsLimitOrOneReservationForEachUse() throws {
        let eve = share()
        let first = try XCTUnwrap(memory.reserve(60, for: .responses, share: eve))
        XCTAssertNil(memory.reserve(41, for: .responses, share: eve))
        XCTAssertTrue(first.grow(to: 350))
        let upload = try XCTUnwrap(memory.reserve(50, for: .requests, share: eve))
        XCTAssertEqual([eve.usedBytes, group.usedBytes], [400, 400])
        first.correct(to: 10)
        XCTAssertNotNil(memory.reserve(90, for: .responses, share: eve))
        XCTAssertEqual(eve.usedBytes, 60)
        withExtendedLifetime([first, upload]) {}
    }

    func testWaiterOfAFullShareDelaysOnlyThatShare() throws {
        let eve = share()
        let held = try XCTUnwrap(memory.reserve(90, for: .responses, share: eve))
        let large = waiter(for: 90, of: eve)
        XCTAssertNil(memory.reserve(1, for: .responses, share: eve), "it would overtake the waiter")
        XCTAssertNotNil(memory.reserve(90, for: .responses, share: share()))
        XCTAssertNotNil(memory.reserve(90, for: .responses))
        wait(for: [waiter(for: 90, of: share()).granted], timeout: 30)
        XCTAssertEqual(memory.waiterCount, 1)
        held.correct(to: 0)
        wait(for: [large.granted], timeout: 30)
    }

    func testFullGroupLeavesMemoryForOthers() throws {
        let held = try (1...3).map { _ in try XCTUnwrap(memory.reserve(100, for: .responses, share: share())) }
        let fourth = waiter(for: 100, of: share())
        XCTAssertNotNil(memory.reserve(100, for: .responses))
        XCTAssertEqual(memory.waiterCount, 1)
        held[0].correct(to: 0)
        wait(for: [fourth.granted], timeout: 30)
        withExtendedLifetime(held) {}
    }

    func testOnlyContentionBetweenSharesIsReportedAsPressure() throws {
        let pressure = XCTestExpectation()
        memory.onPressure { XCTFail("a share that is full by itself caused pressure") }
        let shares = [share(), share(), share()]
        let held = try shares.map { try XCTUnwrap(memory.reserve(100, for: .responses, share: $0)) }
        XCTAssertNil(memory.reserve(1, for: .responses, share: shares[0]))
        wait(for: [waiter(for: 1, of: shares[0], within: .milliseconds(150)).refused], timeout: 30)
        memory.onPressure { pressure.fulfill() }
        XCTAssertNil(memory.reserve(1, for: .responses, share: share()))
        wait(for: [pressure], timeout: 30)
        withExtendedLifetime(held) {}
    }
}
