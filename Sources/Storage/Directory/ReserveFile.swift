/// A file without content. Its room is given up when the disk is full, for small writes that must succeed, such as
/// those that free room.
struct ReserveFile: Sendable {
    static let path = "reserve"

    let disk: any Disk
    let bytes: Int

    /// Makes the file if it is missing or too short, and there is room for twice its size.
    ///
    /// - Parameter needed: the room that a write will need, if it is more than the usual size.
    func remake(for needed: Int = 0) throws(StorageError) {
        let wanted = bytes == 0 ? 0 : max(bytes, needed)
        guard try disk.size(Self.path) ?? 0 < wanted, try disk.freeBytes() >= 2 * wanted else { return }
        do throws(StorageError) {
            try disk.replace(Self.path, with: [UInt8](repeating: 0, count: wanted))
        } catch {
            guard error.isShortage else { throw error }
        }
    }

    /// Extends the file by a few MiB. Returns false if it is large enough, or the disk is too full.
    func grow(towards wanted: Int) throws(StorageError) -> Bool {
        guard let size = try disk.size(Self.path), size < wanted else { return false }
        let step = min(wanted - size, 4 << 20)
        guard try disk.freeBytes() >= 2 * step else { return false }
        let file = try disk.open(Self.path, creating: false)
        defer { file.close() }
        try file.write([UInt8](repeating: 0, count: step), at: size)
        try file.sync()
        return true
    }

    /// Whether the file is there in its full size.
    var isMade: Bool { (try? disk.size(Self.path)) ?? 0 >= bytes }

    /// Frees the room of the file.
    func release() throws(StorageError) {
        try disk.remove(Self.path)
        try disk.settleNames(in: "")
    }

    /// Does something that takes a little room, and gives up the reserve if the disk is full.
    func withSpace<Result>(_ body: () throws(StorageError) -> Result) throws(StorageError) -> Result {
        do throws(StorageError) {
            return try body()
        } catch {
            guard error.code == .diskFull, try disk.size(Self.path) != nil else { throw error }
        }
        try release()
        return try body()
    }
}
