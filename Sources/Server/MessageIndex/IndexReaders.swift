import CTandemIndexVFS
import Synchronization
import TandemLibC

/// The readers of one file. Each is opened when concurrent reads first need it.
final class IndexReaders: Sendable {
    enum Mode {
        /// No writer is connected, and the file has no WAL.
        case immutable
        case besideWriter
        case closed
    }

    final class Slot: Sendable {
        fileprivate let reader = Mutex<IndexReader?>(nil)

        /// Waits for the read in progress.
        func close() { reader.withLock { $0 = nil } }
    }

    private let path: String
    private let openReaders: OpenReaders
    private let slots: [Slot] = (0..<4).map { _ in Slot() }
    private let mode = Mutex(Mode.immutable)

    init(path: String, openReaders: OpenReaders) {
        self.path = path
        self.openReaders = openReaders
    }

    func read(_ body: (IndexReader) throws -> Void) throws {
        var opened: Slot?
        // This may close another slot, so it must wait until the read has unlocked its own.
        defer { if let opened { openReaders.add(opened) } }
        for slot in slots {
            let hasRun = try slot.reader.withLockIfAvailable { reader in
                if reader == nil { opened = slot }
                try body(open(&reader))
                return true
            }
            if hasRun != nil { return }
        }
        let slot = slots[Int.random(in: slots.indices)]
        try slot.reader.withLock { reader in
            if reader == nil { opened = slot }
            try body(open(&reader))
        }
    }

    private func open(_ reader: inout IndexReader?) throws -> IndexReader {
        if let reader { return reader }
        let mode = mode.withLock { $0 }
        // Another file may have the path by now.
        guard mode != .closed else { throw SQLiteError(code: SQLITE_MISUSE, message: "the file is closed") }
        guard try FileLookup.exists(path) else { throw IndexLoss.corruption("the file is missing") }
        let opened = try IndexReader(path: path, isImmutable: mode == .immutable)
        try opened.limitCache(toKiB: openReaders.cacheKiB)
        reader = opened
        return opened
    }

    /// Waits for the reads in progress. Later reads use the new mode.
    func change(to newMode: Mode) {
        mode.withLock { if $0 != .closed { $0 = newMode } }
        openReaders.close(slots)
    }
}
