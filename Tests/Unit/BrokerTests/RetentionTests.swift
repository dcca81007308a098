import XCTest

@testable import Messaging
@testable import TandemBroker

/// The encoding of retention directives, and their effect on the state machine.
final class RetentionTests: XCTestCase {
    private let policy = RetentionPolicy(maxAge: 1000, maxMessages: nil, maxBytes: 1 << 40)

    private func broker(messages: Int, after directives: [Directive] = []) -> Broker {
        var broker = Broker()
        for directive in directives { broker.apply(directive, at: broker.appliedIndex + 1) }
        for _ in 0..<messages { broker.recordMessage(at: broker.appliedIndex + 1) }
        return broker
    }

    func testDirectivesRoundTrip() throws {
        let directives = [Directive.retain(policy), .retain(RetentionPolicy()), .forget(through: 0x0102)]
        for directive in directives {
            let payload = directive.payload
            XCTAssertEqual(try Directive(payload: payload), directive)
            XCTAssertEqual(try Directive(payload: payload + [200, 1, 0, 0, 0, 7]), directive, "may be passed over")
            XCTAssertThrowsError(try Directive(payload: payload + [7, 1, 0, 0, 0, 7]), "must be known")
            for length in 0..<payload.count { XCTAssertThrowsError(try Directive(payload: Array(payload[..<length]))) }
        }
        XCTAssertEqual(directives[2].payload, [2, 2, 1, 0, 0, 0, 0, 0, 0])
        XCTAssertThrowsError(try Directive(payload: [9]))
    }

    func testForgetDirectiveDeletesOnlyEarlierMessages() {
        var broker = broker(messages: 5, after: [.retain(policy)])
        XCTAssertEqual(broker.retention, policy)
        XCTAssertEqual(broker.firstID, 2)
        broker.apply(.forget(through: 3), at: 7)
        XCTAssertEqual([broker.firstID, broker.forgottenThrough, broker.messageCount], [4, 3, 3])
        broker.apply(.forget(through: 2), at: 8)
        XCTAssertEqual(broker.firstID, 4, "nothing comes back")
        broker.apply(.forget(through: .max), at: 9)
        XCTAssertEqual([broker.forgottenThrough, broker.messageCount, broker.floor], [6, 0, 8])
        XCTAssertNil(broker.firstID)
        broker.recordMessage(at: 10)
        XCTAssertEqual(broker.firstID, 10, "what comes later is kept")
    }

    func testCheckpointPreservesRetentionState() throws {
        var broker = broker(messages: 5, after: [.retain(policy), .retain(RetentionPolicy())])
        broker.apply(.forget(through: 4), at: 8)
        XCTAssertEqual(try Broker(checkpoint: broker.encodedAsCheckpoint), broker)
    }

    /// A log may be trimmed at any entry, so a snapshot must have the policy in force at that entry.
    func testStateAtAnEarlierIndexHasThePolicyOfThatIndex() throws {
        var broker = broker(messages: 3, after: [.retain(policy)])
        broker.apply(.retain(RetentionPolicy()), at: 5)
        let policies: [(UInt64, RetentionPolicy?)] = [(0, nil), (1, policy), (4, policy), (5, RetentionPolicy())]
        for (index, expected) in policies {
            let earlier = broker.state(at: index, lastID: index > 1 ? min(index, 4) : nil, stamp: .zero)
            XCTAssertEqual(earlier.retention, expected, "at \(index)")
            let restored = try Broker(base: earlier.encodedAsBase)
            XCTAssertEqual(restored.retention, expected, "at \(index)")
            XCTAssertEqual(restored.appliedIndex, index)
        }
        broker.recordLogStart(after: 4)
        XCTAssertEqual(broker.state(at: 4, lastID: 4, stamp: .zero).retention, policy)
        broker.recordLogStart(after: 5)
        XCTAssertEqual(broker.retention, RetentionPolicy())
    }

    /// Earlier versions must be able to read the snapshot of a cluster that never set a policy.
    func testSnapshotWithoutPolicyUsesVersion1() {
        XCTAssertEqual(broker(messages: 1).encodedAsBase.first, 1)
        XCTAssertEqual(broker(messages: 1, after: [.retain(policy)]).encodedAsBase.first, 2)
    }

    func testShortDurationsRoundTripAndInvalidOnesAreRejected() {
        for (text, milliseconds) in [
            ("500ms", 500), ("20s", 20_000), ("10m", 600_000), ("2h", 7_200_000), ("7d", 604_800_000), ("0s", 0),
            ("3650d", 315_360_000_000),
        ] {
            let duration = Duration(shortForm: text)
            XCTAssertEqual(duration, .milliseconds(milliseconds), text)
            XCTAssertEqual(duration?.shortForm, text)
        }
        XCTAssertEqual(Duration(shortForm: "24h")?.shortForm, "1d")
        XCTAssertNil(Duration(shortForm: Duration.seconds(Int64.max).shortForm), "too long, but no crash")
        for text in ["", "7", "d", "7 d", "-7d", "+7d", "7D", "3651d", "99999999999999999999s", "٣s"] {
            XCTAssertNil(Duration(shortForm: text), text)
        }
    }
}
