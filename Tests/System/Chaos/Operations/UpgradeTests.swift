import Foundation
import ProcessTestSupport
import Raft
import TandemClient
import TandemTesting
import XCTest

/// Nodes of a released version are replaced by today's, one after the other and under load.
final class UpgradeTests: ChaosTestCase {
    private var nodes: WanderingNodes?

    override func tearDown() async throws {
        await nodes?.stopAll(printingLogs: testRun?.totalFailureCount != 0)
    }

    /// `Tests/Tools/phases/upgrade` builds the program.
    private func releasedProgram() throws -> String {
        guard let path = ProcessInfo.processInfo.environment["TANDEM_RELEASED"] else {
            throw XCTSkip("takes a released program, named by TANDEM_RELEASED: deploy/test upgrade")
        }
        return path
    }

    /// The newest format that the released program supports, from `Tests/Released/releases.txt`.
    private let releasedFormat =
        ProcessInfo.processInfo.environment["TANDEM_RELEASED_FORMAT"].flatMap { UInt8($0) } ?? 1

    func testThreeNodesAreUpgradedUnderLoad() async throws {
        let places = ["a": 0, "b": 1, "c": 2]
        try await upgrade(places, voters: 3)
    }

    func testAPairWithItsWitnessIsUpgradedUnderLoad() async throws {
        try await upgrade(["a": 0, "b": 1, "w": 2], voters: 2)
    }

    private func upgrade(_ places: [String: Int], voters: Int) async throws {
        let released = try releasedProgram()
        let nodes = try WanderingNodes(ports: 3)
        self.nodes = nodes
        let flags =
            nodes.voters(places.filter { $0.key != "w" })
            + (places["w"].map { ["--witness", "w=\(nodes.url($0))"] } ?? [])
        for (id, place) in places { try await nodes.start(id, at: place, flags, program: released) }
        let holders = places.filter { $0.key != "w" }.values.sorted()
        let urls = holders.map(nodes.url)
        let load = Load(on: urls)
        try await load.waitForAcknowledgements()

        func replace(_ id: String, program: String? = nil) async throws {
            let place = try XCTUnwrap(places[id])
            try await nodes.stop(id)
            try await nodes.start(id, at: place, flags, program: program)
            let client = nodes.client(place)
            try await nodes.eventually("\(id) has caught up") { () -> Bool? in
                guard let status = try? await client.status(of: nodes.url(place)), let leader = status.leader,
                    let first = try? await client.status(of: leader.url)
                else { return nil }
                return first.degraded || status.appliedIndex + 1000 < first.commitIndex ? nil : true
            }
            try await load.waitForAcknowledgements()
        }

        let order = places.keys.sorted()
        for id in order.dropLast() { try await replace(id) }
        // Until the last is new, each can go back.
        try await replace(order[0], program: released)
        try await replace(order[0])
        let client = nodes.client(places[order[0]] ?? 0)
        let before = try await client.status(of: nodes.url(places[order[0]] ?? 0))
        XCTAssertEqual(before.cluster.format, releasedFormat)
        try await replace(order[order.count - 1])
        for place in places.values {
            try await nodes.eventually("the next format is in force") {
                try await client.status(of: nodes.url(place)).cluster.format == Format.latest.rawValue ? true : nil
            }
        }
        try await load.waitForAcknowledgements()
        try await load.stop()
        let entries = load.ledger.entries
        print("\(places.count) nodes upgraded under load: \(load.summary)")
        XCTAssertEqual(entries.refused, [], "failed after every retry; \(load.summary)")
        let histories = try await urls.asyncMap { try await History.read(from: $0) }
        for history in histories {
            history.assertKeeps(load.ledger)
            XCTAssertEqual(history.messages, histories[0].messages)
        }

        // A downgrade is refused only if the format has changed.
        guard releasedFormat < Format.latest.rawValue else { return }
        try await nodes.stop(order[0])
        let files = try contents(of: nodes.data(order[0]).appendingPathComponent("log"))
        let old = try await nodes.start(order[0], at: places[order[0]] ?? 0, flags, program: released)
        let end = try await nodes.end(of: old)
        XCTAssertEqual(end, .exited(1))
        XCTAssertTrue(nodes.log(order[0]).contains("newer version of tandem"), nodes.log(order[0]))
        XCTAssertEqual(try contents(of: nodes.data(order[0]).appendingPathComponent("log")), files, "left as it was")
    }

    private func contents(of folder: URL) throws -> [String: Data] {
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.path)
        return Dictionary(
            uniqueKeysWithValues: try names.map { ($0, try Data(contentsOf: folder.appendingPathComponent($0))) }
        )
    }
}
