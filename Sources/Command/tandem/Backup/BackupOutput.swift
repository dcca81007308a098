import FoundationEssentials
import Glibc
import TandemClientCommands
import TandemCommandSupport
import TandemLibC
import TandemNodeRuntime
import TandemStorage

/// The destination of a backup. A file gets its name only once it is complete and durable.
struct BackupOutput: Sendable {
    private let name: String
    private var descriptor = STDOUT_FILENO
    /// Nil for a pipe or a device.
    private var paths: (temporary: String, final: URL)?
    private var unsyncedBytes = 0
    /// The backup that is being replaced.
    private var former: BackupHeader?

    /// The output is synced at this interval, because one large sync would stall a node on the same disk.
    private static let syncBytes = 2 << 20

    var isStream: Bool { paths == nil }

    init(_ path: String) throws {
        name = path == "-" ? "standard output" : path
        guard path != "-" else { return }
        if let status = try FileLookup.status(of: path), status.st_mode & S_IFMT != S_IFREG {
            descriptor = try checked(open(path, O_WRONLY | O_CLOEXEC))
            return
        }
        let final = URL(filePath: try FileLookup.target(of: path)).absoluteURL.resolvingSymlinksInPath()
        if let status = try FileLookup.status(of: final.path), status.st_size > 0 || status.st_mode & S_IFMT != S_IFREG
        {
            let existing = try checked(open(final.path, O_RDONLY | O_NONBLOCK | O_CLOEXEC))
            defer { close(existing) }
            let start = try StandardInput.read(from: existing, named: path)
            var parser = BackupParser()
            // Ignore errors after the header, because a corrupt backup may be replaced.
            _ = try? parser.read(start)
            guard let header = parser.header else {
                throw CommandFailure(status: .refused, message: "\(path) exists and is not a backup. Use another name.")
            }
            former = header
        }
        PartialBackup.removeAbandoned(like: final)
        let temporary = PartialBackup.newPath(for: final)
        descriptor = try checked(open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600))
        // If the file system has no locks, no other run gets one either, so the file is still safe.
        _ = PartialBackup.lock(descriptor)
        paths = (temporary, final)
    }

    /// Refuses to overwrite another cluster's backup. A node that lost its data may have formed a new, empty cluster.
    func requireSameCluster(as header: BackupHeader?) throws {
        guard let header, let formerCluster = former?.clusterID, header.clusterID != formerCluster else { return }
        let message = "\(name) is a backup of another cluster, \(formerCluster). Move it aside, or use another name."
        throw CommandFailure(status: .refused, message: message)
    }

    /// Refuses to overwrite a backup that reaches further. A stale backup can come from a node that is far behind.
    func requireNoLoss(with header: BackupHeader?) throws {
        guard let header, let former, former.lastIndex > header.lastIndex else { return }
        let message =
            "\(name) is a backup through id \(former.lastIndex), but this node's log ends at \(header.lastIndex). "
            + "Use another name."
        throw CommandFailure(status: .refused, message: message)
    }

    mutating func write(_ bytes: [UInt8]) throws {
        do { try StandardOutput.write(bytes, to: descriptor) } catch { throw failure(error.code) }
        unsyncedBytes += bytes.count
        guard !isStream, unsyncedBytes >= Self.syncBytes else { return }
        try checked(fdatasync(descriptor))
        unsyncedBytes = 0
    }

    func commit() throws {
        guard let paths else { return }
        try checked(fsync(descriptor))
        // Rename the file while it is still locked.
        try checked(rename(paths.temporary, paths.final.path))
        try checked(close(descriptor))
        try RealDisk(path: paths.final.deletingLastPathComponent().path, isMade: false).syncDirectory("")
    }

    /// Removes the temporary file, if it still exists.
    func discard() { if let paths { unlink(paths.temporary) } }

    @discardableResult
    private func checked(_ result: Int32) throws -> Int32 {
        guard result >= 0 else { throw failure(errno) }
        return result
    }

    private func failure(_ code: Int32) -> CommandFailure {
        CommandFailure(status: .refused, message: "can't write to \(name): \(String(cString: strerror(code)))")
    }
}
