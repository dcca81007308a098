import Foundation
import TandemClient
import TandemTesting
import XCTest

final class BackupCommandTests: SecuredClusterTestCase {
    func testAClusterIsRestoredFromABackupTakenThroughItsWitness() async throws {
        let cluster = try await start(nodes: 2, witness: true)
        let secret = "--secret \(try XCTUnwrap(cluster.secretFile))"
        let (data, url) = (cluster.dataDirectory(of: "a").path, cluster.url(of: "a"))
        let send = "tandem send \(secret) --url \(url) --from alice --to bob"
        let list = "tandem receive \(secret) --url \(url) --json"
        try shell("tandem retention set \(secret) --max-age 7d")
        try shell("tandem retention rule set \(secret) jobs --recipient jobs --until-handled")
        func sendOnce() async throws -> Message {
            try await cluster.client(for: "a").send(
                from: "alice",
                to: "bob",
                content: Self.confidential,
                idempotencyKey: "once"
            )
        }
        let first = try await sendOnce()
        try shell("\(send) --group g --priority 7 urgent")
        let messages = try shell(list, says: #""priority":7"#)
        try shell(
            "tandem backup \(secret) --url \(try XCTUnwrap(cluster.urls.last)) saved; stat -c mode%a saved",
            says: "mode600"
        )
        try shell("tandem backup \(secret) - | tandem restore --check -", says: "2 messages, 0 consumers")
        try shell("echo text >notes; tandem backup \(secret) notes", status: 1, says: "is not a backup")
        try shell("tandem backup \(secret) notes/.", status: 1, says: "Not a directory")
        try shell("tandem backup \(secret) /dev/full", status: 1, says: "No space left")
        try shell("\(send) too-late")

        try await cluster.killAll()
        try shell("tandem backup \(secret) --timeout 100ms saved", status: 75)
        XCTAssertEqual(try shell("ls saved*"), "saved\n")
        let restore = "tandem restore --data \(data) --advertise \(url)"
        try shell("\(restore) saved", status: 1, says: "is not empty")
        try shell("rm -r \(data); head -c -1 saved | \(restore) -", status: 1, says: "truncated")
        try shell("\(restore) notes", status: 1, says: "not a file from tandem backup")
        let report: String = try shell("\(restore) saved", says: "tandem retention set --max-age 7d")
        XCTAssertTrue(report.contains("Paused 1 retention rule. To resume: tandem retention rule resume --all"), report)
        try await cluster.restart("a")
        try shell("tandem retention rule list \(secret) --url \(url)", says: "paused")
        try shell("tandem retention rule resume --all \(secret) --url \(url)", says: "no-keep-consumer")
        let replayed = try await sendOnce()
        XCTAssertEqual(replayed, first)
        XCTAssertEqual(try shell(list), messages)
        try shell("tandem backup \(secret) saved", status: 1, says: "another cluster")
    }
}
