import Foundation
import TandemTesting
import XCTest

/// Tests that run the program with `Tests/Tools/failing-calls.c`, which describes each fault.
class FailingCallTestCase: WebhookTestCase {
    enum Call: String {
        case stat, realpath, send, thread
    }

    private static let source = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
        .appendingPathComponent("../../../Tools/failing-calls.c").standardized.path

    let directory = FileManager.default.temporaryDirectory.appendingPathComponent("tandem-calls-\(UUID())").path

    /// Runs the command that follows it with the library.
    var launcher: [String] { ["/usr/bin/env", "LD_PRELOAD=\(directory)/calls.so", "FAILING_CALLS=\(directory)"] }
    /// Runs the first node with the library.
    var places: [String: NodePlace] { ["a": NodePlace(host: "127.0.0.1", launcher: launcher)] }

    override func setUp() async throws {
        try await super.setUp()
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        addTeardownBlock { [directory] in try FileManager.default.removeItem(atPath: directory) }
        try Shell.run(["gcc", "-shared", "-fPIC", "-o", "\(directory)/calls.so", Self.source])
    }

    func startFailing(_ call: Call, matching text: String = "all") throws {
        try FileManager.default.createSymbolicLink(atPath: "\(directory)/\(call)", withDestinationPath: text)
    }

    func stopFailing(_ call: Call) throws { try FileManager.default.removeItem(atPath: "\(directory)/\(call)") }

    /// Waits until a call has failed `count` times in the first node, which must keep running.
    func waitForFailures(of call: Call, count: Int, in cluster: ThrowawayCluster) async throws {
        try await eventually("\(count) failures of \(call)") {
            _ = try XCTUnwrap(cluster.processID(of: "a"), "the node has exited")
            return cluster.log(of: "a").ranges(of: "injected \(call)").count >= count
        }
    }
}
