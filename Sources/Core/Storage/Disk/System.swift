import Glibc

/// System call wrappers that retry on EINTR and convert errno to a `StorageError`.
enum System {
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
