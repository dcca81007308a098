extension Disk {
    /// Atomically replaces the file at `path`: a crash leaves either the old or the new file intact. Durable on return.
    /// A non-fatal error leaves the old file in place.
    func replace(_ path: String, with bytes: [UInt8]) throws(StorageError) {
        try writeTemporary(for: path, bytes)
        try rename(temporary(of: path), to: path)
        try settleNames(in: directory(of: path))
    }

    /// The temporary path that is used to replace the file at `path`.
    func temporary(of path: String) -> String { path + ".new" }

    /// Writes and syncs the new contents of the file at `path` under its temporary name.
    func writeTemporary(for path: String, _ bytes: [UInt8]) throws(StorageError) {
        // Remove the temporary name instead of truncating it. After a crash during a rename, it may refer to the live
        // file.
        if try size(temporary(of: path)) != nil { try remove(temporary(of: path)) }
        let file = try open(temporary(of: path), creating: true)
        defer { file.close() }
        try file.write(bytes, at: 0)
        try file.sync()
    }

    /// The contents of the file at `path`, or nil if it does not exist.
    func contents(of path: String) throws(StorageError) -> [UInt8]? {
        guard let size = try size(path) else { return nil }
        let file = try open(path, creating: false)
        defer { file.close() }
        do throws(StorageError) {
            return try file.read(at: 0, count: size)
        } catch {
            throw error.withRemedyForLostFile
        }
    }

    private func directory(of path: String) -> String {
        path.lastIndex(of: "/").map { String(path[..<$0]) } ?? ""
    }

    /// Syncs the directory at `path`, retrying if disk space or file descriptors run out.
    func settleNames(in path: String) throws(StorageError) {
        try finish { () throws(StorageError) in try syncDirectory(path) }
    }

    /// Runs a step that must complete because earlier steps cannot be undone. If disk space or file descriptors run
    /// out, the step is retried for a few seconds. After that, any error is fatal.
    func finish(_ step: () throws(StorageError) -> Void) throws(StorageError) {
        for _ in 1..<finishAttempts {
            do throws(StorageError) {
                return try step()
            } catch {
                guard error.isShortage else { throw error }
                waitForOthers()
            }
        }
        do throws(StorageError) {
            try step()
        } catch {
            throw StorageError(.ioError, error.message, cause: error.cause)
        }
    }
}

private let finishAttempts = 100
