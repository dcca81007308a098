import ArgumentParser
import Foundation
import XCTest

@testable import TandemCommandSupport
@testable import tandem

final class MemoryOptionTests: XCTestCase {
    func testMemoryBudgetDependsOnCgroupLimitAndMessageSize() throws {
        let cases: [(flags: [String], cgroup: Int?, mebibytes: Int)] = [
            ([], nil, 512), ([], 256 << 20, 64), ([], 64 << 20, 49), (["--max-message", "16MiB"], nil, 769),
            (["--max-memory", "128MiB"], 256 << 20, 128),
        ]
        for (flags, cgroup, mebibytes) in cases {
            XCTAssertEqual(try RequestLimitOptions.parse(flags).memoryBudget(cgroupLimit: cgroup), mebibytes << 20)
        }
        XCTAssertThrowsError(try RequestLimitOptions.parse(["--max-memory", "10MiB"])) {
            XCTAssertTrue(RequestLimitOptions.message(for: $0).contains("at least 49MiB"))
        }
    }

    func testMemoryLimitLowersOnlyTheDefaultConnectionLimit() throws {
        let cases: [(flags: [String], cgroup: Int?, connections: Int)] = [
            ([], nil, 12_000), ([], 1 << 30, 12_000), ([], 256 << 20, 3072),
            (["--max-memory", "128MiB"], 384 << 20, 4096), (["--max-message", "16MiB"], 512 << 20, 4096),
            (["--connections-max", "10"], 1 << 30, 10), (["--connections-max", "50000"], 1 << 30, 50_000),
            (["--connections-max", "12000"], 512 << 20, 12_000), ([], 512 << 20, 6144),
        ]
        for (flags, cgroup, connections) in cases {
            XCTAssertEqual(try RequestLimitOptions.parse(flags).connectionLimit(cgroupLimit: cgroup), connections)
        }
    }

    func testLowestMemoryLimitOfTheCgroupAndItsAncestorsIsUsed() throws {
        let root = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
        addTeardownBlock { try FileManager.default.removeItem(at: root) }
        func write(_ text: String, to path: String) throws {
            let file = root.appendingPathComponent(path)
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(),
                withIntermediateDirectories: true
            )
            try Data(text.utf8).write(to: file)
        }
        try write("4:memory:/docker/1\n0::/slice/service\n", to: "proc/self/cgroup")
        try write("max\n", to: "sys/fs/cgroup/slice/service/memory.max")
        XCTAssertNil(ControlGroup.memoryLimit(root: root.path))
        try write("2000\n", to: "sys/fs/cgroup/slice/memory.max")
        XCTAssertEqual(ControlGroup.memoryLimit(root: root.path), 2000)
        try write("1000\n", to: "sys/fs/cgroup/memory/memory.limit_in_bytes")
        XCTAssertEqual(ControlGroup.memoryLimit(root: root.path), 1000)
    }

    /// The kernel reports a size of 0 for its files.
    func testReadingAProcFileReturnsItsLines() { XCTAssertFalse(ControlGroup.lines(of: "/proc/self/status").isEmpty) }
}
