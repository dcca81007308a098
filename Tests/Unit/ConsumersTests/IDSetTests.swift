import TandemRaft
import XCTest

@testable import TandemConsumers

final class IDSetTests: XCTestCase {
    func testRemovalsOfRangesMatchASetAndLeaveCopiesUnchanged() {
        for seed in 1...UInt64(20) {
            var random = SplitMix64(seed: seed)
            var (set, expected) = (IDSet(), Set<UInt64>())
            for _ in 0..<12 {
                for _ in 0..<random.next(below: 300) {
                    let id = 1 + random.next(below: 1000)
                    set.insert(id)
                    expected.insert(id)
                }
                let (copy, before) = (set, expected.sorted())
                let first = random.next(below: 1100)
                if random.next(below: 3) == 0 {
                    set.remove(through: first)
                    expected = expected.filter { $0 > first }
                } else {
                    let (range, step) = (first...first + random.next(below: 600), 1 + random.next(below: 3))
                    set.removeAll(in: range) { $0.isMultiple(of: step) }
                    expected = expected.filter { !(range.contains($0) && $0.isMultiple(of: step)) }
                }
                XCTAssertEqual(Array(set.ids()), expected.sorted(), "seed \(seed)")
                XCTAssertEqual(set.count, expected.count, "seed \(seed)")
                XCTAssertEqual(set.first(after: first), expected.filter { $0 > first }.min(), "seed \(seed)")
                XCTAssertEqual(Array(copy.ids()), before, "seed \(seed)")
            }
        }
    }

    func testLargeChunksAreSplitAndRemovedAtTheirBounds() {
        var set = IDSet.withLargeChunks()
        // The even ids fill two chunks, which the odd ones then split.
        let last: UInt64 = 4 * 8192
        for id in stride(from: 2, through: last, by: 2) { set.insert(id) }
        var unsplit = set
        let odd: [UInt64] = [1, last - 1]
        for id in odd { set.insert(id) }
        XCTAssertEqual(Array(set.ids()), (Array(unsplit.ids()) + odd).sorted())

        unsplit.remove(through: last / 2)
        XCTAssertEqual(unsplit.first, last / 2 + 2)
        XCTAssertEqual(unsplit.count, 8192)
        set.removeAll(in: 2...last - 1) { _ in true }
        XCTAssertEqual(Array(set.ids()), [1, last])
        set.remove(through: .max)
        XCTAssertTrue(set.isEmpty)
        XCTAssertNil(set.first)
    }
}
