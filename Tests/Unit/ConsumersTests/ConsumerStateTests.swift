import TandemBroker
import TandemCollections
import TandemRaft
import TestSelection
import XCTest

@testable import TandemConsumers

final class ConsumerStateTests: XCTestCase {
    private static let time = Timestamp(millisecondsSinceEpoch: 5000)

    /// Uses every change and every setting.
    private var record: ConsumerRecord {
        var settings = ConsumerSettings(recipient: "r", sender: "s")
        (settings.lease, settings.attempts, settings.backoff, settings.maxLeased) = (.seconds(1), 0, [.zero], 7)
        (settings.ordered, settings.keep, settings.paused, settings.deadTo) = (true, true, true, "d")
        (settings.push, settings.labels) = (.init(url: "http://h/", secrets: ["x", "y"]), ["a": "", "é": "2"])
        let open = OpenMessage.State.allCases.map {
            OpenMessage(
                id: 5 + UInt64($0.rawValue),
                state: $0,
                attempt: 2,
                stamp: HybridTimestamp(rawValue: 9),
                since: Self.time,
                until: Self.time,
                expires: Self.time,
                reason: "why"
            )
        }
        return ConsumerRecord([
            .create("q", settings), .create("m", ConsumerSettings(recipient: "m")), .create("x", settings),
            .open("x", open), .remove("x"), .seek("q", after: 1), .ackThrough("m", 3), .open("q", open),
            .advance("q", to: 7, gap: false), .releaseHold("q", through: 8), .close("q", [6], isAck: true),
            .schedule(Schedule(Draft(sender: "s", recipient: "r", content: "c"), due: Self.time)), .unschedule([1]),
            .requestErasure,
            .deleteMessage(4), .releaseHolds(from: 8, through: 9), .moved("q", [2, 3]), .pack("q", [7]),
            .schedule(Schedule(Draft(sender: "s", recipient: "r", content: "d"), due: .latest), isLogged: true),
        ])
    }

    func testOnlyTheNameOfARemovedConsumerWakesReadersWhenItIsCreated() {
        var state = ConsumerState()
        let settings = ConsumerSettings(recipient: "r")
        state.apply(ConsumerRecord([.create("a", settings), .remove("a"), .create("b", settings)]), at: 1)
        XCTAssertEqual(state.filterVersion.number, 0)
        state.apply(ConsumerRecord([.create("a", settings)]), at: 2)
        XCTAssertEqual(state.filterVersion.number, 1)
    }

    private var state: ConsumerState {
        var state = ConsumerState()
        for (offset, change) in record.changes.enumerated() { state.apply(change, at: 10 + UInt64(offset)) }
        return state
    }

    func testRecordsAndStateSurviveEncoding() throws {
        XCTAssertEqual(try ConsumerRecord(body: record.body[...]), record)
        var decoded = try ConsumerState(decoding: state.encoded[...])
        XCTAssertEqual(decoded, state)
        XCTAssertGreaterThanOrEqual(decoded.encodedSize, state.encoded.count)
        XCTAssertEqual(decoded["q"]?.counts, OpenCounts(leased: 1, waiting: 0, dead: 1))
        XCTAssertEqual(decoded.retentionHold?.after, 4)
        decoded.forget(through: 7)
        XCTAssertEqual(decoded.retentionHold?.after, 9)
        XCTAssertEqual(decoded["q"]?.gap, true)
        XCTAssertTrue(decoded.deleted.isEmpty)
        XCTAssertEqual(decoded.encodedSize, try ConsumerState(decoding: decoded.encoded[...]).encodedSize)
    }

    func testCorruptBytesAreRejectedOrDecodeToAUsableState() {
        let bytes = state.encoded
        for offset in bytes.indices {
            XCTAssertThrowsError(try ConsumerState(decoding: bytes[..<offset]))
            var corrupt = bytes
            corrupt[offset] ^= 0xFF
            guard let decoded = try? ConsumerState(decoding: corrupt[...]) else { continue }
            XCTAssertEqual(ConsumerSnapshot(decoded).consumers(limit: 9).count, decoded.consumerCount)
            XCTAssertLessThanOrEqual(decoded.encoded.count, decoded.encodedSize)
        }
    }

    func testChangesToAMissingConsumerAreIgnored() {
        var state = ConsumerState()
        state.apply(ConsumerRecord(Array(record.changes[3...10])), at: 1)
        XCTAssertEqual(state, ConsumerState())
    }

    func testConsumerTableAndSortedMapBehaveLikeADictionary() throws {
        try skipUnlessExhaustive()
        var random = SplitMix64(seed: 1)
        var (state, map, expected) = (ConsumerState(), SortedMap<String, UInt64>(), [String: UInt64]())
        for step in UInt64(1)...4000 {
            let name = "\(random.next(below: 1200))-mailbox"
            if random.next(below: 4) == 0 {
                state.apply(.remove(ExactText(name)), at: step)
                XCTAssertEqual(map.remove(name), expected.removeValue(forKey: name))
            } else {
                let settings = ConsumerSettings(sender: ExactText(String(step)))
                state.apply(ConsumerRecord([.create(.init(name), settings), .ackThrough(.init(name), step)]), at: step)
                XCTAssertEqual(map.set(name, step), expected.updateValue(step, forKey: name))
            }
        }
        let names = expected.keys.sorted()
        XCTAssertEqual(map.elements(after: "5").map { $0.key }, names.filter { $0 > "5" })
        for snapshot in [state, try ConsumerState(decoding: state.encoded[...])].map({ ConsumerSnapshot($0) }) {
            XCTAssertEqual(snapshot.consumers(limit: .max).map(\.after), names.map { expected[$0] })
            let page = snapshot.consumers(prefix: "1", after: ExactText(names[20]), limit: .max)
            XCTAssertEqual(page.map(\.name.text), names[21...].filter { $0.first == "1" })
        }
    }

