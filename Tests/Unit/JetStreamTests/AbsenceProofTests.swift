import XCTest

@testable import TandemJetStream

/// What the gateway remembers about the messages that a mailbox does not have.
final class AbsenceProofTests: XCTestCase {
    private func state(last: UInt64) -> StreamInfo.State {
        StreamInfo.State(
            messages: last,
            bytes: last * 100,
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
        XCTAssertNil(recent.nextSequence(for: 744, in: state(last: 1000)))
        XCTAssertNil(recent.sequences)
        XCTAssertEqual(recent.nextSequence(for: 745, in: state(last: 1000)), 745)
        recent.add(entries(745...1000, for: "carol"), from: 745)
        XCTAssertNil(recent.nextSequence(for: 744, in: state(last: 1100)))
        // The range has all earlier messages of this reader.
        XCTAssertEqual(recent.nextSequence(for: 745, in: state(last: 1256)), 1001)
        XCTAssertNil(recent.nextSequence(for: 1001, in: state(last: 1257)))
        XCTAssertEqual(recent.nextSequence(for: 1200, in: state(last: 1257)), 1200)
        XCTAssertEqual(recent.sequences, 1200..<1200)
    }

    func testEverEarlierReadersDoubleTheRangeUpToItsLimit() {
        var recent = RecentMessages()
        var starts: [UInt64] = []
        for reader in (UInt64(1)...951).reversed() {
            guard let start = recent.nextSequence(for: reader, in: state(last: 1000)) else { continue }
            recent.add(entries(start...1000, for: "carol"), from: start)
            starts.append(start)
        }
        XCTAssertEqual(starts, [951, 901, 801, 745])
    }

    func testOnlyServersThatReportAnUnreadableIndexAreAskedForIt() {
        var config = StreamConfiguration(Partition(number: 0), of: 1)
        for (version, isAsked) in ["2.12.3": false, "2.12.15": false, "2.14.0": true, "2.15.1": true, "3.0.0": true] {
            config.metadata = ["_nats.ver": version]
            XCTAssertEqual(ServerVersions.reportsUnreadableIndex(config), isAsked, version)
        }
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
