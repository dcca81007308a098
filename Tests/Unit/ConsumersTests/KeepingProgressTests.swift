import Messaging
import XCTest

@testable import Consumers

final class KeepingProgressTests: XCTestCase {
    private var state = ConsumerState()

    private func define(_ name: ExactText, after: UInt64, _ configure: (inout ConsumerSettings) -> Void) {
        var settings = ConsumerSettings()
        settings.keep = true
        configure(&settings)
        state.apply(ConsumerRecord([.create(name, settings), .seek(name, after: after)]), at: 1)
    }

    private func positions(_ recipients: ExactText...) -> [UInt64?] {
        var progress = KeepingProgress()
        return recipients.map { progress.of($0, in: state)?.after }
    }

    func testProgressFollowsChangesOfTheConsumersAndSurvivesEncoding() throws {
        define("one", after: 9) { $0.filter.recipient = "a1" }
        define("list", after: 7) { $0.filter.recipients = ["a2", "b"] }
        define("some", after: 8) { ($0.filter.recipientPrefix, $0.filter.sender) = ("a", "s") }
        XCTAssertEqual(positions("a1", "a2", "a3", "b", "c"), [8, 7, nil, 7, nil])
        define("all", after: 10) { $0.filter.recipientPrefix = "a" }
        XCTAssertEqual(positions("a1", "a3"), [8, 8])
        state.apply(.remove("some"), at: 2)
        define("list", after: 7) { ($0.filter.recipients, $0.keep) = (["a2", "b"], false) }
        XCTAssertEqual(positions("a1", "a2", "b"), [9, 10, nil])
        state = try ConsumerState(decoding: state.encoded[...])
        XCTAssertEqual(positions("a1", "a2", "b"), [9, 10, nil])
    }

    func testLookupVisitsOnlyTheConsumersOfItsRecipient() {
        let names = (1...1000).map { ExactText("q\($0)") }
        for name in names { define(name, after: 5) { $0.filter.recipient = name } }
        for name in names {
            XCTAssertEqual(state.keepingByRecipient.candidatesByFilter(recipient: name.text), [[name]])
            XCTAssertEqual(positions(name), [5])
        }
    }

    func testConsumersWithEqualRecipientsAreReadOnceForAllLookups() {
        for sender: ExactText? in [nil, "s"] {
            define(sender ?? "all", after: 5) { ($0.filter.recipientPrefix, $0.filter.sender) = ("q", sender) }
        }
        var progress = KeepingProgress()
        XCTAssertEqual(progress.of("q1", in: state)?.after, 5)
        // A second read would see this change.
        state.apply(.seek("s", after: 1), at: 2)
        XCTAssertEqual(progress.of("q2", in: state)?.after, 5)
    }
}
