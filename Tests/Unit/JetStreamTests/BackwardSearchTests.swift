import XCTest

@testable import TandemJetStream

final class BackwardSearchTests: XCTestCase {
    /// A mailbox's sequence numbers in a stream.
    private struct Stream {
        var sequences: [UInt64]
        var messageBytes = 1

        func message(_ sequence: UInt64?) -> StoredMessage? {
            let data = [UInt8](repeating: 0, count: messageBytes)
            return sequence.map { StoredMessage(sequence: $0, milliseconds: 0, nanoseconds: 0, data: data) }
        }

        func first(from start: UInt64) -> StoredMessage? { message(sequences.first { $0 >= start }) }

        func search(_ range: ClosedRange<UInt64>, limit: Int = .max) -> (found: [UInt64], requests: Int) {
            var search = BackwardSearch(range, last: message(sequences.last))
            var found: [UInt64] = []
            var requests = 0
            while found.count < limit {
                switch search.next() {
                case .done: return (found, requests)
                case .message(let stored): found.append(stored.sequence)
                case .request(let start):
                    requests += 1
                    search.record(first(from: start), from: start)
                }
            }
            return (found, requests)
        }
    }

    /// Bursts of messages, with gaps of very different sizes.
    private func irregularSequences(seed: UInt64) -> [UInt64] {
        var state = seed
        func random(below limit: UInt64) -> UInt64 {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return (state >> 33) % limit
        }
        var sequences: [UInt64] = []
        for _ in 0..<random(below: 8) {
            let spacing: UInt64 = 1 << random(below: 8)
            var sequence = (sequences.last ?? 0) + random(below: 1 << random(below: 24))
            for _ in 0...random(below: 40) {
                sequence += 1 + random(below: spacing)
                sequences.append(sequence)
            }
        }
        return sequences
    }

    func testFindsEveryMessageOfARangeOnceAndInOrder() {
        for seed: UInt64 in 0..<200 {
            let sequences = irregularSequences(seed: seed)
            let stream = Stream(sequences: sequences, messageBytes: seed % 4 == 0 ? LargeReplyLimit.largeBytes : 1)
            let middle = sequences.dropFirst(sequences.count / 2).first ?? 5
            for range in [1...(1 << 40), 1...middle, middle...middle, (middle + 1)...(2 * middle), 1...(middle + 1)] {
                XCTAssertEqual(stream.search(range).found, sequences.filter(range.contains).reversed(), "seed \(seed)")
            }
        }
    }

    func testLaterMessagesOfOthersCostNothing() {
        let stream = Stream(sequences: (1...200).map { $0 * 40 })
        let requests = [10_000, 1_000_000, 1 << 40].map { stream.search(1...$0, limit: 31).requests }
        XCTAssertEqual(Set(requests).count, 1)
        XCTAssertLessThan(requests[0], 50)
    }

    func testRequestsGrowOnlyWithTheLogarithmOfGaps() {
        let spread = Stream(sequences: (1...100).map { $0 * 1_000_000 })
        let afterBurst = Stream(sequences: Array(1...2000) + [100_000_000])
        let few = Stream(sequences: [99_999_990, 100_000_000])
        XCTAssertLessThan(spread.search(1...100_000_000, limit: 31).requests, 60)
        XCTAssertLessThan(afterBurst.search(1...100_000_000, limit: 31).requests, 120)
        XCTAssertLessThan(few.search(1...100_000_000).requests, 10)
    }

    func testSkipsALargeMessageThatIsDeletedBeforeItsSecondRead() {
        var stream = Stream(sequences: [3, 5, 7, 10], messageBytes: LargeReplyLimit.largeBytes)
        var search = BackwardSearch(1...10, last: stream.message(10))
        var found: [UInt64] = []
        for _ in 0..<100 {
            switch search.next() {
            case .done: return XCTAssertEqual(found, [10, 7, 3])
            case .message(let stored):
                found.append(stored.sequence)
                if stored.sequence == 7 { stream.sequences = [3, 7, 10] }
            case .request(let start): search.record(stream.first(from: start), from: start)
            }
        }
        XCTFail("the search did not end")
    }
}
