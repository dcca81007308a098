import Logging
import Synchronization
import TandemStorage

/// The time of the last complete backup that this node has served. It survives a restart.
final class LastBackup: Sendable {
    private let directory: DataDirectory
    private let time: Mutex<UInt64?>

    init(in directory: DataDirectory, logger: Logger) {
        self.directory = directory
        var saved: UInt64?
        do {
            saved = try directory.savedBackupTime()
        } catch {
            // Only a metric depends on the file, so the node starts without it.
            logger.warning("can't read the time of the last backup", metadata: ["error": "\(error)"])
        }
        time = Mutex(saved)
    }

    /// Milliseconds since 1970; nil if this node has served no backup.
    var milliseconds: UInt64? { time.withLock { $0 } }

    func record(milliseconds: UInt64) {
        time.withLock { $0 = milliseconds }
        directory.saveBackupTime(milliseconds)
    }
}
