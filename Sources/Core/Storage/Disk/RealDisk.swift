import Glibc
import Synchronization

/// A `Disk` backed by the file system.
package final class RealDisk: Disk {
    private let path: String
    private let directory: Int32
    private let bytesPerCallMax: Int
    private let syncsDirectories = Atomic(true)

    /// Opens the directory at `path`.
    ///
    /// - Parameters:
    ///   - isMade: whether to create the directory and its parents if they are missing, with mode 0700. If false, a
    ///     missing directory throws `.notFound`.
    ///   - bytesPerCallMax: the maximum size of one read or write call. Linux transfers at most 0x7FFF_F000 bytes.
    package init(path: String, isMade: Bool = true, bytesPerCallMax: Int = 0x7FFF_F000) throws(StorageError) {
        self.path = path
        self.bytesPerCallMax = bytesPerCallMax
        if isMade, try !Self.makeDirectories(path) { syncsDirectories.store(false, ordering: .relaxed) }
        directory = try System.call("open", path) { Glibc.open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) }
    }

    deinit { _ = Glibc.close(directory) }

    package func open(_ path: String, creating: Bool) throws(StorageError) -> any DiskFile {
        let flags = O_RDWR | O_CLOEXEC | (creating ? O_CREAT | O_TRUNC : 0)
        let descriptor = try System.call("open", shown(path)) { openat(directory, path, flags, 0o600) }
        return RealFile(path: path, shownPath: shown(path), descriptor: descriptor, bytesPerCallMax: bytesPerCallMax)
    }

    package func list(_ path: String) throws(StorageError) -> [String] {
        let descriptor = try System.call("open", shown(path)) {
            openat(directory, path.isEmpty ? "." : path, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0)
        }
        guard let stream = fdopendir(descriptor) else {
            let cause = errno
            _ = Glibc.close(descriptor)
            throw System.error("list", shown(path), cause)
        }
        defer { closedir(stream) }
        var names: [String] = []
        errno = 0
        while let entry = readdir(stream) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if name != "." && name != ".." { names.append(name) }
            errno = 0
        }
        guard errno == 0 else { throw System.error("list", shown(path), errno) }
        return names.sorted()
    }

    package func size(_ path: String) throws(StorageError) -> Int? {
        var status = stat()
        do throws(StorageError) {
            _ = try System.call("stat", shown(path)) { fstatat(directory, path, &status, 0) }
        } catch {
            guard error.code == .notFound else { throw error }
            return nil
        }
        return Int(status.st_size)
    }

    package func rename(_ path: String, to newPath: String) throws(StorageError) {
        _ = try System.call("rename", shown(path)) { renameat(directory, path, directory, newPath) }
    }

    package func remove(_ path: String) throws(StorageError) {
        _ = try System.call("remove", shown(path), unless: ENOENT) { unlinkat(directory, path, 0) }
    }

    package func createDirectory(_ path: String) throws(StorageError) {
        _ = try System.call("create directory", shown(path), unless: EEXIST) { mkdirat(directory, path, 0o700) }
    }

    package func syncDirectory(_ path: String) throws(StorageError) {
        let descriptor = try System.call("open", shown(path)) {
            openat(directory, path.isEmpty ? "." : path, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0)
        }
        defer { _ = Glibc.close(descriptor) }
        if try !System.syncDirectory(descriptor, shown(path)) { syncsDirectories.store(false, ordering: .relaxed) }
    }

    package var keepsNames: Bool { syncsDirectories.load(ordering: .relaxed) }

    package func waitForOthers() { usleep(50_000) }

    package func freeBytes() throws(StorageError) -> Int {
        var status = statvfs()
        _ = try System.call("statvfs", path) { fstatvfs(directory, &status) }
        return Int(clamping: UInt64(status.f_bavail) * UInt64(status.f_frsize))
    }

    package func lock(_ path: String) throws(StorageError) -> any DiskLock {
        let descriptor = try System.call("open", shown(path)) {
            openat(directory, path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        }
        let lock = RealFile(path: path, shownPath: shown(path), descriptor: descriptor, bytesPerCallMax: 0)
        do throws(StorageError) {
            _ = try System.call("lock", shown(path)) { flock(descriptor, LOCK_EX | LOCK_NB) }
        } catch {
            guard error.cause == EWOULDBLOCK else { throw error }
            throw StorageError(
                .locked,
                "The data directory \(self.path) is in use by another tandem process (\(shown(path)) is locked). Stop "
                    + "that process, or use a different --data directory."
            )
        }
        return lock
    }

    private func shown(_ relative: String) -> String { relative.isEmpty ? path : path + "/" + relative }

    /// - Returns: false if a directory can't be synced.
    private static func makeDirectories(_ path: String) throws(StorageError) -> Bool {
        var keepsNames = true
        var end = path.startIndex
        while end < path.endIndex {
            let slash = path[path.index(after: end)...].firstIndex(of: "/") ?? path.endIndex
            let part = String(path[..<slash])
            end = slash
            if access(part, F_OK) == 0 {
                try requireDirectory(part)
                continue
            }
            _ = try System.call("create directory", part, unless: EEXIST) { mkdir(part, 0o700) }
            if try !syncParent(of: part) { keepsNames = false }
        }
        return keepsNames
    }

    private static func requireDirectory(_ path: String) throws(StorageError) {
        var status = stat()
        _ = try System.call("stat", path) { stat(path, &status) }
        guard status.st_mode & S_IFMT != S_IFDIR else { return }
        throw StorageError(
            .ioError,
            "\(path) is a file, not a directory. Use a different --data directory, or move the file.",
            cause: ENOTDIR
        )
    }

    private static func syncParent(of path: String) throws(StorageError) -> Bool {
        let parent = System.parent(of: path)
        let descriptor = try System.call("open", parent) { Glibc.open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC) }
        defer { _ = Glibc.close(descriptor) }
        return try System.syncDirectory(descriptor, parent)
    }
}
