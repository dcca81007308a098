import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import XCTest

/// Helpers for single-threaded storage tests on a `FaultyDisk` with small segments.
class StorageTestCase: XCTestCase {
    let cluster = ClusterID(high: 7, low: 9)

    func settings(segmentBytes: Int = 4096, firstSegmentBytes: Int = 2048) -> StorageSettings {
        StorageSettings(
            segmentBytes: segmentBytes,
            firstSegmentBytes: firstSegmentBytes,
            lowWaterBytes: 512,
            reserveBytes: 1024,
            retryInterval: .zero,
            preparesInBackground: false,
            now: { .zero }
        )
    }

    func open(
        _ disk: FaultyDisk,
        node: NodeID = "a",
        incarnation: Incarnation = 11,
        start: UInt64 = 0,
        settings: StorageSettings? = nil
    ) throws -> DataDirectory {
        try DataDirectory.open(
            on: disk,
            node: node,
            incarnation: incarnation,
            start: start,
            settings: settings ?? self.settings()
        )
    }

    /// Opens a directory and assigns it to the cluster, if it has none yet.
    func openFormed(_ disk: FaultyDisk, settings: StorageSettings? = nil) throws -> DataDirectory {
        let directory = try open(disk, settings: settings)
        if directory.identity.cluster == nil { try directory.adopt(cluster: cluster, bootstrap: [1, 2, 3]) }
        return directory
    }

    /// Retries the call if disk space or file descriptors run out, as a node does.
    func insisting<Result>(_ call: () throws -> Result) throws -> Result {
        for _ in 1...9 {
            do { return try call() } catch let error as StorageError where error.isShortage {}
        }
        return try call()
    }

    /// Reads and verifies the directory's entire contents.
    func contents(of directory: DataDirectory) throws -> LogModel {
        let summary = directory.log.summary
        XCTAssertEqual(summary.base, directory.base?.entry ?? .zero)
        XCTAssertEqual(summary.baseChain, directory.base?.chain ?? .empty)
        let entries = try directory.log.entries(
            from: summary.base.index.next,
            through: summary.last.index,
            bytesMax: 1 << 30
        )
        XCTAssertEqual(entries.last?.id ?? summary.base, summary.last)
        XCTAssertEqual(entries.last?.chain ?? summary.baseChain, summary.lastChain)
        XCTAssertEqual(runs(of: entries), summary.termRuns)
        let memberships = entries.filter { $0.kind == .membership }
        XCTAssertEqual(memberships.map(\.index), summary.membershipIndexes)
        return LogModel(hardState: directory.recovered.hardState, base: directory.base, entries: entries)
    }

    /// Saves a checkpoint at the last entry, so that the next startup treats the whole log as applied.
    func keepCheckpoint(in directory: DataDirectory) {
        let summary = directory.log.summary
        directory.keepCheckpoint(at: summary.last, chain: summary.lastChain) { [1, 2] }
    }

    func runs(of entries: [Entry]) -> [TermRun] {
        var runs: [TermRun] = []
        for entry in entries where entry.term != runs.last?.term {
            runs.append(TermRun(firstIndex: entry.index, term: entry.term))
        }
        return runs
    }

    func assertThrows<Result>(
        _ code: String,
        _ body: @autoclosure () throws -> Result,
        file: StaticString = #filePath,
        line: UInt = #line
    ) {
        XCTAssertThrowsError(try body(), file: file, line: line) { error in
            guard let error = error as? StorageError else { return XCTFail("\(error)", file: file, line: line) }
            XCTAssertTrue("\(error.code)".hasPrefix(code), "\(error.code): \(error)", file: file, line: line)
        }
    }
}
