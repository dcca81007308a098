import Foundation
import HTTPTypes
import ProcessTestSupport
import TandemClient
import TandemHTTPClient
import TandemHTTPTransport
import TandemTesting
import XCTest

/// A small tmpfs, which requires root.
struct SmallDisk {
    let path: URL

    /// - Throws: `XCTSkip` if this process may not mount file systems.
    static func make(mebibytes: Int) throws -> SmallDisk {
        let path = FileManager.default.temporaryDirectory.appendingPathComponent("tandem-disk-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: path, withIntermediateDirectories: true)
        do {
            try Shell.run(["mount", "-t", "tmpfs", "-o", "size=\(mebibytes)m,mode=700", "tmpfs", path.path])
        } catch let failure as Shell.Failure {
            try FileManager.default.removeItem(at: path)
            let reason = try PrivilegedFailure("mount a file system", errors: failure.description).skipReason()
            throw XCTSkip(reason)
        }
        return SmallDisk(path: path)
    }

    func remove() throws {
        try Shell.run(["umount", path.path])
        try FileManager.default.removeItem(at: path)
    }
}

/// While the disk is full, writes are rejected and reads continue. Writes resume once space is freed.
final class DiskFullTests: ChaosTestCase {
    private let http = HTTPClient(name: "disk-full")

    private var disk: SmallDisk?

    override func tearDown() async throws {
        http.close()
        try await super.tearDown()
        try disk?.remove()
    }

    func testWritesAreRejectedUntilSpaceIsFreed() async throws {
        let disk = try SmallDisk.make(mebibytes: 24)
        self.disk = disk
        let ballast = disk.path.appendingPathComponent("ballast")
        try Data(count: 12 << 20).write(to: ballast)
        let cluster = try await startCluster(
            nodes: 1,
            flags: ["--segment-size", "2MiB", "--reserve", "256KiB"],
            in: disk.path
        )
        let url = cluster.url(of: "a")

        var acknowledged: [String] = []
        var refusal: HTTPClientResponse?
        // 64 KiB each: the disk is full long before the last one.
        for number in 1...400 where refusal == nil {
            let response = try await send(number, to: url)
            if response.status == .created { acknowledged.append(content(number)) } else { refusal = response }
        }
        XCTAssertEqual(
            refusal?.status.code,
            507,
            refusal.map { String(decoding: $0.body, as: UTF8.self) } ?? "never full"
        )
        XCTAssertGreaterThan(acknowledged.count, 10)
        XCTAssertNotNil(cluster.processID(of: "a"), "the node goes on")
        let history = try await History.read(from: url)
        XCTAssertEqual(history.messages.map(\.content), acknowledged, "reads go on and show what was acknowledged")

        try FileManager.default.removeItem(at: ballast)
        let deadline = ContinuousClock.now + .seconds(30)
        var resumed = false
        while !resumed && ContinuousClock.now < deadline {
            resumed = try await send(1000, to: url).status == .created
            if !resumed { try await Task.sleep(for: .milliseconds(50)) }
        }
        XCTAssertTrue(resumed, "writes go on by themselves")
        let later = try await History.read(from: url)
        XCTAssertEqual(later.messages.map(\.content), acknowledged + [content(1000)])

        try await cluster.kill("a")
        try await cluster.restart("a")
        let restarted = try await History.read(from: url)
        XCTAssertEqual(restarted.messages, later.messages, "the same after a crash")
    }

    private func content(_ number: Int) -> String { "\(number) " + String(repeating: "x", count: 64 << 10) }

    private func send(_ number: Int, to url: String) async throws -> HTTPClientResponse {
        let body = try JSONEncoder().encode(["sender": "filler", "recipient": "disk", "content": content(number)])
        return try await http.send(
            HTTPClientRequest(
                method: .post,
                url: url + "/messages",
                headers: [.contentType: "application/json"],
                body: Array(body)
            )
        )
    }
}

/// Only the primary's disk is full.
final class FullPrimaryTests: ChaosTestCase {
    private var nodes: WanderingNodes?
    private var disk: SmallDisk?

    override func tearDown() async throws {
        await nodes?.stopAll(printingLogs: testRun?.totalFailureCount != 0)
        try disk?.remove()
    }

    func testPrimaryWithAFullDiskTransfersLeadership() async throws {
        let nodes = try WanderingNodes(ports: 3)
        self.nodes = nodes
        let disk = try SmallDisk.make(mebibytes: 8)
        self.disk = disk
        try FileManager.default.createSymbolicLink(at: nodes.data("a"), withDestinationURL: disk.path)
        let places = ["a": 0, "b": 1, "c": 2]
        for (id, place) in places {
            try await nodes.start(id, at: place, nodes.voters(places) + ["--segment-size", "1MiB"])
        }
        let client = nodes.client(0, 1, 2)
        let content = String(repeating: "x", count: 300_000)
        var stored = 0
        // 12 MB, more than the disk holds.
        try await nodes.eventually("all are stored") {
            if (try? await client.send(from: "filler", to: "disk", content: content)) != nil { stored += 1 }
            return stored == 40 ? true : nil
        }
        let leader = try await client.status(of: nodes.url(1)).leader?.id
        XCTAssertNotEqual(leader, "a")
        let problems = try await client.status(of: nodes.url(0)).problems.map(\.name)
        XCTAssertTrue(problems.contains("disk-full"), "\(problems)")
    }
}
