import CTandemSystem
import Glibc
import Synchronization

/// A `Disk` backed by the file system. This is the only file in the target that passes pointers to system calls.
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

private final class RealFile: DiskFile {
    let path: String
    private let shownPath: String
    private let bytesPerCallMax: Int
    /// The file descriptor, or -1 once the file is closed.
    private let descriptor: Atomic<Int32>

    /// The maximum size of one write call. Linux sizes a page cache folio by the write that creates it, and a later
    /// sync of one block scans the whole folio.
    private static let chunkBytes = 64 << 10

    init(path: String, shownPath: String, descriptor: Int32, bytesPerCallMax: Int) {
        self.path = path
        self.shownPath = shownPath
        self.descriptor = Atomic(descriptor)
        self.bytesPerCallMax = bytesPerCallMax
    }

    deinit { close() }

    func size() throws(StorageError) -> Int {
        var status = stat()
        _ = try System.call("stat", shownPath) { fstat(open, &status) }
        return Int(status.st_size)
    }

    func read(at offset: Int, count: Int) throws(StorageError) -> [UInt8] {
        var failure: StorageError?
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, initialized in
            initialized = 0
            do throws(StorageError) {
                while initialized < count {
                    let rest = buffer.baseAddress.map { $0 + initialized }
                    let length = min(count - initialized, bytesPerCallMax)
                    let done = initialized
                    let got = try System.call("read", shownPath) { pread(open, rest, length, offset + done) }
                    guard got > 0 else { return }
                    initialized += got
                }
            } catch { failure = error }
        }
        if let failure { throw failure }
        // Recovery would take a premature end of file for the end of the log.
        if bytes.count < count, try offset + bytes.count < size() { throw System.error("read", shownPath, EIO) }
        return bytes
    }

    func readUncached(at offset: Int, count: Int) throws(StorageError) -> [UInt8] {
        // A repair may have given the path to another file, so reopen the descriptor.
        let direct = Glibc.open("/proc/self/fd/\(open)", O_RDONLY | O_CLOEXEC | __O_DIRECT)
        guard direct >= 0 else { return try read(at: offset, count: count) }
        defer { _ = Glibc.close(direct) }
        // O_DIRECT requires an aligned offset, length and buffer.
        let blockBytes = 4096
        let skipped = offset % blockBytes
        let length = (skipped + count + blockBytes - 1) / blockBytes * blockBytes
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: length, alignment: blockBytes)
        defer { buffer.deallocate() }
        let received = try ignoring(
            { !$0.isLostData },
            System.call("read", shownPath) { pread(direct, buffer.baseAddress, length, offset - skipped) }
        )
        guard let received, received >= skipped + count else { return try read(at: offset, count: count) }
        return Array(buffer[skipped..<skipped + count])
    }

    func willRead(at offset: Int, count: Int) {
        // This is only a hint, so errors are ignored.
        _ = posix_fadvise(open, offset, count, POSIX_FADV_WILLNEED)
    }

    func write(_ bytes: [UInt8], at offset: Int) throws(StorageError) {
        var written = 0
        while written < bytes.count {
            // A chunk that is aligned in the file fills one folio instead of several smaller ones.
            let rest = bytes.count - written
            let chunk = rest <= Self.chunkBytes ? rest : Self.chunkBytes - (offset + written) % Self.chunkBytes
            let length = min(chunk, bytesPerCallMax)
            let done = written
            let count = try System.call("write", shownPath) {
                bytes.withUnsafeBytes { pwrite(open, $0.baseAddress.map { $0 + done }, length, offset + done) }
            }
            // Some file systems return zero instead of an error when they are full.
            guard count > 0 else { throw System.error("write", shownPath, ENOSPC) }
            written += count
        }
    }

    func allocate(upTo size: Int) throws(StorageError) {
        _ = try System.call("allocate", shownPath) {
            // This call returns its error instead of setting errno.
            errno = posix_fallocate(open, 0, size)
            return errno == 0 ? 0 : -1
        }
    }

    func deallocate(zeros range: Range<Int>) {
        // Start at a block boundary, so that the file system does not rewrite a block that has synced data.
        let start = (range.lowerBound + 4095) & ~4095
        if start < range.upperBound { callocator_punch_hole(open, Int64(start), Int64(range.upperBound - start)) }
    }

    func sync() throws(StorageError) {
        do throws(StorageError) {
            _ = try System.call("sync", shownPath) { fdatasync(open) }
        } catch {
            // Only a full disk is recoverable. After any other error, the state of the written data is unknown.
            guard error.code != .diskFull else { throw error }
            throw StorageError(.ioError, error.message, cause: error.cause)
        }
    }

    func renamed(to newPath: String) -> any DiskFile {
        RealFile(
            path: newPath,
            shownPath: shownPath.dropLast(path.count) + newPath,
            descriptor: descriptor.exchange(-1, ordering: .relaxed),
            bytesPerCallMax: bytesPerCallMax
        )
    }

    func close() {
        let descriptor = descriptor.exchange(-1, ordering: .relaxed)
        if descriptor >= 0 { _ = Glibc.close(descriptor) }
    }

    private var open: Int32 {
        let descriptor = descriptor.load(ordering: .relaxed)
        precondition(descriptor >= 0, "\(shownPath) is used after it was closed")
        return descriptor
    }
}

