import Dispatch
import Logging
import Synchronization
import TandemBroker
import TandemFormat
package import TandemMessageQueries
import TandemRaft
package import TandemReplica
import TandemStorage

/// The result of asking a node for a backup.
package enum BackupOutcome: Sendable {
    case started(any BackupStream)
    /// The node is serving another backup.
    case busy
    case notAccepted(NotAccepted)
    case failed(ReadFailure)
}

/// The bytes of a backup.
package protocol BackupStream: Sendable {
    /// Reads the next bytes in the background. Don't call it after the last ones.
    func next(_ completion: @escaping @Sendable (_ bytes: [UInt8], _ isLast: Bool) -> Void)

    /// Reports that the client was still connected for the last bytes.
    func confirmSent()
}

/// A backup in progress. It delays trims of the log until it is finished or deallocated.
final class BackupSession: BackupStream {
    private let node: NodeRuntime
    /// Whether the backup has this node's log as it is, instead of everything that was acknowledged.
    private let isStale: Bool
    private let queue = DispatchQueue(label: "tandem.backup")
    private let encoder = Mutex<BackupEncoder?>(nil)
    private let timeIfComplete = Mutex<UInt64?>(nil)
    private let isReleased = Atomic(false)
    private let logEnd = Atomic<UInt64>(0)
    /// When the node stops counting as busy, in `DispatchTime` nanoseconds.
    private let busyUntil = Atomic<UInt64>(0)

    /// While clients are writing, the backup pauses for this multiple of the time it spent working.
    private static let pauseFactor: UInt64 = 4
    private static let busyNanoseconds: UInt64 = 100_000_000

    fileprivate init?(_ node: NodeRuntime, isStale: Bool) {
        if node.isServingBackup.exchange(true, ordering: .acquiring) { return nil }
        self.node = node
        self.isStale = isStale
    }

    deinit { release() }

    private func release() {
        if isReleased.exchange(true, ordering: .relaxed) { return }
        node.directory.movePin(to: nil)
        node.isServingBackup.store(false, ordering: .releasing)
    }

    /// Starts a backup. It pins the snapshot before the read barrier, so that the backup includes the retention
    /// directive that produced the snapshot.
    fileprivate func start(hold: Duration, completion: @escaping @Sendable (BackupOutcome) -> Void) {
        queue.async { [self] in
            let base: StoredSnapshot?
            do { base = try node.directory.pinLog() } catch { return completion(.failed(.storage("\(error)"))) }
            guard !isStale else { return completion(beginStale(base: base)) }
            node.read(hold: hold) { [self] in completion(begin(after: $0, base: base)) }
        }
    }

    /// Saves what a promotion of this node would keep.
    private func beginStale(base: StoredSnapshot?) -> BackupOutcome {
        let status = node.status
        let last = min(max(status.lastRecoverable, status.appliedIndex), node.directory.log.summary.last.index.rawValue)
        let lastCarry: CompactionState.Position?
        do {
            lastCarry = try base.flatMap { try Broker(base: $0.state).awaitedCarry }
        } catch {
            return .failed(.storage("\(error)"))
        }
        guard status.isRestored else { return .failed(.repairing) }
        guard last > 0 else { return .failed(.catchingUp) }
        return begin(after: .readable(through: last), base: base, lastCarry: lastCarry)
    }

    private func begin(
        after barrier: ReadOutcome,
        base: StoredSnapshot?,
        lastCarry: CompactionState.Position? = nil
    ) -> BackupOutcome {
        switch barrier {
        case .notAccepted(let reason):
            release()
            return .notAccepted(reason)
        case .readable(let index):
            guard let cluster = node.directory.identity.cluster else { return .notAccepted(.forming) }
            let status = node.status
            encoder.withLock {
                $0 = BackupEncoder(
                    log: node.directory.log,
                    base: base,
                    through: index,
                    cluster: cluster,
                    format: status.format ?? .latest,
                    epoch: status.epoch,
                    now: node.reader.now,
                    lastCarry: lastCarry
                )
            }
            node.logger.notice("serving a backup", metadata: ["through": "\(index)"])
            return .started(self)
        }
    }

    func next(_ completion: @escaping @Sendable (_ bytes: [UInt8], _ isLast: Bool) -> Void) {
        queue.async { [self] in
            guard var current = encoder.withLock({ $0.take() }) else { preconditionFailure("the backup is finished") }
            let start = DispatchTime.now().uptimeNanoseconds
            let bytes = current.next { error in
                node.logger.warning("aborted a backup", metadata: ["error": "\(error)"])
                if error.isCorruption { node.scrubber.reportCorruption() }
            }
            guard !current.isFinished else {
                timeIfComplete.withLock { [current] in $0 = current.timeIfComplete }
                release()
                return completion(bytes, true)
            }
            node.directory.movePin(to: current.position)
            encoder.withLock { [current] in $0 = current }
            queue.asyncAfter(deadline: endOfPause(workingSince: start)) { completion(bytes, false) }
        }
    }

    func confirmSent() {
        // A stale backup may be far older than its time, so it must not silence the alert.
        guard !isStale, let time = timeIfComplete.withLock({ $0 }) else { return }
        node.lastBackup.record(milliseconds: time)
    }

    private func endOfPause(workingSince start: UInt64) -> DispatchTime {
        let now = DispatchTime.now().uptimeNanoseconds
        let end = node.directory.log.summary.last.index.rawValue
        if logEnd.exchange(end, ordering: .relaxed) != end {
            busyUntil.store(now + Self.busyNanoseconds, ordering: .relaxed)
        }
        let pauseEnd = min(now + (now - start) * Self.pauseFactor, busyUntil.load(ordering: .relaxed))
        return DispatchTime(uptimeNanoseconds: max(now, pauseEnd))
    }
}

extension NodeRuntime {
    /// Starts a backup of everything that was acknowledged before this call.
    ///
    /// - Parameter isStale: whether to save only what this node has, which needs no primary.
    package func backup(hold: Duration, isStale: Bool, completion: @escaping @Sendable (BackupOutcome) -> Void) {
        guard let session = BackupSession(self, isStale: isStale) else { return completion(.busy) }
        session.start(hold: hold, completion: completion)
    }
}
