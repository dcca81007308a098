import Dispatch
import Synchronization

/// Writes derived (rebuildable) files on a background queue, so that callers do not block. Write errors are ignored,
/// because startup does not depend on these files.
final class DerivedFiles: Sendable {
    private let disk: any Disk
    private let isInBackground: Bool
    private let queue = DispatchQueue(label: "tandem.storage.derived")
    private let unfinished = Atomic(0)

    init(disk: any Disk, settings: StorageSettings) {
        self.disk = disk
        isInBackground = settings.preparesInBackground
    }

    /// Schedules an atomic replacement of the file at `path`. Writes and removals run in call order.
    func replace(_ path: String, with content: @escaping @Sendable () -> [UInt8]) {
        run { [disk] () throws(StorageError) in
            let bytes = content()
            // Skip the write if disk space is low.
            guard try disk.freeBytes() >= 2 * bytes.count else { return }
            do throws(StorageError) {
                try disk.replace(path, with: bytes)
            } catch {
                try disk.remove(disk.temporary(of: path))
            }
        }
    }

    /// Schedules the removal of a file, if it exists.
    func remove(_ path: String) {
        run { [disk] () throws(StorageError) in try disk.remove(path) }
    }

    /// Whether all scheduled work has finished.
    var isIdle: Bool { unfinished.load(ordering: .acquiring) == 0 }

    /// Blocks until all scheduled work has finished.
    func wait() {
        queue.sync {}
    }

    private func run(_ body: @escaping @Sendable () throws(StorageError) -> Void) {
        unfinished.add(1, ordering: .releasing)
        let work: @Sendable () -> Void = { [self] in
            try? body()
            unfinished.subtract(1, ordering: .releasing)
        }
        if isInBackground { queue.async(execute: work) } else { queue.sync(execute: work) }
    }
}
