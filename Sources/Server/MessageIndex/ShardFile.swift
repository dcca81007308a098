import TandemLibC
import TandemStorage

/// The database file of a shard, and the marker file that says whether it can be trusted.
///
/// SQLite overwrites pages in place. An interrupted write leaves a mix of old and new pages, all with valid checksums,
/// so only the marker can reveal it. A file with a marker is never opened, not even after a mere crash of the process:
/// the page cache is also lost when a volume is detached and mounted again.
///
/// The invariant: while the file has unsynced writes, the marker's name is durable.
struct ShardFile: Sendable {
    let directory: String
    let name: String
    let disk: any IndexDisk

    private static let markerSuffix = "-incomplete"
    private static let journalSuffixes = ["-wal", "-shm", "-journal"]

    var path: String { directory + "/" + name }

    /// Throws if the file may be inconsistent.
    func verify() throws {
        guard try exists(Self.markerSuffix) else { return }
        throw IndexLoss.expected("the file was not synced before the node stopped")
    }

    /// Must precede the first write to a new or synced file.
    func markUnsynced() throws {
        try RealDisk(path: directory, isMade: false).open(name + Self.markerSuffix, creating: true).close()
        // Syncing a new file also persists its name on most file systems that can't sync a directory.
        if try !disk.syncDirectory() { try disk.sync(file: name + Self.markerSuffix) }
    }

    /// Makes a complete file durable.
    func sync() throws {
        try disk.sync(file: name)
        try remove([Self.markerSuffix])
        // If this fails, a power failure may bring the marker back, which only causes a rebuild of the shard.
        _ = try? disk.syncDirectory()
    }

    func removeJournals() throws { try remove(Self.journalSuffixes) }

    /// Removes the database file durably. So it never outlives its marker, and shards disappear in the caller's order.
    func remove() throws {
        guard try exists("") || exists(Self.markerSuffix) else { return try removeJournals() }
        try remove([""] + Self.journalSuffixes)
        _ = try disk.syncDirectory()
        try remove([Self.markerSuffix])
    }

    private func exists(_ suffix: String) throws -> Bool { try FileLookup.exists(path + suffix) }

    private func remove(_ suffixes: [String]) throws {
        for suffix in suffixes where try exists(suffix) {
            try RealDisk(path: directory, isMade: false).remove(name + suffix)
        }
    }
}
