import TandemBroker
import XCTest

@testable import TandemJetStream

/// Stored messages and their ids depend on these rules, so they must never change.
final class LayoutTests: XCTestCase {
    func testRecipientNameMapsToAFixedNATSSubject() {
        XCTAssertEqual(Mailbox(of: "bob", partitions: 16).subject, "tandem.13.Ym9i")
        XCTAssertEqual(Mailbox(of: "a.* >?\u{EB}", partitions: 256).subject, "tandem.132.YS4qID4_w6s")
    }

    func testIDsMapToSequenceNumbersAndBack() {
        for partition in [0, 1, 255].map(Partition.init(number:)) {
            XCTAssertEqual([partition.id(of: 0), partition.sequence(through: 0)], [0, 0])
            for sequence: UInt64 in [1, 2, 1 << 40] {
                let id = partition.id(of: sequence)
                XCTAssertEqual(id, sequence * 256 + UInt64(partition.number))
                XCTAssertEqual(Partition(holding: id), partition)
                XCTAssertEqual(
                    [id - 1, id, id + 255].map(partition.sequence(through:)),
                    [sequence - 1, sequence, sequence]
                )
            }
        }
    }

    func testConvertingNATSTimesToHybridTimestampsPreservesTheirOrder() throws {
        let fractions = ["", ".00000002", ".000999999", ".001", ".0015", ".999999999"]
        let stamps = try fractions.map {
            try XCTUnwrap(StoredMessage(sequence: 1, time: "2026-01-01T00:00:00\($0)Z", data: [])).stamp
        }
        XCTAssertEqual(stamps, Set(stamps).sorted())
        XCTAssertEqual(stamps.map { $0.timestamp.millisecondsSinceEpoch % 1000 }, [0, 0, 0, 1, 1, 999])
    }

    func testErrorMessagesHideCredentials() {
        let settings = NATSSettings(
            urls: ["nats://user:p@ss@a:1", "tls://token@b:2", "nats://c:3"],
            serverBytes: 1 << 30
        )
        XCTAssertEqual(settings.servers, "a:1, b:2, nats://c:3")
    }
}
