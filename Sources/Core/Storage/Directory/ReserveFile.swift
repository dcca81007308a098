/// A file of zeros that reserves disk space. On a full disk, it is deleted so that small, essential writes succeed,
/// such as the snapshot that allows the log to be trimmed.
struct ReserveFile: Sendable {
    static let path = "reserve"

    let disk: any Disk
    let bytes: Int

    /// Creates the file if it is missing or too small, provided that twice its size is free.
    ///
    /// - Parameter needed: the size to reserve, if it exceeds the configured size.
    func remake(for needed: Int = 0) throws(StorageError) {
        let wanted = bytes == 0 ? 0 : max(bytes, needed)
        guard (try disk.size(Self.path) ?? 0) < wanted, try disk.freeBytes() >= 2 * wanted else { return }
        try ignoring(\.isShortage, disk.replace(Self.path, with: [UInt8](repeating: 0, count: wanted)))
    }

    /// Extends the file by a few MiB. Returns false if it is large enough, or the disk is too full.
    ///
    /// - Parameter mayFillDisk: whether the file may take the last free space.
    func grow(towards wanted: Int, mayFillDisk: Bool) throws(StorageError) -> Bool {
        guard let size = try disk.size(Self.path), size < wanted else { return false }
        let freeBytes = try disk.freeBytes()
        let step = min(wanted - size, 4 << 20, freeBytes)
        guard step > 0, mayFillDisk || freeBytes >= 2 * step else { return false }
        let file = try disk.open(Self.path, creating: false)
        defer { file.close() }
        try file.write([UInt8](repeating: 0, count: step), at: size)
        try file.sync()
        return true
    }

    /// Whether the file exists and has its full size.
    var isMade: Bool { currentBytes >= bytes }

    /// Zero if the file is missing or its size is unknown.
    var currentBytes: Int { (try? disk.size(Self.path)) ?? 0 }

    /// Deletes the file to free its space.
    func release() throws(StorageError) {
        try disk.remove(Self.path)
        try disk.settleNames(in: "")
    }

    /// Runs a small write. If the disk is full, releases the reserve and retries once.
    func withSpace<Result>(_ body: () throws(StorageError) -> Result) throws(StorageError) -> Result {
        do throws(StorageError) {
            return try body()
        } catch {
            guard error.code == .diskFull, try disk.size(Self.path) != nil else { throw error }
        }
        let releasedBytes = try disk.size(Self.path) ?? 0
        try release()
        do throws(StorageError) {
            let result = try body()
            try ignoring(\.isShortage, reclaim(bytes))
            return result
        } catch {
            // A smaller write may still need all of the reserve to free the disk.
            if error.isShortage { try ignoring(\.isShortage, reclaim(releasedBytes)) }
            throw error
        }
    }

    /// Takes back what a write has left of the released space, before derived files or other programs take it.
    private func reclaim(_ wanted: Int) throws(StorageError) {
        let size = min(wanted, try disk.freeBytes())
        let file = try disk.open(Self.path, creating: true)
        defer { file.close() }
        try file.write([UInt8](repeating: 0, count: size), at: 0)
        try file.sync()
    }
}
