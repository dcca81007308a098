/// One directory on a disk. Everything this node keeps goes through here: a real disk in production (`RealDisk`), a
/// faulty one in the simulator.
///
/// Paths are relative to the data directory, with `/` between parts. Any thread may call.
package protocol Disk: Sendable {
    /// Opens a file for reading and writing.
    ///
    /// - Parameter creating: makes an empty file, or empties the one there is. Its name is durable only after
    ///   `syncDirectory` of its directory.
    func open(_ path: String, creating: Bool) throws(StorageError) -> any DiskFile

    /// The names in the directory at `path`, sorted. An empty path is the data directory itself.
    func list(_ path: String) throws(StorageError) -> [String]

    /// The number of bytes in the file; nil if there is none.
    func size(_ path: String) throws(StorageError) -> Int?

    /// Renames a file, replacing any file with the new name. Durable after `syncDirectory`.
    func rename(_ path: String, to newPath: String) throws(StorageError)

    /// Removes a file, if it exists. Durable after `syncDirectory`.
    func remove(_ path: String) throws(StorageError)

    /// Makes a directory, if it does not exist. Durable after `syncDirectory` of its parent.
    func createDirectory(_ path: String) throws(StorageError)

    /// Returns once the names in the directory at `path` are durable; at once if `keepsNames` is false.
    func syncDirectory(_ path: String) throws(StorageError)

    /// Whether names can be made durable. False once the file system has refused to sync a directory, as some shared
    /// folders do.
    var keepsNames: Bool { get }

    /// Waits for a moment, in which other processes may free what was missing.
    func waitForOthers()

    /// How many bytes can still be written.
    func freeBytes() throws(StorageError) -> Int

    /// Locks the file at `path`, making it if it is missing. The lock is held until it is released or the process ends.
    /// Throws `.locked` at once if another process holds it.
    func lock(_ path: String) throws(StorageError) -> any DiskLock
}

/// An open file. Any thread may read while one thread writes.
package protocol DiskFile: AnyObject, Sendable {
    var path: String { get }

    /// The number of bytes in the file.
    func size() throws(StorageError) -> Int

    /// Up to `count` bytes from `offset`. There are fewer only at the end of the file.
    func read(at offset: Int, count: Int) throws(StorageError) -> [UInt8]

    /// Announces that these bytes will soon be read, so that the disk can begin to load them. Never waits.
    func willRead(at offset: Int, count: Int)

    /// Writes all bytes at `offset`. They may not be on disk until `sync` returns. If this throws, any part of them may
    /// be.
    func write(_ bytes: [UInt8], at offset: Int) throws(StorageError)

    /// Extends the file with zeros to `size` bytes and reserves their disk space, without writing them where the file
    /// system supports that. Durable after `sync`.
    func allocate(upTo size: Int) throws(StorageError)

    /// Returns once everything written, and the size, is on disk (fdatasync). After an error, anything written since
    /// the last successful sync may be lost for ever, because the system may drop it and report success the next time.
    /// So after `.diskFull`, which file systems with quotas and network file systems report only here, all of it must
    /// be written again before the next sync.
    func sync() throws(StorageError)

    /// The same open file under its new name. This object must not be used any more.
    func renamed(to path: String) -> any DiskFile

    /// Closes the file. Nothing else may be called afterwards. Also happens when the last reference goes.
    func close()
}

extension DiskFile {
    package func willRead(at offset: Int, count: Int) {}
}

/// A lock that is held.
package protocol DiskLock: AnyObject, Sendable {
    func release()
}