/// Closing a file releases its lock.
extension RealFile: DiskLock {
    func release() { close() }
}

/// System call wrappers that retry on EINTR and convert errno to a `StorageError`.
private enum System {
    static func call<Result: FixedWidthInteger & SignedInteger>(
        _ operation: String,
        _ path: @autoclosure () -> String,
        unless allowed: Int32 = 0,
        _ body: () -> Result
    ) throws(StorageError) -> Result {
        while true {
            let result = body()
            if result >= 0 { return result }
            let cause = errno
            if cause == EINTR { continue }
            if cause == allowed { return 0 }
            throw error(operation, path(), cause)
        }
    }

    /// - Returns: false if the file system can't sync directories.
    static func syncDirectory(_ descriptor: Int32, _ path: String) throws(StorageError) -> Bool {
        do throws(StorageError) {
            _ = try call("sync", path) { fsync(descriptor) }
            return true
        } catch {
            guard let cause = error.cause, [EINVAL, EBADF, ENOSYS, EOPNOTSUPP].contains(cause) else { throw error }
            return false
        }
    }

    static func parent(of path: String) -> String {
        path.lastIndex(of: "/").map { $0 == path.startIndex ? "/" : String(path[..<$0]) } ?? "."
    }

    private static func lacksInodes(for path: String) -> Bool {
        var status = statvfs()
        guard statvfs(parent(of: path), &status) == 0 else { return false }
        // Btrfs reports no inodes at all. XFS makes them from free blocks, so it has none if it is simply full.
        let hasSpace = UInt64(status.f_bavail) * UInt64(status.f_frsize) >= 1 << 20
        return hasSpace && status.f_files > 0 && status.f_favail == 0
    }

    static func error(_ operation: String, _ path: String, _ cause: Int32) -> StorageError {
        let reason = String(cString: strerror(cause))
        switch cause {
        case ENOSPC where lacksInodes(for: path):
            var error = StorageError(
                .diskFull,
                "Can't \(operation) \(path): its disk has no inodes left (see df -i). Delete other programs' files "
                    + "from it.",
                cause: cause
            )
            error.lacksInodes = true
            return error
        case ENOSPC, EDQUOT:
            return StorageError(
                .diskFull,
                "Not enough disk space to \(operation) \(path). Free space on that disk to resume service.",
                cause: cause
            )
        case ENOENT:
            return StorageError(.notFound, "\(path) does not exist.", cause: cause)
        case EMFILE, ENFILE, ENOMEM:
            return StorageError(
                .unavailable,
                "Can't \(operation) \(path): \(reason). Raise the open file limit (ulimit -n), or free memory.",
                cause: cause
            )
        case EACCES, EPERM:
            return StorageError(
                .ioError,
                "Can't \(operation) \(path): \(reason). Grant this user read and write access, or use a different "
                    + "--data directory.",
                cause: cause
            )
        case EROFS:
            return StorageError(
                .ioError,
                "Can't \(operation) \(path): its file system is read-only. Remount it read-write, or use a different "
                    + "--data directory. Check the disk first: Linux also remounts a file system read-only after "
                    + "errors.",
                cause: cause
            )
        default:
            return StorageError(
                .ioError,
                "Can't \(operation) \(path): \(reason). Check the disk, then restart the node.",
                cause: cause
            )
        }
    }
}
