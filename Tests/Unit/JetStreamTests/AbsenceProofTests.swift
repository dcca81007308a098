import XCTest

@testable import TandemJetStream

/// What the gateway remembers about the messages that a mailbox does not have.
final class AbsenceProofTests: XCTestCase {
    /// Its last eight messages are near the end.
    private func state(last: UInt64) -> StreamInfo.State {
        StreamInfo.State(
            messages: last,
            bytes: last << 20,
            firstSeq: 1,
            lastSeq: last,
            numDeleted: nil,
            consumerCount: nil,
            subjects: nil
        )
    }

    private func entries(_ sequences: ClosedRange<UInt64>, for subject: String) -> [RecentMessages.Entry] {
        sequences.map { RecentMessages.Entry(sequence: $0, subject: subject) }
    }

    func testEmptyRangesJoinOnlyWithoutAGap() {
        var quiet = QuietMailboxes()
        let steps: [(recorded: ClosedRange<UInt64>, known: ClosedRange<UInt64>)] = [
            (10...20, 10...20), (21...30, 10...30), (5...12, 5...30), (1...3, 5...30), (32...40, 32...40),
        ]
        for step in steps {
            quiet.record(step.recorded, for: "bob")
            XCTAssertEqual(quiet.emptyRange(of: "bob"), step.known)
        }
        XCTAssertNil(quiet.emptyRange(of: "carol"))
    }

    func testOnlyARangeThatWasReadProvesAbsence() {
        var recent = RecentMessages()
        XCTAssertFalse(recent.provesAbsence(of: "bob", in: 95...100))
        XCTAssertEqual(recent.nextSequence(for: 95, in: state(last: 100)), 95)
        recent.add(entries(95...96, for: "bob"), from: 95)
        recent.add(entries(98...100, for: "carol"), from: 98)
        XCTAssertFalse(recent.provesAbsence(of: "bob", in: 97...100))
        recent.add(entries(97...100, for: "carol"), from: 97)
        XCTAssertTrue(recent.provesAbsence(of: "bob", in: 97...100))
        XCTAssertFalse(recent.provesAbsence(of: "bob", in: 96...100))
        XCTAssertFalse(recent.provesAbsence(of: "bob", in: 97...101))
        XCTAssertFalse(recent.provesAbsence(of: "dave", in: 94...100))
    }

    func testReadsStayNearTheEnd() {
        var recent = RecentMessages()
        XCTAssertNil(recent.nextSequence(for: 1, in: state(last: 100)))
        XCTAssertEqual(recent.nextSequence(for: 1, in: state(last: 105)), 101)
        recent.add(entries(101...105, for: "carol"), from: 101)
        XCTAssertEqual(recent.nextSequence(for: 107, in: state(last: 107)), 106)
        XCTAssertEqual(recent.nextSequence(for: 100, in: state(last: 107)), 100)
        XCTAssertNil(recent.nextSequence(for: 100, in: state(last: 200)))
        XCTAssertEqual(recent.sequences, 201..<201)
    }

    func testEverEarlierReadersDoubleTheRangeUpToItsLimit() {
        var recent = RecentMessages()
        var starts: [UInt64] = []
        for reader: UInt64 in [99, 98, 97, 96, 95, 94, 93, 92] {
            guard let start = recent.nextSequence(for: reader, in: state(last: 100)) else { continue }
            recent.add(entries(start...100, for: "carol"), from: start)
            starts.append(start)
        }
        XCTAssertEqual(starts, [99, 97, 93])
    }

    func testAForgottenSubjectIsNotProvenAbsent() {
        let last = UInt64(RecentMessages.subjectsMax) + 1
        var recent = RecentMessages()
        XCTAssertEqual(recent.nextSequence(for: 1, in: state(last: 1)), 1)
        recent.add((1...last).map { RecentMessages.Entry(sequence: $0, subject: String($0)) }, from: 1)
        XCTAssertFalse(recent.provesAbsence(of: "1", in: 1...last))
        XCTAssertTrue(recent.provesAbsence(of: "1", in: last - 1000...last))
    }
}
