import Foundation
import ProcessTestSupport
import TandemTesting
import XCTest

/// An unpacked archive from `Directories`, and the processes that run on it.
final class ReleasedArchive {
    struct Node {
        var name: String
        var kind: String
        var port: UInt16
    }

    private struct Failure: Error {
        var status: Int32
        var output: String
    }

    static let folder: URL = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
        .appendingPathComponent("Directories")

    let directory: URL = FileManager.default.temporaryDirectory.appendingPathComponent("tandem-released-\(UUID())")
    private(set) var nodes: [Node] = []
    private var processes: [NodeProcess] = []

    init(_ name: String) throws {
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        let file = Self.folder.appendingPathComponent("\(name).tar.xz")
        try run(["tar", "--extract", "--xz", "--no-same-owner", "--file", file.path])
        nodes = try text(of: "nodes.txt").split(separator: "\n").map { line in
            let words = line.split(separator: " ").map(String.init)
            return Node(name: words[0], kind: words[1], port: try XCTUnwrap(UInt16(words[2])))
        }
    }

    func text(of file: String) throws -> String {
        try String(contentsOf: directory.appendingPathComponent(file), encoding: .utf8)
            .trimmingCharacters(in: .newlines)
    }

    /// Runs a program in the directory, and returns its output. Leading `NAME=VALUE` arguments set its environment.
    @discardableResult
    func run(_ arguments: [String]) throws -> String {
        let process = Process()
        let output = Pipe()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = ["--chdir", directory.path] + arguments
        process.standardOutput = output
        process.standardError = output
        try process.run()
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        guard process.terminationStatus == 0 else { throw Failure(status: process.terminationStatus, output: text) }
        return text
    }

    /// Starts the current program for each node, at the address that the node had.
    ///
    /// - Parameters:
    ///   - prefix: what precedes the program in `run`.
    ///   - isStarted: selects the nodes to start. The others are only listed as members.
    func start(
        _ nodes: [Node],
        scheme: String,
        flags: [String] = [],
        prefix: [String] = [],
        where isStarted: (Node) -> Bool = { _ in true }
    ) async throws {
        let members = nodes.flatMap { ["--\($0.kind)", "\($0.name)=\(scheme)://127.0.0.1:\($0.port)"] }
        for node in nodes where isStarted(node) {
            // Another test run on this machine may be using the same archive.
            try await waitUntil("port \(node.port) is free") {
                (try? RawConnection(to: "http://127.0.0.1:\(node.port)")) == nil
            }
            let serve = [
                try TandemBinary.locate(), "serve", "--id", node.name, "--listen", "127.0.0.1:\(node.port)",
                "--data", node.name, "--segment-size", "64KiB",
            ]
            let command = ["env", "--chdir", directory.path] + prefix + serve + members + flags
            let log = directory.appendingPathComponent("\(node.name).log")
            processes.append(try await NodeProcess.start(command, log: log.path))
        }
    }

    /// Kills the nodes and removes the directory.
    func remove(printingLogs: Bool) async throws {
        if printingLogs {
            for node in nodes { print((try? text(of: "\(node.name).log")) ?? "\(node.name) has no log") }
        }
        for process in processes { process.send(SIGKILL) }
        // The next test may need their ports.
        try await waitUntil("the nodes have exited") { processes.allSatisfy { $0.ended != nil } }
        try FileManager.default.removeItem(at: directory)
    }
}

private struct Timeout: Error {
    var waitingUntil: String
    var lastError: (any Error)?
}

/// Polls a condition for a minute. An error counts as false until then.
func waitUntil(_ what: String, _ condition: () async throws -> Bool) async throws {
    let deadline = ContinuousClock.now + .seconds(60)
    var timeout = Timeout(waitingUntil: what)
    while ContinuousClock.now < deadline {
        do {
            if try await condition() { return }
        } catch {
            timeout.lastError = error
        }
        try await Task.sleep(for: .milliseconds(50))
    }
    throw timeout
}
