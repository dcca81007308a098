import Foundation
import TandemClient
import TandemFormat
import TandemRaft
import TandemTesting
import XCTest

/// Tests that replace the nodes of a released version with current ones. `deploy/test upgrade` runs them.
class UpgradeTestCase: ChaosTestCase {
    static let three: [String] = ["a", "b", "c"]
    static let pairWithWitness: [String] = ["a", "b", "w"]

    private var started: WanderingNodes?
    private var ids: [String] = []
    private var flags: [String] = []
    /// The path of the released program.
    private(set) var released: String = ""
    /// The newest format that the released program supports, from `Tests/Released/releases.txt`.
    private(set) var releasedFormat: UInt8 = 0

    override func setUp() async throws {
        try await super.setUp()
        let environment = ProcessInfo.processInfo.environment
        guard let path = environment["TANDEM_RELEASED"] else {
            throw XCTSkip("another phase: deploy/test upgrade sets TANDEM_RELEASED")
        }
        released = path
        releasedFormat = try XCTUnwrap(environment["TANDEM_RELEASED_FORMAT"].flatMap { UInt8($0) })
    }

    override func tearDown() async throws {
        await started?.stopAll(printingLogs: testRun?.totalFailureCount != 0)
    }

    /// Starts a cluster of the released version. A node's place is its index in `ids`, and `w` is the witness.
    func startReleased(_ ids: [String], secured: Bool = false) async throws -> WanderingNodes {
        let nodes = try WanderingNodes(ports: ids.count + 1)
        started = nodes
        self.ids = ids
        // At this distance, a primary pipelines its appends.
        if ids == Self.three { nodes.link = "4,4" }
        if secured { flags = try nodes.secure(with: released) }
        for (place, id) in ids.enumerated() {
            flags += [id == "w" ? "--witness" : "--voter", "\(id)=\(nodes.url(place))"]
        }
        if ids.contains("w") { flags += ["--min-copies", "1"] }
        for (place, id) in ids.enumerated() { try await nodes.start(id, at: place, flags, program: released) }
        return nodes
    }

    /// The options with which the current version stays at the released format. It needs none if that is the latest.
    var hold: [String] { releasedFormat < Format.latest.rawValue ? ["--max-format", "\(releasedFormat)"] : [] }

    /// The place of a node that is no member of the cluster.
    var sparePlace: Int { ids.count }

    /// Upgrades every node with `hold`, and then rolls every node back.
    ///
    /// - Parameters:
    ///   - progress: waits until the clients have made progress; called after each step.
    ///   - whileUpgraded: called when all nodes run the current version.
    func upgradeAndRollBack(
        _ nodes: WanderingNodes,
        progress: () async throws -> Void,
        whileUpgraded: () async throws -> Void = {}
    ) async throws {
        try await progress()
        for place in ids.indices {
            try await replace(place, of: nodes, with: nil, adding: hold)
            try await progress()
        }
        try await whileUpgraded()
        let upgraded = try await nodes.client(0).status(of: nodes.url(0))
        XCTAssertEqual(upgraded.cluster.format, releasedFormat)
        for place in ids.indices {
            try await replace(place, of: nodes, with: released)
            try await progress()
        }
    }

    /// Upgrades one node at a time, without `hold`, and rolls one back in between.
    ///
    /// - Parameters:
    ///   - progress: waits until the clients have made progress; called after each step.
    ///   - whileMixed: called when only the last node runs the released version.
    func upgrade(
        _ nodes: WanderingNodes,
        progress: () async throws -> Void,
        whileMixed: () async throws -> Void = {}
    ) async throws {
        let last = ids.count - 1
        let steps: [(place: Int, program: String?)] = (0..<last).map { ($0, nil) } + [(0, released), (0, nil)]
        try await progress()
        for step in steps {
            try await replace(step.place, of: nodes, with: step.program)
            try await progress()
        }
        let mixed = try await nodes.client(0).status(of: nodes.url(0))
        XCTAssertEqual(mixed.cluster.format, releasedFormat)
        try await whileMixed()
        try await replace(last, of: nodes, with: nil)
        for place in ids.indices {
            let client = nodes.client(place)
            try await nodes.eventually("the latest format is active") {
                try await client.status(of: nodes.url(place)).cluster.format == Format.latest.rawValue ? true : nil
            }
        }
        try await progress()
    }

    private func replace(
        _ place: Int,
        of nodes: WanderingNodes,
        with program: String?,
        adding options: [String] = []
    ) async throws {
        try await nodes.stop(ids[place])
        try await nodes.start(ids[place], at: place, flags + options, program: program)
        let client = nodes.client(place)
        try await nodes.eventually("\(ids[place]) has caught up") { () -> Bool? in
            guard let status = try? await client.status(of: nodes.url(place)), let leader = status.leader,
                let primary = try? await client.status(of: leader.url)
            else { return nil }
            return primary.degraded || status.appliedIndex + 1000 < primary.commitIndex ? nil : true
        }
    }

    /// After a format change, the released version must exit without changing the log.
    func assertRollbackIsRefused(_ nodes: WanderingNodes) async throws {
        guard releasedFormat < Format.latest.rawValue else { return }
        try await nodes.stop(ids[0])
        let folder = nodes.data(ids[0]).appendingPathComponent("log")
        let files = try contents(of: folder)
        let end = try await nodes.end(of: nodes.start(ids[0], at: 0, flags, program: released))
        XCTAssertEqual(end, .exited(1))
        let log = nodes.log(ids[0])
        XCTAssertTrue(log.contains(/newer (version of tandem|release)/), log)
        XCTAssertEqual(try contents(of: folder), files, "the log changed")
    }

    private func contents(of folder: URL) throws -> [String: Data] {
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.path)
        return Dictionary(
            uniqueKeysWithValues: try names.map { ($0, try Data(contentsOf: folder.appendingPathComponent($0))) }
        )
    }
}
