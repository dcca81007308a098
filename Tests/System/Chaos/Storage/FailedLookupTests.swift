import Foundation
import SocketTestSupport
import TandemClient
import TandemTesting
import XCTest

/// A file whose lookup fails is not treated as absent.
final class FailedLookupTests: FailingCallTestCase {
    /// Checks that a command reports the error, and leaves the file as it is.
    private func assertKeeps(_ path: String, running arguments: [String], line: UInt = #line) throws {
        let before = try Data(contentsOf: URL(fileURLWithPath: path))
        let result = try Shell.result(of: launcher + [TandemBinary.locate()] + arguments + [path])
        XCTAssertEqual(result.status, 1, line: line)
        XCTAssertTrue(result.errors.contains("Input/output error"), result.errors, line: line)
        XCTAssertEqual(try Data(contentsOf: URL(fileURLWithPath: path)), before, line: line)
    }

    func testABackupDoesNotOverwriteAnotherFile() async throws {
        let cluster = try await startCluster(nodes: 1)
        let path = "\(directory)/notes.txt"
        try "not a backup".write(toFile: path, atomically: false, encoding: .utf8)
        try startFailing(.stat, matching: "notes.txt")
        try assertKeeps(path, running: ["backup", "--url", cluster.urls[0]])
    }

    func testARotationDoesNotResetTheOwnerOfASecretOrReplaceALinkToIt() throws {
        let (path, link) = ("\(directory)/tandem.secret", "\(directory)/link")
        XCTAssertEqual(try tandem("secret", "new", path).status, 0)
        try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: path)
        for (call, file) in [(Call.realpath, link), (.stat, path)] {
            try startFailing(call, matching: file)
            try assertKeeps(file, running: ["secret", "add"])
            try stopFailing(call)
        }
    }

    func testAnIndexFileThatMayBeIncompleteIsRebuilt() async throws {
        let cluster = try await startCluster(nodes: 1, places: places)
        let sent = try await cluster.client().send(from: "x", to: "y", content: "indexed")
        _ = try await cluster.terminate("a")
        try Data().write(to: cluster.dataDirectory(of: "a").appendingPathComponent("view.db-incomplete"))
        try startFailing(.stat, matching: "view.db-incomplete")
        try await cluster.restart("a")
        try await eventually("the error in the log", within: .seconds(20)) {
            cluster.log(of: "a").contains("view.db-incomplete (Input/output error)")
        }
        try stopFailing(.stat)
        let stored = try await cluster.client().messages(recipient: "y").messages
        XCTAssertEqual(stored, [sent])
    }

    func testInaccessibleKeysOfAProviderAreReported() async throws {
        let provider = try startReceiver()
        try startFailing(.stat, matching: "issuer-staff.keys")
        let flags = ["--issuer", "staff=\(provider.url)", "--audience", "tandem", "--grant", "staff:groups=ops=admin"]
        let cluster = try await startCluster(nodes: 1, secured: true, flags: flags, places: places)
        XCTAssertTrue(cluster.log(of: "a").contains("ignoring the saved keys of a provider"))
    }
}
