import FoundationEssentials

/// The database file of a shard, and the marker file that says whether it can be trusted.
///
/// SQLite overwrites pages in place. An interrupted write leaves a mix of old and new pages, all with valid checksums,
/// so only the marker can reveal it:
///
/// | Marker | The database file is consistent |
/// |---|---|
/// | none | on disk |
/// | holds a boot id | in the page cache of that boot |
/// | empty | nowhere: a write is in progress |
///
/// The invariant: while the file has unsynced writes, the marker's name is durable.
struct ShardFile: Sendable {
    let directory: String
    let name: String
    let disk: any IndexDisk

    private static let markerSuffix = "-incomplete"
    private static let journalSuffixes = ["-wal", "-shm", "-journal"]

    var path: String { directory + "/" + name }
    private var marker: URL { URL(filePath: path + Self.markerSuffix) }

    /// Returns whether the file is synced. Throws if it may be inconsistent.
    func verify() throws -> Bool {
        guard exists(Self.markerSuffix) else { return true }
        let boot = try Data(contentsOf: marker)
        guard !boot.isEmpty else { throw IndexLoss.expected("a write to the file was interrupted") }
        guard try boot == disk.bootID() else { throw IndexLoss.expected("the file was not synced before the reboot") }
        return false
    }

    /// Must precede the first write to a new or synced file.
    func markUnsynced() throws {
        try markIncomplete()
        // Syncing a new file also persists its name on most file systems that can't sync a directory.
        if try !disk.syncDirectory() { try disk.sync(file: name + Self.markerSuffix) }
    }

    func markIncomplete() throws { try Data().write(to: marker) }

    func markComplete() throws { try disk.bootID().write(to: marker) }

    /// Makes a complete file durable.
    func sync() throws {
        do {
            try disk.sync(file: name)
        } catch let loss as IndexLoss {
            try? markIncomplete()
            throw loss
        }
        try remove([Self.markerSuffix])
        // If this fails, a power failure may bring the marker back, which only causes a rebuild of the shard.
        _ = try? disk.syncDirectory()
    }

    func removeJournals() throws { try remove(Self.journalSuffixes) }

    /// Removes the database file durably. So it never outlives its marker, and shards disappear in the caller's order.
    func remove() throws {
        guard exists("") || exists(Self.markerSuffix) else { return try removeJournals() }
        try remove([""] + Self.journalSuffixes)
        _ = try disk.syncDirectory()
        try remove([Self.markerSuffix])
    }

    private func exists(_ suffix: String) -> Bool { FileManager.default.fileExists(atPath: path + suffix) }

    private func remove(_ suffixes: [String]) throws {
        for suffix in suffixes where exists(suffix) { try FileManager.default.removeItem(atPath: path + suffix) }
    }
}
