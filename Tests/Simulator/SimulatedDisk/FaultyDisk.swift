import Synchronization
import TandemRaft
package import TandemStorage

/// An in-memory disk with fault injection. It is deterministic: the same seed and the same calls produce the same
/// bytes.
///
/// Mutating operations are numbered from 1, and a fault can be injected into any of them. After a power cut, every call
/// throws, and `reboot` returns the disk as the next startup would find it.
package final class FaultyDisk: Disk {
    /// A fault to inject into an operation.
    package enum Fault: Hashable, Sendable {
        /// The power fails before the operation.
        case powerCutBefore
        /// The power fails after the operation completes, but before it returns.
        case powerCutAfter
        /// The power fails during the operation, which tears a write.
        case powerCutWithin
        /// The operation throws an I/O error. As on Linux, a failed sync drops the dirty data, and the next sync
        /// reports success.
        case error
        /// The disk is full or a quota is exceeded. A write completes partially. A sync drops a random part of the
        /// dirty data, and the next sync reports success.
        case noRoom
        /// The process is out of file descriptors. Operations that open a file fail, and others succeed.
        case noFile
    }

    struct State: Sendable {
        var volume = SimulatedVolume()
        var random: SplitMix64
        var operations = 0
        var faults: [Int: Fault] = [:]
        /// The ranges of bytes that can't be read, by file.
        var spoiled: [Int: [Range<Int>]] = [:]
        var reads = 0
        var failingReads: ClosedRange<Int>?
        var isDead = false
        var capacityBytes: Int?
        var writeBytesLeft: Int?
        var keepsNames = true
    }

    let state: Mutex<State>

    package init(seed: UInt64) { state = Mutex(State(random: SplitMix64(seed: seed))) }

    private init(_ state: consuming State) { self.state = Mutex(state) }

    // MARK: Faults

    /// The number of operations so far.
    package var operations: Int { state.withLock { $0.operations } }

    /// Whether the power has failed.
    package var isDead: Bool { state.withLock { $0.isDead } }

    /// Injects a fault into the operation with this number, counted from this disk's first operation.
    package func inject(_ fault: Fault, at operation: Int) {
        state.withLock { $0.faults[operation] = fault }
    }

    /// The number of reads so far.
    package var reads: Int { state.withLock { $0.reads } }

    /// Fails the reads with these numbers, counted from 1, with an input/output error.
    package func failReads(_ numbers: ClosedRange<Int>) { state.withLock { $0.failingReads = numbers } }

    /// Removes the faults that have not happened yet.
    package func removeFaults() {
        state.withLock { $0.faults = [:] }
    }

    /// Cuts the power now.
    package func cutPower() { state.withLock { $0.isDead = true } }

    /// The total size of all files.
    package var usedBytes: Int { state.withLock { $0.volume.usedBytes } }

    /// Limits the total size of all files. Nil removes the limit. A limit below `usedBytes` prevents all growth.
    package func setCapacity(_ bytes: Int?) { state.withLock { $0.capacityBytes = bytes } }

    /// Limits the bytes that can still be written, including overwrites, as on a copy-on-write file system. Nil removes
    /// the limit.
    package func setWriteBudget(_ bytes: Int?) { state.withLock { $0.writeBytesLeft = bytes } }

    /// Makes directory syncs ineffective from now on, so that directory entries may be lost in a power cut.
    package func forgetNames() { state.withLock { $0.keepsNames = false } }

    /// Returns the disk as the next startup would find it after a power cut.
    package func reboot(_ fate: PowerLossEffect = .drawn) -> FaultyDisk {
        var state = state.withLock { $0 }
        state.volume.loseUnsynced(fate, using: &state.random)
        return FaultyDisk(Self.restarted(state))
    }

    /// Returns the disk as it would be after a process crash, which loses no unsynced data.
    package func restartProcess() -> FaultyDisk {
        var state = state.withLock { $0 }
        state.volume.locked = []
        return FaultyDisk(Self.restarted(state))
    }

    /// Returns a copy of the disk with all data synced.
    package func copy() -> FaultyDisk {
        let copy = restartProcess()
        copy.state.withLock { $0.volume.syncAll() }
        return copy
    }

    private static func restarted(_ state: State) -> State {
        var state = state
        state.isDead = false
        state.faults = [:]
        state.operations = 0
        state.reads = 0
        state.failingReads = nil
        return state
    }

    // MARK: Corruption

    /// Makes these bytes of a file unreadable: reading any of them is an input/output error.
    package func spoil(_ range: Range<Int>, of path: String) {
        state.withLock { state in
            guard let file = state.volume.file(at: path) else { preconditionFailure("no file \(path)") }
            state.spoiled[file, default: []].append(range)
        }
    }

    /// Makes all spoiled bytes readable again, as after a temporary error.
    package func heal() { state.withLock { $0.spoiled = [:] } }

    /// Flips one bit of a file.
    package func flip(bit: Int, ofByte offset: Int, in path: String) {
        state.withLock { state in
            guard let file = state.volume.file(at: path) else { preconditionFailure("no file \(path)") }
            state.volume[file].flip(bit: bit, ofByte: offset)
        }
    }

    /// The bytes of a file; nil if there is none.
    package func bytes(of path: String) -> [UInt8]? {
        state.withLock { state in state.volume.file(at: path).map { state.volume[$0].current } }
    }

    /// Durably replaces a file, or removes it if `bytes` is nil, without counting as an operation.
    package func plant(_ bytes: [UInt8]?, at path: String) {
        state.withLock { state in
            state.volume.remove(path)
            if let bytes { _ = state.volume.create(path, SimulatedFile(durable: bytes)) }
            state.volume.syncDirectory(SimulatedVolume.directory(of: path))
        }
    }

    // MARK: Disk

    package func open(_ path: String, creating: Bool) throws(StorageError) -> any DiskFile {
        if !creating {
            return try look { state throws(StorageError) in
                guard let file = state.volume.file(at: path) else { throw Self.missing(path) }
                return FaultyFile(path: path, disk: self, file: file)
            }
        }
        return try change(opens: true) { state throws(StorageError) in
            guard state.volume.hasDirectory(SimulatedVolume.directory(of: path)) else { throw Self.missing(path) }
            if let file = state.volume.file(at: path) {
                state.volume[file].truncate(to: 0)
                return FaultyFile(path: path, disk: self, file: file)
            }
            return FaultyFile(path: path, disk: self, file: state.volume.create(path, SimulatedFile()))
        }
    }

    package func list(_ path: String) throws(StorageError) -> [String] {
        try look { state throws(StorageError) in
            guard state.volume.hasDirectory(path) else { throw Self.missing(path) }
            return state.volume.list(path)
        }
    }

    package func size(_ path: String) throws(StorageError) -> Int? {
        try look { state throws(StorageError) in
            state.volume.file(at: path).map { state.volume[$0].current.count }
        }
    }

    package func rename(_ path: String, to newPath: String) throws(StorageError) {
        try change { state throws(StorageError) in
            guard state.volume.file(at: path) != nil else { throw Self.missing(path) }
            state.volume.rename(path, to: newPath)
        }
    }

    package func remove(_ path: String) throws(StorageError) {
        try change { state throws(StorageError) in state.volume.remove(path) }
    }

    package func createDirectory(_ path: String) throws(StorageError) {
        try change { state throws(StorageError) in
            guard state.volume.file(at: path) == nil else { return }
            _ = state.volume.create(path, SimulatedFile(isDirectory: true))
        }
    }

    package func syncDirectory(_ path: String) throws(StorageError) {
        try change(opens: true) { state throws(StorageError) in
            if state.keepsNames { state.volume.syncDirectory(path) }
        }
    }

    package var keepsNames: Bool { state.withLock { $0.keepsNames } }

    /// Does nothing, because no other process uses this disk.
    package func waitForOthers() {}

    package func freeBytes() throws(StorageError) -> Int {
        try look { state throws(StorageError) in
            let free = state.capacityBytes.map { max(0, $0 - state.volume.usedBytes) } ?? 1 << 40
            return min(free, state.writeBytesLeft ?? .max)
        }
    }

    package func lock(_ path: String) throws(StorageError) -> any DiskLock {
        try look { state throws(StorageError) in
            guard state.volume.locked.insert(path).inserted else {
                throw StorageError(.locked, "\(path) is locked by another process.")
            }
        }
        return FaultyLock(path: path, disk: self)
    }

    // MARK: Operations

    /// Runs a read-only operation.
    func look<Result: Sendable>(
        _ body: (inout State) throws(StorageError) -> Result
    ) throws(StorageError) -> Result {
        try state.withLock { state throws(StorageError) in
            guard !state.isDead else { throw Self.powerCut }
            return try body(&state)
        }
    }

    /// Runs a mutating operation and applies the fault injected for it, if any.
    ///
    /// - Parameters:
    ///   - opens: whether the operation needs a new file descriptor.
    ///   - part: performs part of the operation, for `.powerCutWithin` and `.noRoom`.
    ///   - failing: the side effect of `.error`.
    ///   - crowded: the side effect of `.noRoom` on data that was already written.
    func change<Result: Sendable>(
        opens: Bool = false,
        orPart part: (inout State) -> Void = { _ in },
        orFailing failing: (inout State) -> Void = { _ in },
        orCrowded crowded: (inout State) -> Void = { _ in },
        _ body: (inout State) throws(StorageError) -> Result
    ) throws(StorageError) -> Result {
        try look { state throws(StorageError) in
            state.operations += 1
            guard let fault = state.faults[state.operations] else { return try body(&state) }
            switch fault {
            case .powerCutBefore: break
            case .powerCutAfter: _ = try body(&state)
            case .powerCutWithin: part(&state)
            case .error:
                failing(&state)
                throw StorageError(.ioError, "The disk reports an error at operation \(state.operations).", cause: 5)
            case .noRoom:
                part(&state)
                crowded(&state)
                throw StorageError(.diskFull, "There is no room for operation \(state.operations).", cause: 28)
            case .noFile:
                guard opens else { return try body(&state) }
                throw StorageError(.unavailable, "No file is left for operation \(state.operations).", cause: 24)
            }
            state.isDead = true
            throw Self.powerCut
        }
    }

    private static let powerCut = StorageError(.ioError, "The power has failed.")

    private static func missing(_ path: String) -> StorageError {
        StorageError(.notFound, "\(path) does not exist.", cause: 2)
    }
}
