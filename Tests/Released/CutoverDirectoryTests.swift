import XCTest

/// The current program continues from the clusters and backups that `Directories/make-cutovers` archived.
final class CutoverDirectoryTests: SecuredArchiveTestCase {
    func testAStoppedNodeKeepsItsCutover() async throws {
        try unpack("cutovers-one-2b4e58ca")
        try await start(archive.nodes)
        try assertCutoverContinues()
    }

    func testAKilledPairKeepsItsCutover() async throws {
        try unpack("cutovers-pair-2b4e58ca")
        try await start(archive.nodes)
        try assertCutoverContinues()
    }

    func testBackupIsRestored() async throws {
        try unpack("cutovers-pair-2b4e58ca")
        try await restoreBackup()
        try assertCutoverContinues()
    }

    private func assertCutoverContinues() throws {
        try waitUntilAvailable("GET /retention/usage")
        try assertRecordedResponses(count: 4, except: [], ignoring: ["backlogAgeSeconds"])
        try call(507, "POST /messages", #"{"sender":"shop","recipient":"small","content":"second"}"#)
        XCTAssertEqual(try leaseJobs(of: "old"), ["before the rename"])
        XCTAssertEqual(try leaseJobs(), ["after the rename"])
    }
}
