import TandemBroker
import TandemConsumers
import TandemSharedAPI
import XCTest

@testable import TandemJetStream

final class QueueMappingTests: XCTestCase {
    private func settings(_ json: String, changing base: ConsumerSettings? = nil) throws -> ConsumerSettings {
        let fields = try JSONFields(body: Array(json.utf8), names: SettingsPatch.fieldNames, example: "{}")
        return try ConsumerSettings(fields, of: "jobs", current: base, isPatch: base != nil, retriesForever: true)
    }

    func testSettingsThatNATSCannotGuaranteeAreRejectedByName() {
        for (members, name) in [
            (#""sender":"a""#, "sender"), (#""match":{"a":"b"}"#, "match"), (#""ordered":true"#, "ordered"),
            (#""maxLeasedPerGroup":1"#, "maxLeasedPerGroup"), (#""push":{}"#, "push"),
            (#""recipients":["a"]"#, "recipients"), (#""recipientPrefix":"a""#, "recipientPrefix"),
            (#""delay":"1s""#, "delay"), (#""lease":"0s""#, "lease"),
        ] {
            XCTAssertThrowsError(try settings(#"{"recipient":"jobs",\#(members)}"#)) {
                XCTAssertEqual(($0 as? Problem)?.detail.contains(name), true, "\($0)")
            }
        }
        XCTAssertThrowsError(try settings("{}"))
    }

    func testPutEndsAPauseOnlyIfItSaysSo() throws {
        let current = try settings(#"{"recipient":"jobs","paused":true,"keep":true}"#)
        for (members, expected) in [("", true), (#","paused":false,"keep":false"#, false)] {
            let body = Array(#"{"recipient":"jobs"\#(members)}"#.utf8)
            let fields = try JSONFields(body: body, names: SettingsPatch.fieldNames, example: "{}")
            let new = try ConsumerSettings(fields, of: "jobs", current: current, isPatch: false, retriesForever: true)
            XCTAssertEqual([new.paused, new.keep], [expected, expected])
        }
    }

    func testLimitedAttemptsSurviveWithoutDeadTo() throws {
        XCTAssertEqual(try settings(#"{"recipient":"jobs"}"#).attempts, 0)
        let limited = try settings(#"{"recipient":"jobs","deadTo":"failed","maxLeased":5}"#)
        XCTAssertEqual([limited.isLast(attempt: 9), limited.isLast(attempt: 10)], [false, true])
        let patched = try settings(#"{"deadTo":null}"#, changing: limited)
        XCTAssertEqual([patched.attempts, patched.maxLeased], [10, 5])
        XCTAssertEqual(patched.deadTo, "jobs.dead")
        XCTAssertEqual(try settings(#"{"recipient":"jobs","attempts":3}"#).deadTo, "jobs.dead")
        XCTAssertThrowsError(try settings(#"{"recipient":"jobs.dead","attempts":3}"#))
    }

    func testALeaseRestoresTheDeliveryOfEitherAckSubject() throws {
        let partition = Partition(number: 7)
        for prefix in ["$JS.ACK", "$JS.ACK.domain.ACCOUNT"] {
            let subject = "\(prefix).TANDEM_7.tandem-1.3.900.1200.1767225600001500000.42"
            let (delivery, time) = try XCTUnwrap(Delivery.parse(ackSubject: subject))
            XCTAssertEqual(delivery, Delivery(sequence: 900, number: 1200, count: 3))
            XCTAssertEqual(time, 1_767_225_600_001_500_000)
            let lease = try XCTUnwrap(Lease(delivery.lease(in: partition).description))
            XCTAssertEqual(Delivery(lease, in: partition), delivery)
            XCTAssertNil(Delivery(lease, in: Partition(number: 6)))
        }
        XCTAssertNil(Delivery.parse(ackSubject: "$JS.ACK.TANDEM_7.name.x.1.1.1.1"))
    }

    func testReleasedDeliveriesAreNoAttempts() {
        func attempt(_ count: Int, after release: AttemptLog.Record?) -> Int {
            AttemptLog.Attempt(Delivery(sequence: 1, number: 1, count: count), after: release).number
        }
        XCTAssertEqual(attempt(3, after: nil), 3)
        // The fifth delivery was the second attempt. After a failover, NATS can repeat a count.
        XCTAssertEqual([4, 5, 6, 7].map { attempt($0, after: .init(count: 5, attempt: 2)) }, [2, 2, 2, 3])
    }

    func testConsumerNamesMapToFixedNATSNames() {
        XCTAssertEqual(Queue.durableName(of: ExactText("jobs-1")), "tandem-jobs-1")
        XCTAssertEqual(Queue.durableName(of: ExactText("a.b")), "tandem_2e7336dc8eba87ef472df568c35482ab")
    }
}
