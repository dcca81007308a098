import XCTest

@testable import Messaging
@testable import TandemBroker

final class MessageSetTests: XCTestCase {
    private struct Sample {
        let envelope: Envelope
        let id: UInt64
    }

    private var seed: UInt64 = 125
    private let names = ["a", "a.1", "a.2", "b"]
    private let groups = ["", "g"]

    private func pick<Value>(_ values: [Value]) -> Value {
        seed = seed &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return values[Int(seed >> 33) % values.count]
    }

    private func randomFilter() -> MessageFilter {
        var filter = MessageFilter(sender: pick([nil, nil, "ann"]))
        switch pick([0, 1, 2, 3]) {
        case 0: filter.recipient = ExactText(pick(names))
        case 1: filter.recipients = [ExactText(pick(["a", "a.1"])), ExactText(pick(["a.2", "b"]))]
        case 2: filter.recipientPrefix = ExactText(pick(["a", "a."]))
        default: break
        }
        filter.match = pick([[:], [:], ["k": ["x"]], ["k": ["x", "y"]]])
        return filter
    }

    private func randomSet(depth: Int, hasPosition: Bool = false) -> MessageSet {
        let lane = LaneKey(group: ExactText(pick(groups)), priority: LaneKey.usualPriority)
        let position = QueuePosition(frontier: 3, cursors: [lane.fingerprint: pick([0, 1])], pending: [pick([1, 2])])
        let exceptions = (0..<pick(Array(0...depth))).map { _ in
            randomSet(depth: depth - 1, hasPosition: pick([true, false]))
        }
        return MessageSet(randomFilter(), passedBy: hasPosition ? position : nil, except: exceptions)
    }

    private func randomSample() -> Sample {
        var draft = Draft(sender: pick(["ann", "bob"]), recipient: pick(names + ["c"]), content: "")
        draft.attributes = ["k": pick(["x", "y", "z"])]
        draft.group = pick([nil, "g"])
        return Sample(envelope: draft.envelope, id: pick([1, 2, 3, 4]))
    }

    func testSetOperationsAreExactForSeededSets() {
        let samples = (0..<60).map { _ in randomSample() }
        for _ in 0..<300 {
            let (left, right, filter) = (randomSet(depth: 2), randomSet(depth: 2), randomFilter())
            let union = MessageSet.union([left, right], within: randomFilter())
            let (difference, narrowed) = (left.subtracting(right), left.narrowed(to: filter))
            let intersection = left.intersection(right)
            let simplified = union?.simplified
            var periodic = MessageFilter()
            periodic.periods = [.init(messages: union, through: 4)]
            let segment = periodic.segments(through: 4).first?.filter
            for sample in samples {
                func has(_ set: MessageSet?) -> Bool { set?.contains(sample.envelope, id: sample.id) == true }
                let isInEither = has(left) || has(right)
                XCTAssertEqual([has(union), has(simplified)], [isInEither, isInEither])
                XCTAssertEqual(has(difference), has(left) && !has(right))
                XCTAssertEqual(has(intersection), has(left) && has(right))
                XCTAssertEqual(has(narrowed), has(left) && filter.matches(sample.envelope))
                XCTAssertEqual(periodic.matches(sample.envelope, id: sample.id), isInEither)
                XCTAssertEqual(segment?.matches(sample.envelope, id: sample.id) == true, isInEither)
            }
        }
    }

    func testSplittingAndMergingASetDoesNotMakeItGrow() {
        let filters = names.map { MessageFilter(recipient: $0) }
        let parts = zip(UInt64(1)..., filters).map { frontier, filter in
            MessageSet(filter, except: [MessageSet(filter, passedBy: QueuePosition(frontier: frontier))])
        }
        let merged = MessageSet.union(parts)
        XCTAssertEqual(filters.map { merged?.narrowed(to: $0) }, parts)
    }

    func testAPositionHasPassedTheIDsUpToTheCursorOfTheirLane() {
        let lane = LaneKey(group: "g", priority: 1)
        let position = QueuePosition(frontier: 5, cursors: [lane.fingerprint: 2], pending: [1])
        XCTAssertEqual((1...6).filter { position.hasPassed($0, in: lane) }, [2])
        XCTAssertEqual((1...6).filter { position.hasPassed($0, in: .plain) }, [2, 3, 4, 5])
    }
}
