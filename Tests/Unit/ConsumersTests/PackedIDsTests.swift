import TandemCoding
import TandemRaft
import XCTest

@testable import TandemConsumers

final class PackedIDsTests: XCTestCase {
    func testPackedIDsMatchADictionaryUnderRandomOperations() throws {
        var random = SplitMix64(seed: 1)
        var set = PackedIDs()
        var expected: [UInt64: PackedIDs.Row] = [:]
        for _ in 1...4000 {
            let id = 1 + 16 * random.next(below: 2000) + random.next(below: 2) * 15
            XCTAssertEqual(set.remove(id), expected.removeValue(forKey: id))
            guard random.next(below: 10) < 7 else { continue }
            let second = UInt32.max - UInt32(random.next(below: 500))
            let row = PackedIDs.Row(second: second, id: id, tag: PackedIDs.tagMax - UInt32(id % 3))
            set.insert(row)
            expected[id] = row
        }
        set.remove(through: 5000)
        let byTime = expected.values.filter { $0.id > 5000 }.sorted()
        let byID = byTime.sorted { $0.id < $1.id }
        var bytes: [UInt8] = []
        set.encode(into: &bytes)
        XCTAssertEqual(bytes.count, 4 + set.encodedSize)
        var reader = ByteReader(bytes[...])
        for var set in [set, try PackedIDs(from: &reader)] {
            XCTAssertEqual(set.rows(limit: .max), byID)
            XCTAssertEqual(set.rows(after: 8192, limit: 9), Array(byID.filter { $0.id > 8192 }.prefix(9)))
            XCTAssertEqual(set.rows(tag: PackedIDs.tagMax, limit: .max), byID.filter { $0.id % 3 == 0 })
            XCTAssertEqual(set.earliest(from: byTime[50], through: .max, limit: 20), Array(byTime[50..<70]))
            let last = byTime[99].second
            XCTAssertEqual(set.earliest(through: last, limit: 9999), byTime.filter { $0.second <= last })
            for row in byTime {
                XCTAssertEqual(set.earliestSecond, row.second)
                set.remove(row.id)
            }
            XCTAssertEqual(set.encodedSize, 0)
        }
    }
}
