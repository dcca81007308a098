import TandemStorage

/// The operations that decide what a power failure leaves of the index. Tests replace them to simulate one.
protocol IndexDisk: Sendable {
    /// Makes the contents of a file in the index's directory durable. Throws `IndexLoss` if they may be lost.
    func sync(file name: String) throws

    /// Makes the creation and removal of files durable. Returns false if the file system can't do that.
    func syncDirectory() throws -> Bool
}

struct RealIndexDisk: IndexDisk {
    let directory: String

    func sync(file name: String) throws {
        let file = try RealDisk(path: directory, isMade: false).open(name, creating: false)
        defer { file.close() }
        do {
            try file.sync()
        } catch {
            // The kernel may have dropped the pages, and a second sync would still succeed.
            throw IndexLoss.corruption("the file can't be synced: \(error)")
        }
    }

    func syncDirectory() throws -> Bool {
        let disk = try RealDisk(path: directory, isMade: false)
        try disk.syncDirectory("")
        return disk.keepsNames
    }
}
