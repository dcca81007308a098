import TandemBroker
import XCTest

@testable import TandemSimulation

/// The checker reports a rule exactly if the history violates it.
final class HistoryCheckerTests: XCTestCase {
    private var history = History()
    private var log: [RecordedMessage] = []

    override func setUp() {
        history = History()
        log = []
    }

    // MARK: Building histories

    private func send(_ count: Int = 1) -> Int { history.begin(.send(count: count), client: 0) }

    private func stamp(_ id: UInt64) -> HybridTimestamp { HybridTimestamp(rawValue: id * 10) }

    /// Puts an operation's messages into the log.
    private func store(_ operation: Int, at ids: UInt64...) {
        for (place, id) in ids.enumerated() {
            log.append(RecordedMessage(id: id, operation: operation, place: place, stamp: stamp(id)))
        }
    }

    private func acknowledge(_ operation: Int, _ ids: ClosedRange<UInt64>) {
        history.end(operation, .acknowledged(ids: ids, stamps: ids.map(stamp)))
    }

    private func acknowledged(_ ids: ClosedRange<UInt64>) {
        let operation = send(ids.count)
        for (place, id) in ids.enumerated() {
            log.append(RecordedMessage(id: id, operation: operation, place: place, stamp: stamp(id)))
        }
        acknowledge(operation, ids)
    }

    private func read(_ kind: ClientOperation.Kind, after: UInt64 = 0, through: UInt64, seeing ids: UInt64...) {
        let operation = history.begin(kind, client: 1)
        let messages = ids.compactMap { id in log.first { $0.id == id } }
        history.end(operation, .read(RecordedRead(after: after, through: through, messages: messages)))
    }

    /// All messages have the same recipient.
    private var checker: HistoryChecker {
        HistoryChecker(log: log) { [log] _, index in log.last { $0.id <= index }?.id ?? 0 }
    }

    private func send(ifLast id: UInt64) -> Int {
        history.begin(.send(count: 1), client: 2, condition: LastMessageCondition(recipient: "r", lastID: id))
    }

    private func assertRules(_ rules: Violation.Rule..., file: StaticString = #filePath, line: UInt = #line) {
        let found = checker.violations(of: history)
        XCTAssertEqual(Set(found.map(\.rule)), Set(rules), "\(found)", file: file, line: line)
    }

    // MARK: Conditional sends

    func testStoredConditionalSendMustFollowItsMessage() {
        acknowledged(2...2)
        let (winner, loser) = (send(ifLast: 2), send(ifLast: 2))
        store(winner, at: 4)
        acknowledge(winner, 4...4)
        assertRules()
        store(loser, at: 5)
        assertRules(.conditionIgnored)
    }

    func testRefusalMustNameAnotherCurrentMessage() {
        let cases: [(reported: UInt64, rules: [Violation.Rule])] = [
            (4, []), (2, [.staleRead]), (5, [.wronglyRefused]), (0, [.wronglyRefused, .staleRead]),
        ]
        for (reported, rules) in cases {
            setUp()
            acknowledged(2...2)
            acknowledged(4...4)
            history.end(send(ifLast: 0), .lastDiffers(lastID: reported))
            XCTAssertEqual(checker.violations(of: history).map(\.rule), rules, "\(reported)")
        }
    }

    func testRefusalMustNotNameAMessageThatIsSentLater() {
        history.end(send(ifLast: 0), .lastDiffers(lastID: 2))
        acknowledged(2...2)
        assertRules(.realTimeOrder)
    }

    // MARK: A valid history

    func testValidHistoryHasNoViolations() {
        acknowledged(2...2)
        acknowledged(4...6)
        let lost = send()
        history.end(lost, .unknown)
        let stored = send(2)
        store(stored, at: 7, 8)
        history.end(stored, .unknown)
        let pending = send()
        store(pending, at: 9)
        let refused = send()
        history.end(refused, .notAccepted)
        read(.linearizableRead, through: 6, seeing: 2, 4, 5, 6)
        read(.linearizableRead, after: 4, through: 8, seeing: 5, 6, 7, 8)
        read(.prefixRead(least: 2), through: 3, seeing: 2)
        assertRules()
    }

    // MARK: Messages

    func testDetectsAnIDAssignedTwice() {
        acknowledged(2...2)
        let other = send()
        acknowledge(other, 2...2)
        assertRules(.idGivenTwice, .acknowledgedMessageMissing)
    }

