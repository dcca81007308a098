import TandemBroker
import TandemRaft
import XCTest

@testable import TandemNodeRuntime

final class OfferedEntriesTests: XCTestCase {
    private let offered = OfferedEntries()

    private func offer(_ indexes: ClosedRange<UInt64>, bytes: Int = 1) {
        let payload = [UInt8](repeating: 0, count: bytes)
        offered.append(indexes.map { entry($0, .command, payload) })
    }

    private func entry(_ index: UInt64, _ kind: Entry.Kind, _ payload: [UInt8]) -> Entry {
        Entry(id: EntryID(term: 1, index: LogIndex(index)), kind: kind, payload: payload, chain: .empty)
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

    func testLargeMessagesAreQueuedWithoutTheirContent() {
        var draft = Draft(sender: "a", recipient: "b", content: String(repeating: "x", count: 1 << 20))
        draft.expires = .after(.seconds(60))
        draft.group = "g"
        let payload = Command.unstampedPayload(of: draft)
        for index: UInt64 in 1...20 { offered.append([entry(index, .command, payload)]) }
        draft.content = ""
        let expected = (1...20).map { entry($0, .command, Command.unstampedPayload(of: draft)) }
        XCTAssertTrue(offered.take(from: 1, through: 20) == expected)
    }

    func testOtherLargeEntriesAreQueuedUnchanged() {
        let draft = Draft(sender: "a", recipient: "b", content: String(repeating: "x", count: 1 << 16))
        let payload = Command.unstampedPayload(of: draft)
        let entries = [entry(1, .record, payload), entry(2, .command, payload.dropLast())]
        offered.append(entries)
        XCTAssertTrue(offered.take(from: 1, through: 2) == entries)
    }

    func testFullQueueDropsOfferedEntries() {
        offer(1...1, bytes: 5 << 20)
        offer(2...2, bytes: 5 << 20)
        XCTAssertEqual(take(1, 2), [1])
        offer(3...3, bytes: 5 << 20)
        XCTAssertEqual(take(3, 3), [3])
    }
}
