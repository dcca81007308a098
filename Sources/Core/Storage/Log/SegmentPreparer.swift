import Dispatch
import Synchronization
import TandemRaft

/// Preallocates the next segment before it is needed.
///
/// Files are created and replaced on one serial queue, and never with a sequence number that `take` has returned. A
/// late or duplicate request therefore cannot overwrite a segment in use.
final class SegmentPreparer: Sendable {
    private enum Phase: Sendable {
        case idle
        /// Creation of this segment is scheduled. `after` is the error of the previous attempt.
        case due(SegmentHeader, after: StorageError?)
        case ready(SegmentFile)
        case failed(StorageError, at: Instant)
    }

    private struct Creation: Equatable, Sendable {
        let capacity: Int
        let freeBytesBefore: Int
    }

    private struct State: Sendable {
        var phase = Phase.idle
        /// The sequence number of the last segment that `take` returned.
        var taken: UInt64
        /// Set while a segment is being created.
        var creation: Creation?

        var readyBytes: Int { if case .ready(let segment) = phase { segment.header.capacity } else { 0 } }

        var failure: StorageError? {
            switch phase {
            case .failed(let error, _): error
            case .due(_, let error): error
            case .idle, .ready: nil
            }
        }

        mutating func endCreation(as result: Phase) {
            phase = result
            creation = nil
        }
    }

    private let disk: any Disk
    private let settings: StorageSettings
    private let state: Mutex<State>
    /// Whether an append waits in `take`.
    private let isAwaited = Atomic(false)
    private let hasLargeBatches = Atomic(false)
    private let queue = DispatchQueue(label: "tandem.storage.prepare")

    /// - Parameters:
    ///   - current: the number of the segment in use; zero before the first.
    ///   - ready: the empty segment after it, if recovery found one.
    init(disk: any Disk, settings: StorageSettings, current: UInt64, ready: SegmentFile?) {
        self.disk = disk
        self.settings = settings
        state = Mutex(State(phase: ready.map { .ready($0) } ?? .idle, taken: current))
    }

    /// The size of the segment that is ready, and the free space of the disk, which is nil if it is unknown. A segment
    /// that is being created still counts as free, so that the sum does not dip meanwhile.
    var space: (readyBytes: Int, freeBytes: Int?) {
        while true {
            let (readyBytes, creation) = state.withLock { ($0.readyBytes, $0.creation) }
            let freeBytes = try? disk.freeBytes()
            // A creation that has begun or ended in between would make the two figures disagree.
            guard state.withLock({ $0.readyBytes == readyBytes && $0.creation == creation }) else { continue }
            guard let creation, let freeBytes else { return (readyBytes, freeBytes) }
            return (readyBytes, max(freeBytes, min(creation.freeBytesBefore, freeBytes + creation.capacity)))
        }
    }

    /// Why the last attempt failed; nil once one succeeds.
    var failure: StorageError? {
        state.withLock { $0.failure }
    }

    /// Filling a segment doubles the bytes written, and makes each sync cheaper. That pays only for small batches.
    func expectBatches(ofBytes bytes: Int) { hasLargeBatches.store(bytes >= 64 << 10, ordering: .relaxed) }

    /// Starts to preallocate this segment, unless it is in use, ready or scheduled, or a recent attempt failed. Any
    /// failure can be retried, because the segment has no data yet.
    func prepare(_ header: SegmentHeader) {
        let now = settings.now()
        let isDue = state.withLock { state in
            switch state.phase {
            case .due, .ready: return false
            case .failed(_, let time) where now.since(time) < settings.retryInterval: return false
            case .idle, .failed:
                guard header.sequence > state.taken else { return false }
                state.phase = .due(header, after: state.failure)
                return true
            }
        }
        guard isDue else { return }
        if settings.preparesInBackground {
            queue.async { self.makeDue() }
        } else {
            queue.sync { makeDue() }
        }
    }

    /// Returns the next segment, with at least this capacity. Waits for a preallocation in progress, or creates the
    /// segment if no suitable one is ready.
    func take(_ header: SegmentHeader) throws(StorageError) -> SegmentFile {
        // No append waits for the first segment, because it is created before the log accepts writes.
        isAwaited.store(header.sequence > 1, ordering: .relaxed)
        defer { isAwaited.store(false, ordering: .relaxed) }
        let result = queue.sync { Result { () throws(StorageError) in try takeOnQueue(header) } }
        return try result.get()
    }

    /// Undoes `take` for a segment that was not used.
    func giveBack(_ segment: SegmentFile) {
        state.withLock { $0 = State(phase: .ready(segment), taken: segment.header.sequence - 1) }
    }

    /// Blocks until all scheduled work has finished.
    func wait() {
        queue.sync {}
    }

    private func takeOnQueue(_ header: SegmentHeader) throws(StorageError) -> SegmentFile {
        let ready = state.withLock { state -> SegmentFile? in
            precondition(header.sequence == state.taken + 1, "segment \(header.sequence) after \(state.taken)")
            if case .ready(let segment) = state.phase { return segment }
            // Cancel a scheduled preallocation, because the segment is created below.
            state.phase = .idle
            return nil
        }
        var segment = ready
        if let small = ready, small.header.capacity < header.capacity {
            try disk.remove(small.path)
            state.withLock { $0.phase = .idle }
            segment = nil
        }
        do throws(StorageError) {
            let taken = if let segment { segment } else { try create(header) }
            state.withLock { $0 = State(taken: header.sequence) }
            return taken
        } catch {
            state.withLock { $0.endCreation(as: .failed(error, at: settings.now())) }
            throw error
        }
    }

    private func makeDue() {
        let header = state.withLock { state -> SegmentHeader? in
            if case .due(let header, _) = state.phase { header } else { nil }
        }
        guard let header else { return }
        do throws(StorageError) {
            let segment = try create(header)
            state.withLock { $0.endCreation(as: .ready(segment)) }
        } catch {
            state.withLock { $0.endCreation(as: .failed(error, at: settings.now())) }
        }
    }

    private func create(_ header: SegmentHeader) throws(StorageError) -> SegmentFile {
        let freeBytes = try disk.freeBytes()
        guard freeBytes >= header.capacity else {
            throw StorageError(
                .diskFull,
                "Not enough disk space for a new log segment of \(header.capacity) bytes. Free space on the data "
                    + "directory's disk; writes then resume automatically."
            )
        }
        // An earlier attempt that failed after its rename may have left a file. Remove it.
        if try disk.size(header.path) != nil { try disk.remove(header.path) }
        state.withLock { $0.creation = Creation(capacity: header.capacity, freeBytesBefore: freeBytes) }
        return try SegmentFile.create(header, on: disk) {
            isAwaited.load(ordering: .relaxed) || hasLargeBatches.load(ordering: .relaxed)
        }
    }
}
