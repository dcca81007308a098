import XCTest

/// The current program continues from the clusters and backups that `Directories/make-jobs` archived.
final class JobDirectoryTests: SecuredArchiveTestCase {
    func testAStoppedNodeKeepsItsJobHistory() async throws {
        try unpack("jobs-one-8383f89a")
        try await start(archive.nodes)
        try assertJobsContinue()
    }

    func testAKilledPairKeepsItsJobHistory() async throws {
        try unpack("jobs-pair-8383f89a")
        try await start(archive.nodes)
        try assertJobsContinue()
    }

    func testBackupIsRestored() async throws {
        try unpack("jobs-pair-8383f89a")
        try await restoreBackup()
        try assertJobsContinue()
    }

    private func assertJobsContinue() throws {
        try assertRecordedResponses(count: 8, except: [], ignoring: ["backlogAgeSeconds"])
        try call(204, "POST /consumers/jobs/ack", #"{"leases":["\#(archive.text(of: "lease.txt"))"]}"#)
        XCTAssertEqual(try leaseJobs(), ["unread"])
    }
}
