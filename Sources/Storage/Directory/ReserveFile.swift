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
