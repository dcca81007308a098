import TestSelection
import XCTest

@testable import Messaging
@testable import TandemBroker

final class RetainedMessagesTests: XCTestCase {
    /// A reference model that stores every entry.
    private struct Model {
        var entries: [(index: UInt64, isMessage: Bool)] = []
        var after: UInt64 = 0

        var kept: [UInt64] { entries.filter { $0.isMessage && $0.index > after }.map(\.index) }
        var lastAtFloor: UInt64 { entries.last { $0.isMessage && $0.index <= after }?.index ?? 0 }
    }

    func testRetainedMessagesMatchAReferenceModel() throws {
        try skipUnlessExhaustive()
        for seed in 1...40 as ClosedRange<UInt64> {
            var state = seed
            func draw(_ count: UInt64) -> UInt64 {
                state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
                return (state >> 33) % count
            }
            var kept = RetainedMessages()
            var model = Model()
            for _ in 0..<400 {
                if draw(seed * 4) == 0, kept.end > 0 {
                    let last = draw(kept.end) + 1
                    kept.forget(through: last)
                    model.after = max(model.after, last)
                } else {
                    let isMessage = draw(3) > 0 && kept.end / 70 != seed % 8
                    kept.add(isMessage: isMessage)
                    model.entries.append((kept.end, isMessage))
                }
                XCTAssertEqual(kept.count, UInt64(model.kept.count), "seed \(seed)")
                XCTAssertEqual(kept.first, model.kept.first, "seed \(seed)")
                XCTAssertEqual(kept.lastAtFloor, model.lastAtFloor, "seed \(seed)")
                let index = draw(kept.end + 1)
                XCTAssertEqual(kept.first(after: index), model.kept.first { $0 > index }, "seed \(seed)")
                let limit = draw(12) + 1
                var trimmed = kept
                trimmed.forget(through: kept.excess(over: limit))
                XCTAssertEqual(trimmed.count, min(kept.count, limit), "seed \(seed)")
            }
        }
    }

    func testLookupsCrossThePagesOfTheBitmap() {
        var kept = RetainedMessages()
        var ids: [UInt64] = []
        for index in 1...140_000 as ClosedRange<UInt64> {
            let isMessage = index % 50 != 0
            kept.add(isMessage: isMessage)
            if isMessage { ids.append(index) }
        }
        for floor in [0, 1000, 65_535, 65_550, 131_100, 139_990] as [UInt64] {
            kept.forget(through: floor)
            XCTAssertEqual(kept.count, 137_200 - (floor - floor / 50))
            XCTAssertEqual(kept.others.blockCount, Array(kept.others.blocks).count)
            for position in [1500, 64_224, 64_225, 64_226, 128_450, 128_451, 137_198] where ids[position] > floor {
                XCTAssertEqual(kept.first(after: ids[position]), ids[position + 1])
                XCTAssertEqual(kept.last(through: ids[position + 1] - 1), ids[position])
            }
        }
    }

    func testACheckpointTakesTwoBitsPerEntry() throws {
        var broker = Broker()
        for index in 1...64_000 as ClosedRange<UInt64> {
            if index % 3 == 0 { broker.recordMessage(at: index) } else { broker.advance(to: index, stamp: .zero) }
        }
        broker.apply(.forget(through: 1000), at: 64_001)
        XCTAssertLessThan(broker.encodedAsCheckpoint.count, 16_000)
        XCTAssertEqual(broker.checkpointBytes, broker.encodedAsCheckpoint.count, accuracy: 16)
        XCTAssertEqual(try Broker(checkpoint: broker.encodedAsCheckpoint), broker)
    }
}
