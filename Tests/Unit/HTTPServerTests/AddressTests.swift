import XCTest

@testable import TandemHTTPServer

final class AddressTests: XCTestCase {
    private func address(_ text: String) throws -> IPAddress { try XCTUnwrap(IPAddress(text)) }

    func testNetworkContainsOnlyAddressesInItsRange() throws {
        for (text, inside, outside) in [
            ("10.0.0.0/8", "10.255.0.1", "11.0.0.0"), ("10.1.2.3", "::ffff:10.1.2.3", "10.1.2.2"),
            ("0.0.0.0/0", "192.0.2.1", "::1"), ("fd00::/8", "fdff::1", "fe00::"), ("::/0", "fd00::1", "10.0.0.1"),
        ] {
            XCTAssertEqual(IPNetwork(text)?.contains(try address(inside)), true, text)
            XCTAssertEqual(IPNetwork(text)?.contains(try address(outside)), false, text)
        }
        for text in ["", "/8", "10", "beef", "10.0.0.0/", "10.0.0.0/33", "::/129", "10.0.0.0/-1", "localhost"] {
            XCTAssertNil(IPNetwork(text), text)
        }
    }

    func testAddressesArePrintedInTheirStandardForm() throws {
        for text in ["192.0.2.1", "::1", "2001:db8::1:0:0:1", "ffff:ffff:ffff:ffff:ffff:ffff:ffff:fffe"] {
            XCTAssertEqual(try address(text).text, text)
        }
        XCTAssertEqual(try address("::ffff:10.1.2.3").text, "10.1.2.3")
    }

    func testIPv6SubnetSharesOneLimitAndGetsOnlyAFewConnectionsBeyondIt() throws {
        let limiter = AddressLimiter(limit: 1)
        var permits = try (1...20).compactMap { limiter.permit(for: try address("fd00::\($0)"), isSurplus: false) }
        XCTAssertEqual(permits.map(\.isOverLimit), [false] + Array(repeating: true, count: 8))
        XCTAssertEqual(limiter.permit(for: try address("fd00:0:0:1::1"), isSurplus: false)?.isOverLimit, false)
        permits.removeAll()
        XCTAssertEqual(limiter.permit(for: try address("fd00::1"), isSurplus: false)?.isOverLimit, false)
    }

    func testFairQueueServesAddressesRoundRobin() throws {
        var queue = FairQueue<Int>()
        for number in 1...3 { queue.add(number, from: try address("10.0.0.1"), isUrgent: number == 3) }
        queue.add(4, from: try address("10.0.0.2"))
        XCTAssertEqual((0..<5).map { _ in queue.next() }, [3, 4, 1, 2, nil])
    }
}
