import Foundation
import Glibc
import TandemBroker
import TandemRaft
import XCTest

@testable import TandemMessageIndex

/// An index with more shards than `OpenReaders.countMin`.
/// Each shard has one message for "all" and one for its own recipient.
final class ManyShardsTests: XCTestCase {
    private static let shards = UInt64(OpenReaders.countMin + 8)
    /// SQLite opens the files by URI, in which these characters have a meaning.
    private let directory = FileManager.default.temporaryDirectory.path + "/tandem-shards ?#%41-\(UUID())"

    override func tearDownWithError() throws { try FileManager.default.removeItem(atPath: directory) }

    func testOpenFilesAreBoundedAndSearchesSkipShardsWithoutTheName() throws {
        let files = try makeFiles(spareDescriptors: 0)
        let store = try makeStore(in: files)
        XCTAssertEqual(try openFiles(), 2, "the last shard and its WAL")
        try checkSearches(in: store)
        try store.close()

        let reopened = MessageIndexStore.open(files) { _ in true }
        XCTAssertEqual(try openFiles(), 0)
        try checkSearches(in: reopened)
        try reopened.close()

        let unread = MessageIndexStore.open(files) { _ in true }
        try FileManager.default.removeItem(atPath: directory + "/view.db")
        XCTAssertThrowsError(try search("r1", in: unread))
        XCTAssertEqual(unread.corruptionCount, 1, "a missing file causes a rebuild")
    }

    func testPagesOpenNoFilesIfDescriptorsAreSpare() throws {
        let files = try makeFiles(spareDescriptors: 1000)
        let store = try makeStore(in: files)
        let before = try openFiles()
        XCTAssertEqual(try filesOpenedByPages(10, in: store), 0)
        XCTAssertEqual(try openFiles(), before + Int(Self.shards))
        XCTAssertLessThanOrEqual(files.openReaders.cacheKiB * Int(Self.shards), OpenReaders.cachesKiB)
        try store.close()
    }

    func testPagesReopenOnlySomeFilesIfThereAreTooFewDescriptors() throws {
        let store = try makeStore(in: makeFiles(spareDescriptors: 0))
        let opened = try filesOpenedByPages(50, in: store)
        XCTAssertGreaterThanOrEqual(opened, 50 * (Int(Self.shards) - OpenReaders.countMin))
        // Eviction is random. The mean is 15 files for each page, and the bound is over ten deviations above it.
        XCTAssertLessThan(opened, 50 * 25)
        try store.close()
    }

    func testRemovedShardsDoNotShrinkTheCaches() throws {
        let files = try makeFiles(spareDescriptors: 1000)
        let store = try makeStore(in: files)
        for id in stride(from: 2, through: 2 * Self.shards, by: 2) {
            let query = IndexQuery(recipient: "all", sender: nil, after: id - 2, through: id, limit: 9)
            XCTAssertEqual(try store.search(query).ids, [id - 1])
            try store.forget(through: IndexPosition(index: LogIndex(id), chain: .empty))
        }
        XCTAssertEqual(files.openReaders.cacheKiB, OpenReaders.cachesKiB / OpenReaders.countMin)
        try store.close()
    }

    private func makeFiles(spareDescriptors: Int) throws -> IndexFiles {
        let disk = try PowerFailureDisk(directory: directory + "/unused")
        return IndexFiles(path: directory + "/view.db", disk: disk, spareDescriptors: spareDescriptors)
    }

    private func makeStore(in files: IndexFiles) throws -> MessageIndexStore {
        let store = MessageIndexStore.open(files) { _ in true }
        for shard in 1...Self.shards {
            let messages = [
                IndexedMessage(id: 2 * shard - 1, sender: "s", recipient: "all"),
                IndexedMessage(id: 2 * shard, sender: "s", recipient: "r\(shard)"),
            ]
            try store.feed(messages, through: LogIndex(2 * shard), chain: .empty)
            try store.startShard()
        }
        return store
    }

    /// How often the kernel reports an opened file during pages that need every shard, after two pages to warm up.
    private func filesOpenedByPages(_ count: Int, in store: MessageIndexStore) throws -> Int {
        for _ in 0..<2 { _ = try search("all", in: store) }
        let watch = inotify_init1(Int32(IN_NONBLOCK | IN_CLOEXEC))
        defer { close(watch) }
        XCTAssertGreaterThanOrEqual(inotify_add_watch(watch, directory, UInt32(IN_OPEN)), 0)
        for _ in 0..<count { XCTAssertEqual(try search("all", in: store).ids.count, Int(Self.shards)) }
        var events = [UInt8](repeating: 0, count: 1 << 20)
        let length = read(watch, &events, events.count)
        XCTAssertTrue(length > 0 || errno == EAGAIN)
        // Each event has its file's name, padded with zeros.
        return events.split(separator: 0).count { $0.starts(with: "view".utf8) }
    }

    private func checkSearches(in store: MessageIndexStore) throws {
        let before = try openFiles()
        XCTAssertEqual(try search("nobody", in: store).shardsRead, 0)
        XCTAssertEqual(try search("r7", in: store).ids, [14])
        XCTAssertEqual(try search("r7", in: store).shardsRead, 1)
        XCTAssertEqual(try search("all", limit: 3, in: store).shardsRead, 3)
        XCTAssertEqual(try search("all", in: store).ids, (1...Self.shards).map { 2 * $0 - 1 })
        XCTAssertEqual(try openFiles(), before + OpenReaders.countMin)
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
