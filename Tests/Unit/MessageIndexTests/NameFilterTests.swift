import TandemBroker
import XCTest

@testable import TandemMessageIndex

final class NameFilterTests: XCTestCase {
    /// With other bits, an upgrade or a rollback would skip shards that have matches.
    func testFilterHasTheBitsOfReleasedVersions() {
        let bytes = NameFilter(hashes: ["bob", "Zoë"].map { NameFilter.hash($0.utf8) }).bytes
        let bits = (0..<8 * bytes.count).filter { bytes[$0 / 8] & (1 << ($0 % 8)) != 0 }
        XCTAssertEqual(bytes.count, 34)
        XCTAssertEqual(bits, [43, 53, 71, 93, 174, 184, 194, 196, 218, 240])
    }

    func testFullFilterKeepsItsSizeAndRejectsMostOtherNames() {
        let hashes = (0..<UInt32(250_000)).map { $0 &* 2_654_435_761 }
        let filter = NameFilter(hashes: hashes + [NameFilter.hash("bob".utf8)])
        XCTAssertEqual(filter.bytes.count, NameFilter.bytesMax)
        XCTAssertTrue(filter.mayContain("bob"))
        XCTAssertLessThan((0..<1000).count { filter.mayContain(ExactText("other\($0)")) }, 50)
    }

    func testShardWithTooManyNamesHasNoFilter() {
        let filter = NameFilter(hashes: Array(repeating: 0, count: NameFilter.namesMax + 1))
        XCTAssertEqual(filter.bytes, [])
        XCTAssertTrue(filter.mayContain("bob"))
    }
}
