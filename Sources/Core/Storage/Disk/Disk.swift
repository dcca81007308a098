/// A directory on a disk. All of a node's storage I/O uses this protocol: `RealDisk` in production, and a
/// fault-injecting disk in the simulator.
///
/// Paths are relative to the data directory and separated by `/`. All methods are thread-safe.
package protocol Disk: Sendable {
    /// Opens a file for reading and writing.
    ///
    /// - Parameter creating: whether to create the file, or truncate it if it exists. A new name is durable only after
    ///   `syncDirectory`.
    func open(_ path: String, creating: Bool) throws(StorageError) -> any DiskFile

    /// The names in the directory at `path`, sorted. An empty path is the data directory itself.
    func list(_ path: String) throws(StorageError) -> [String]

    /// The number of bytes in the file; nil if there is none.
    func size(_ path: String) throws(StorageError) -> Int?

    /// Renames a file, replacing any file with the new name. Durable after `syncDirectory`.
    func rename(_ path: String, to newPath: String) throws(StorageError)

    /// Removes a file, if it exists. Durable after `syncDirectory`.
    func remove(_ path: String) throws(StorageError)

    /// Creates a directory if it does not exist. Durable after `syncDirectory` of its parent.
    func createDirectory(_ path: String) throws(StorageError)

    /// Makes the entries of the directory at `path` durable. Has no effect if `keepsNames` is false.
    func syncDirectory(_ path: String) throws(StorageError)

    /// Whether directory entries can be made durable. False once the file system has refused to sync a directory, as
    /// some shared folders do.
    var keepsNames: Bool { get }

    /// Sleeps briefly before a retry, so that other processes can free disk space or file descriptors.
    func waitForOthers()

    /// How many bytes can still be written.
    func freeBytes() throws(StorageError) -> Int

    /// Locks the file at `path`, creating it if necessary. The lock is held until it is released or the process exits.
    /// Throws `.locked` immediately if another process holds it.
    func lock(_ path: String) throws(StorageError) -> any DiskLock
}

/// An open file. Any thread may read while one thread writes.
package protocol DiskFile: AnyObject, Sendable {
    var path: String { get }

    /// The number of bytes in the file.
    func size() throws(StorageError) -> Int

    /// Reads up to `count` bytes at `offset`. Returns fewer only at the end of the file.
    func read(at offset: Int, count: Int) throws(StorageError) -> [UInt8]

    /// Like `read`, but bypasses the page cache where the file system allows that.
    func readUncached(at offset: Int, count: Int) throws(StorageError) -> [UInt8]

    /// Hints that this range will be read soon, so that it can be prefetched. Never blocks.
    func willRead(at offset: Int, count: Int)

    /// Writes all bytes at `offset`. They are durable only after `sync`. After an error, any part of them may have been
    /// written.
    func write(_ bytes: [UInt8], at offset: Int) throws(StorageError)

    /// Extends the file with zeros to `size` bytes and reserves their disk space, without writing them where the file
    /// system supports that. Durable after `sync`.
    func allocate(upTo size: Int) throws(StorageError)

    /// Frees the disk space of a range that holds only zeros, if the file system can. The file keeps its size and its
    /// contents, so a failure or a crash does no harm.
    func deallocate(zeros range: Range<Int>)

    /// Makes all written data and the file size durable (fdatasync). After an error, anything written since the last
    /// successful sync may be lost, because the kernel may drop it and report success on the next sync. Quotas and
    /// network file systems may report `.diskFull` only here. The caller must then rewrite all unsynced data before it
    /// syncs again.
    func sync() throws(StorageError)

    /// Transfers the open file to a new object with the new path. This object must not be used afterwards.
    func renamed(to path: String) -> any DiskFile

    /// Closes the file, which must not be used afterwards. Releasing the last reference also closes it.
    func close()
}

extension DiskFile {
    package func willRead(at offset: Int, count: Int) {}
    package func deallocate(zeros range: Range<Int>) {}
}

/// An acquired file lock.
package protocol DiskLock: AnyObject, Sendable {
    func release()
}
