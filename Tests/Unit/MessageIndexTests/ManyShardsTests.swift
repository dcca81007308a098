import Foundation
import TandemBroker
import TandemRaft
import XCTest

@testable import TandemMessageIndex

/// An index with more shards than open readers. Each shard has one message for "all" and one for its own recipient.
final class ManyShardsTests: XCTestCase {
    private static let shards = UInt64(OpenReaders.countMax + 8)
    /// SQLite opens the files by URI, in which these characters have a meaning.
    private let directory = FileManager.default.temporaryDirectory.path + "/tandem-shards ?#%41-\(UUID())"

    override func tearDownWithError() throws { try FileManager.default.removeItem(atPath: directory) }

    func testOpenFilesAreBoundedAndSearchesSkipShardsWithoutTheName() throws {
        let disk = try PowerFailureDisk(directory: directory + "/unused")
        let files = IndexFiles(path: directory + "/view.db", disk: disk)
        let store = MessageIndexStore.open(files) { _ in true }
        for shard in 1...Self.shards {
            let messages = [
                IndexedMessage(id: 2 * shard - 1, sender: "s", recipient: "all"),
                IndexedMessage(id: 2 * shard, sender: "s", recipient: "r\(shard)"),
            ]
            try store.feed(messages, through: LogIndex(2 * shard), chain: .empty)
            try store.startShard()
        }
        XCTAssertEqual(try openFiles(), 2, "the last shard and its WAL")
        try checkSearches(in: store)
        try store.close()

        let reopened = MessageIndexStore.open(files) { _ in true }
        XCTAssertEqual(try openFiles(), 0)
        try checkSearches(in: reopened)
        try FileManager.default.removeItem(atPath: directory + "/view.db")
        XCTAssertThrowsError(try search("r1", in: reopened))
        XCTAssertEqual(reopened.corruptionCount, 1, "a missing file causes a rebuild")
    }

    private func checkSearches(in store: MessageIndexStore) throws {
        let before = try openFiles()
        XCTAssertEqual(try search("nobody", in: store).shardsRead, 0)
        XCTAssertEqual(try search("r7", in: store).ids, [14])
        XCTAssertEqual(try search("r7", in: store).shardsRead, 1)
        XCTAssertEqual(try search("all", limit: 3, in: store).shardsRead, 3)
        XCTAssertEqual(try search("all", in: store).ids, (1...Self.shards).map { 2 * $0 - 1 })
        XCTAssertEqual(try openFiles(), before + OpenReaders.countMax)
    }

    private func search(_ recipient: String, limit: Int = 99, in store: MessageIndexStore) throws -> IndexMatches {
        try store.search(
            IndexQuery(recipient: recipient, sender: nil, after: 0, through: 2 * Self.shards, limit: limit)
        )
    }

    private func openFiles() throws -> Int {
        try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").count { descriptor in
            let target = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/" + descriptor)
            return target?.hasPrefix(directory + "/view") == true
        }
    }
}
