import XCTest

@testable import TandemJetStream

/// What the gateway concludes from a stream's `INFO`.
final class StreamStateTests: XCTestCase {
    private func info(first: Int = 1, last: Int = 100, maxMessages: Int = -1, silences: [Int] = []) throws -> StreamInfo
    {
        let replicas = silences.map { #"{"name":"follower","current":true,"active":\#($0 * 1_000_000)}"# }
        let reply = """
            {"config":{"name":"TANDEM_0","storage":"file","retention":"limits","num_replicas":3,
             "max_msgs":\(maxMessages)},
             "state":{"messages":1,"bytes":1,"first_seq":\(first),"last_seq":\(last)},
             "cluster":{"leader":"leader","replicas":[\(replicas.joined(separator: ","))]}}
            """
        return try XCTUnwrap(APIReply(apiJSON: Array(reply.utf8))?.info)
    }

    private func deletedThrough(_ info: StreamInfo, newest: RemovalMarks.Mark, _ marks: inout RemovalMarks) -> UInt64 {
        if marks.needsSearch(in: info) { marks.record(newest, in: info) }
        return marks.apply(to: info).state.deletedThrough
    }

    func testAMajorityCountsOnlyFollowersThatWereHeardInTime() throws {
        let cases: [(silences: [Int], isMajority: Bool)] = [
            ([500, 9000], true), ([1500, 9000], false), ([0, 0], false), ([500, 9000, 9000, 9000], false),
            ([500, 500, 9000, 9000], true), ([500, 9000, 9000], false),
        ]
        for (silences, isMajority) in cases {
            let info = try info(silences: silences)
            XCTAssertEqual(info.hasHeardMajority(within: .seconds(1)), isMajority, "\(silences)")
        }
    }

    func testTheStartBecomesTheMarkWhenTheLimitsAreRemoved() throws {
        var marks = RemovalMarks()
        let old = RemovalMarks.Mark(sequence: 50, through: 0)
        XCTAssertEqual(deletedThrough(try info(first: 5), newest: old, &marks), 0)
        XCTAssertEqual(deletedThrough(try info(first: 11, maxMessages: 90), newest: old, &marks), 10)
        XCTAssertEqual(deletedThrough(try info(first: 13), newest: old, &marks), 12)
        // Expiries move the start while the new mark is being stored.
        XCTAssertEqual(deletedThrough(try info(first: 20), newest: old, &marks), 12)
        XCTAssertEqual(marks.unstored, 12)
        XCTAssertEqual(deletedThrough(try info(first: 20), newest: .init(sequence: 101, through: 12), &marks), 12)
        XCTAssertNil(marks.unstored)
    }

    func testALateGatewayKeepsTheMarkThatAnotherHasRenewed() throws {
        var marks = RemovalMarks()
        let renewed = RemovalMarks.Mark(sequence: 101, through: 12)
        _ = marks.apply(to: try info(first: 11, maxMessages: 90))
        XCTAssertEqual(deletedThrough(try info(first: 40, last: 200), newest: renewed, &marks), 12)
        XCTAssertNil(marks.unstored)
    }

    func testOldServersAreRefused() throws {
        var config = try info().config
        for version in [nil, "2.11.9", "2.12.2", "2.12.2-RC.3"] {
            config.metadata = version.map { ["_nats.ver": $0] }
            XCTAssertThrowsError(try ServerVersions.requireSupported(by: config))
        }
        for version in ["2.12.3", "2.12.10", "2.14.0-dev", "3.0.0"] {
            config.metadata = ["_nats.ver": version]
            XCTAssertNoThrow(try ServerVersions.requireSupported(by: config))
        }
    }
}
