import CTandemSystem
import Glibc
import Synchronization

/// An open file of a `RealDisk`.
final class RealFile: DiskFile {
    let path: String
    private let shownPath: String
    private let bytesPerCallMax: Int
    /// The file descriptor, or -1 once the file is closed.
    private let descriptor: Atomic<Int32>
    /// How many cached reads have lost data. One bad sector fails the cached reads of its whole folio, which has up to
    /// 1 MiB, but only the direct reads of its own block.
    private let cacheFailures = Atomic(0)
    /// How many direct reads of each block have failed since it was written. A bad block is not read again, because a
    /// drive can take seconds for each attempt.
    private let blockFailures = Mutex<[Int: Int]>([:])

    /// A read error can be temporary, so the cache or a block counts as bad only after this many.
    private static let failuresMax = 3

    /// The alignment of the offset, the length and the buffer of a direct read.
    private static let blockBytes = 4096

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

    private var bypassesCache: Bool { cacheFailures.load(ordering: .relaxed) >= Self.failuresMax }

    func read(at offset: Int, count: Int) throws(StorageError) -> [UInt8] {
        if !bypassesCache {
            if let bytes = try ignoring(\.isLostData, readCached(at: offset, count: count)) { return bytes }
            cacheFailures.add(1, ordering: .relaxed)
        }
        return try readUncached(at: offset, count: count)
    }

    func readUncached(at offset: Int, count: Int) throws(StorageError) -> [UInt8] {
        if let bytes = try readDirectly(at: offset, count: count) { return bytes }
        return try readCached(at: offset, count: count)
    }

    private func readCached(at offset: Int, count: Int) throws(StorageError) -> [UInt8] {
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

    /// Reads with O_DIRECT. Returns nil if that is not possible, for any other reason than lost data.
    private func readDirectly(at offset: Int, count: Int) throws(StorageError) -> [UInt8]? {
        let blocks = Self.blocks(at: offset, count: count)
        let hasBadBlock = blockFailures.withLock { failures in
            failures.contains { blocks.contains($0.key) && $0.value >= Self.failuresMax }
        }
        guard !hasBadBlock else { throw System.error("read", shownPath, EIO) }
        // A repair may have given the path to another file, so reopen the descriptor.
        let direct = Glibc.open("/proc/self/fd/\(open)", O_RDONLY | O_CLOEXEC | __O_DIRECT)
        guard direct >= 0 else { return nil }
        defer { _ = Glibc.close(direct) }
        let start = blocks.lowerBound * Self.blockBytes
        let length = blocks.count * Self.blockBytes
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: length, alignment: Self.blockBytes)
        defer { buffer.deallocate() }
        let received: Int
        do throws(StorageError) {
            received = try System.call("read", shownPath) { pread(direct, buffer.baseAddress, length, start) }
        } catch {
            guard error.isLostData else { return nil }
            if blocks.count == 1 { blockFailures.withLock { $0[blocks.lowerBound, default: 0] += 1 } }
            throw error
        }
        let wanted = offset - start..<offset - start + count
        // Only the end of the file may shorten the result.
        if received < wanted.upperBound, try start + received < size() { return nil }
        return Array(buffer[wanted.clamped(to: 0..<received)])
    }

    /// The numbers of the blocks that hold these bytes.
    private static func blocks(at offset: Int, count: Int) -> Range<Int> {
        offset / blockBytes..<(offset + count + blockBytes - 1) / blockBytes
    }

    func willRead(at offset: Int, count: Int) {
        guard !bypassesCache else { return }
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
        // A drive remaps a bad sector when it is written.
        blockFailures.withLock { failures in
            guard !failures.isEmpty else { return }
            for block in Self.blocks(at: offset, count: bytes.count) { failures[block] = nil }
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
