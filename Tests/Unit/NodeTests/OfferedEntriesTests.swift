import TandemRaft
import XCTest

@testable import TandemNode

final class OfferedEntriesTests: XCTestCase {
    private let offered = OfferedEntries()

    private func offer(_ indexes: ClosedRange<UInt64>, bytes: Int = 1) {
        let payload = [UInt8](repeating: 0, count: bytes)
        offered.append(
            indexes.map {
                Entry(id: EntryID(term: 1, index: LogIndex($0)), kind: .command, payload: payload, chain: .empty)
            }
        )
    }

    private func take(_ first: LogIndex, _ last: LogIndex) -> [LogIndex] {
        offered.take(from: first, through: last).map(\.index)
    }

    func testTakingARangeReturnsOnlyTheEntriesContiguousWithItsStart() {
        for indexes: ClosedRange<UInt64> in [2...3, 4...6, 7...9, 11...11] { offer(indexes) }
        XCTAssertEqual(take(1, 20), [])
        XCTAssertEqual(take(5, 7), [5, 6, 7])
        XCTAssertEqual(take(8, 20), [8, 9])
        XCTAssertEqual(take(11, 20), [11])
    }

    func testFullQueueDropsOfferedEntries() {
        offer(1...1, bytes: 5 << 20)
        offer(2...2, bytes: 5 << 20)
        XCTAssertEqual(take(1, 2), [1])
        offer(3...3, bytes: 5 << 20)
        XCTAssertEqual(take(3, 3), [3])
    }
}
