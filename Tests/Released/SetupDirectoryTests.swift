import XCTest

/// The current program continues from the clusters, backups and set-up files that `Directories/make-setup` archived.
final class SetupDirectoryTests: SecuredArchiveTestCase {
    func testAStoppedNodeKeepsItsQueuesTotalsAndQuotas() async throws { try await assertOpens("setup-one-46670dad") }

    func testAKilledPairKeepsItsQueuesTotalsAndQuotas() async throws { try await assertOpens("setup-pair-46670dad") }

    func testBackupIsRestored() async throws {
        try unpack("setup-pair-46670dad")
        try await restoreBackup()
        // A restore pauses the rules that remove messages, and the recurring messages.
        try assertSameResponses(except: ["/retention/rules", "/recurring/yearly"])
        try assertWorkContinues()
    }

    func testSetupFileAndExportAreUnchanged() async throws {
        try unpack("setup-one-46670dad")
        try await start(archive.nodes)
        let applied = try tandem("apply", "-f", "setup.yaml", "--dry-run")
        XCTAssertTrue(applied.contains("No changes"), applied)
        // Version 2 of the file spells out what version 1 omitted.
        let exported = try tandem("export").replacing(
            #/ +(recipient: null|removeHandled: null|keep: false)\n/#,
            with: ""
        )
        XCTAssertTrue(exported.contains(try archive.text(of: "export.yaml")), exported)
    }

    private func assertOpens(_ name: String) async throws {
        try unpack(name)
        try await start(archive.nodes)
        try assertSameResponses()
        try assertWorkContinues()
        try assertQuotaRefuses()
    }

    private func assertSameResponses(except excluded: Set<String> = []) throws {
        // A hook's counters are only in memory.
        let volatile: Set<String> = ["backlogAgeSeconds", "accepted", "lastAccepted"]
        try assertRecordedResponses(count: 8, except: excluded, ignoring: volatile)
    }

    private func assertWorkContinues() throws {
        try call(204, "POST /consumers/jobs/ack", #"{"leases":["\#(archive.text(of: "lease.txt"))"]}"#)
        XCTAssertEqual(try leaseJobs(), ["b2"])
        assertContains(try call(200, "GET /consumers/jobs"), ["totals": ["collapsed": 2]], at: "jobs")

        let redelivery = ["--header", "X-Gitlab-Token: hook secret", "--header", "Idempotency-Key: push"]
        try call(200, "POST /hooks/gitlab", #"{"ref":"main"}"#, options: redelivery)
        let events = try call(200, "GET /messages?recipient=deploys")
        assertContains(events, ["messages": [["recipient": "deploys"]]], at: "deploys")
    }
}