    func testDetectsAMissingAcknowledgedMessage() {
        acknowledge(send(), 2...2)
        assertRules(.acknowledgedMessageMissing)
    }

    func testDetectsAMessageStoredUnderADifferentIDThanWasAcknowledged() {
        let operation = send()
        store(operation, at: 3)
        acknowledge(operation, 2...2)
        assertRules(.acknowledgedMessageMoved)
    }

    func testDetectsADuplicateOfAnAcknowledgedMessage() {
        let operation = send()
        store(operation, at: 2)
        store(operation, at: 3)
        acknowledge(operation, 2...2)
        assertRules(.messageTwice)
    }

    func testDetectsARejectedMessageInTheLog() {
        let operation = send()
        history.end(operation, .notAccepted)
        store(operation, at: 2)
        assertRules(.refusedMessageAppears)
    }

    func testDetectsADuplicateOfAMessageWithUnknownOutcome() {
        let operation = send()
        history.end(operation, .unknown)
        store(operation, at: 2)
        store(operation, at: 3)
        assertRules(.unknownMessageTwice)
    }

    func testDetectsAPartialBatch() {
        let operation = send(3)
        history.end(operation, .unknown)
        store(operation, at: 2, 3)
        assertRules(.batchTorn)
    }

    func testDetectsANonContiguousBatch() {
        let operation = send(2)
        history.end(operation, .unknown)
        store(operation, at: 2, 4)
        assertRules(.batchTorn)
    }

    func testDetectsAPartialAcknowledgedBatch() {
        let operation = send(2)
        store(operation, at: 2)
        acknowledge(operation, 2...3)
        assertRules(.batchTorn)
    }

    func testDetectsATimestampThatDiffersFromTheResponse() {
        let operation = send()
        store(operation, at: 2)
        history.end(operation, .acknowledged(ids: 2...2, stamps: [stamp(3)]))
        assertRules(.stampDiffers)
    }

    func testDetectsDecreasingTimestamps() {
        let first = send()
        let second = send()
        log = [
            RecordedMessage(id: 2, operation: first, place: 0, stamp: stamp(9)),
            RecordedMessage(id: 3, operation: second, place: 0, stamp: stamp(8)),
        ]
        assertRules(.timestampGoesBack)
    }

    // MARK: Order

    func testDetectsAnAcknowledgedMessageOutOfRealTimeOrder() {
        let first = send()
        acknowledge(first, 5...5)
        let second = send()
        store(second, at: 4)
        store(first, at: 5)
        acknowledge(second, 4...4)
        assertRules(.realTimeOrder)
    }

    func testDetectsAMessageWithUnknownOutcomeOutOfRealTimeOrder() {
        let first = send()
        acknowledge(first, 5...5)
        let second = send()
        store(second, at: 4)
        store(first, at: 5)
        history.end(second, .unknown)
        assertRules(.realTimeOrder)
    }

    // MARK: Reads

    func testDetectsAReadThatSkipsAMessage() {
        acknowledged(2...2)
        acknowledged(3...3)
        read(.prefixRead(least: 0), through: 3, seeing: 3)
        assertRules(.readIsNoPrefix)
    }

    func testDetectsAReadOfAMessageNotInTheLog() {
        acknowledged(2...2)
        let operation = history.begin(.prefixRead(least: 0), client: 1)
        let invented = RecordedMessage(id: 3, operation: 77, place: 0, stamp: stamp(3))
        history.end(operation, .read(RecordedRead(after: 2, through: 3, messages: [invented])))
        assertRules(.readIsNoPrefix)
    }

    func testDetectsALinearizableReadThatMissesAnAcknowledgedMessage() {
        acknowledged(2...2)
        acknowledged(3...3)
        read(.linearizableRead, through: 2, seeing: 2)
        assertRules(.staleRead)
    }

    func testDetectsALinearizableReadThatSeesLessThanAnEarlierRead() {
        let pending = send()
        store(pending, at: 2)
        read(.prefixRead(least: 0), through: 2, seeing: 2)
        read(.linearizableRead, through: 1)
        assertRules(.staleRead)
    }

    func testDetectsAPrefixReadThatMissesItsMinimumID() {
        acknowledged(2...2)
        acknowledged(3...3)
        read(.prefixRead(least: 3), through: 2, seeing: 2)
        assertRules(.staleRead)
    }
}
