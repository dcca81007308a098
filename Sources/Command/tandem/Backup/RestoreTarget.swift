import FoundationEssentials
import TandemCommandSupport
import TandemRaft
import TandemStorage

/// The data directory that a restore writes to. It may be a mount point, so it is written in place. A marker file stops
/// a node from starting on an incomplete restore.
enum RestoreTarget {
    private static let marker = "restore-incomplete"

    static func requireComplete(_ disk: RealDisk, at path: String) throws {
        guard try disk.size(marker) != nil else { return }
        let message =
            "A restore into \(path) has not finished. If it was interrupted, empty the directory and restore again."
        throw CommandFailure(status: .refused, message: message)
    }

    /// Runs `body` with a new data directory, and leaves the directory empty if that fails.
    static func fill<Value>(_ path: String, as node: NodeID, _ body: (DataDirectory) throws -> Value) throws -> Value {
        let disk = try RealDisk(path: path)
        try requireComplete(disk, at: path)
        func contents() throws -> [String] { try disk.list("").filter { $0 != "lost+found" } }
        let notEmpty = CommandFailure(
            status: .refused,
            message: "\(path) is not empty, and a restore never overwrites data. Move it aside, or use another --data."
        )
        guard try contents().isEmpty else { throw notEmpty }
        let directory = try DataDirectory.open(
            on: disk,
            node: node,
            incarnation: Incarnation(.random(in: 0 ... .max)),
            start: .random(in: 1 ... .max)
        )
        // Check again, because another process may have used the directory before this one locked it.
        guard directory.recovered.isNew else { throw notEmpty }
        try disk.open(marker, creating: true).close()
        try disk.syncDirectory("")
        let outcome = Result { try body(directory) }
        let result = Result { try directory.close() }.flatMap { outcome }
        if case .failure = result {
            for name in try contents() where name != marker {
                try FileManager.default.removeItem(atPath: "\(path)/\(name)")
            }
        }
        try disk.remove(marker)
        try disk.syncDirectory("")
        return try result.get()
    }
}