    func testEncodedMailboxesAreSmallerThanTheirNames() {
        var state = ConsumerState()
        let names = (1...200).map { ExactText("user-\($0)@example.com") }
        state.apply(ConsumerRecord(names.map { .create($0, ConsumerSettings(recipient: $0)) }), at: 1)
        XCTAssertLessThan(state.encoded.count, names.map(\.text).joined().utf8.count)
    }

    func testNamesAreComparedByBytes() {
        var state = ConsumerState()
        state.apply(ConsumerRecord([.create("Zo\u{EB}", .init()), .create("Zoe\u{308}", .init())]), at: 1)
        XCTAssertEqual(state.consumerCount, 2)
    }

    func testLeaseRoundTripsAndInvalidTextIsRejected() {
        let lease = Lease(id: .max, stamp: HybridTimestamp(rawValue: .max))
        XCTAssertEqual(Lease(lease.description), lease)
        for text in ["1-1", "9-f", "10-10", "7-fffffffffffffff", "7-1000000000000000"] {
            XCTAssertEqual(Lease(text)?.description, text)
        }
        for text in ["", "-", "1", "1-", "-1", "0-1", "1-0", "1-g", "1-1-1", "1-\u{308}", "18446744073709551616-1"] {
            XCTAssertNil(Lease(text), text)
        }
    }

    func testFullStateRejectsOnlyRequestsThatGrowIt() {
        var state = state
        let draft = Draft(sender: "s", recipient: "r", content: String(repeating: "x", count: 1 << 20))
        let schedule = Schedule(draft, due: .latest)
        for number in UInt64(100)..<180 { state.apply(.schedule(schedule), at: number) }
        let dispatcher = ConsumerDispatcher(testing: state)
        dispatcher.begin(at: Self.time)
        let requests: [ConsumerRequest] = [
            .consumer("new", .put(.init())), .schedule([(draft, .after(.zero))]), .deleteMessage(8),
            .consumer("m", .ackThrough(9)), .cancelScheduled(100), .deleteMessage(8),
        ]
        for request in requests { _ = dispatcher.decide(request, for: 0) }
        XCTAssertEqual(
            dispatcher.takeBatch()?.replies.map(\.result),
            [.failure(.stateFull), .failure(.schedulesFull(recipient: "r"))]
                + Array(repeating: .success(.done), count: 4)
        )
    }

    func testANewPrimaryIndexesALargeStateInSteps() {
        var state = ConsumerState()
        let open = (UInt64(1)...1500).map {
            OpenMessage(id: $0, state: .leased, attempt: 1, stamp: .zero, since: Self.time, until: .latest)
        }
        for name: ExactText in ["a", "b"] {
            state.apply(ConsumerRecord([.create(name, .init()), .open(name, open)]), at: 1)
        }
        let dispatcher = ConsumerDispatcher(testing: state)
        dispatcher.begin(at: Self.time)
        XCTAssertFalse(dispatcher.timers.continueIndexing())
        XCTAssertTrue(dispatcher.timers.continueIndexing())
        XCTAssertEqual(dispatcher.tracker.index.deadlines.count, 3000)
    }

    func testALargeRedriveRunsInSteps() {
        var state = ConsumerState()
        let dead = (UInt64(1)...2100).map {
            OpenMessage(id: $0, state: .dead, attempt: 1, stamp: .zero, since: Self.time, until: Self.time)
        }
        state.apply(ConsumerRecord([.create("q", .init()), .open("q", dead)]), at: 1)
        let dispatcher = ConsumerDispatcher(testing: state)
        dispatcher.begin(at: Self.time)
        XCTAssertTrue(dispatcher.decide(.consumer("q", .redrive(ids: nil)), for: 1))
        let batches = (1...3).compactMap { _ in
            XCTAssertEqual(dispatcher.idleTime, .zero)
            dispatcher.advance()
            return dispatcher.takeBatch()
        }
        XCTAssertEqual(batches.map { $0.replies.map(\.result) }, [[], [.success(.count(2100))]])
        XCTAssertEqual(dispatcher.context.state["q"]?.counts.waiting, 2100)
    }

    func testTimersRestartWhenTheClockIsSetBack() {
        let dispatcher = ConsumerDispatcher(testing: state)
        dispatcher.begin(at: Timestamp(millisecondsSinceEpoch: 4999))
        dispatcher.advance()
        XCTAssertEqual(dispatcher.context.state["q"]?.counts.leased, 1)
        dispatcher.begin(at: Timestamp(millisecondsSinceEpoch: 1000))
        dispatcher.advance()
        XCTAssertEqual(dispatcher.context.state["q"]?.counts.leased, 0)
    }
}
