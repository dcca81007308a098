package import TandemBroker
package import TandemConsumers
import TandemRaft
import TandemRetention
package import TandemStateMachine
import TandemStorage

/// Owns the state machine: applies committed entries, restores snapshots, and saves checkpoints for the next boot.
package final class LogApplier: ReplicaComponent {
    let context: ReplicaContext
    let clock: ClockMonitor
    let keys: KeyTracker
    let retention: RetentionController
    private let applied: AppliedState
    /// As last published.
    private(set) var limits: RuleLimits?
    /// As last published.
    private var definitionVersion = 0
    /// The last index that may be applied.
    private(set) var applicable: LogIndex
    private(set) var checkpoints: CheckpointSchedule
    private var installation = SnapshotInstallation.idle
    /// Whether the next entry is corrupt.
    private var awaitsRepair = false
    private var lastAppliedAt = Instant.zero
    /// The index of the log's snapshot, as last reported to the Raft node.
    private var logStart: LogIndex

    /// Most snapshots fit into the reserve file, and are durable within this time.
    private static let unblockDelay = Duration.milliseconds(500)
    private static let unblockRetryDelay = Duration.seconds(10)

    init(_ applied: AppliedState, clock: ClockMonitor, keys: KeyTracker, retention: RetentionController) {
        context = clock.context
        self.applied = applied
        self.clock = clock
        self.keys = keys
        self.retention = retention
        applicable = LogIndex(applied.state.broker.appliedIndex)
        logStart = context.directory.log.summary.base.index
        checkpoints = CheckpointSchedule(entriesMax: context.settings.tuning.checkpointEntriesMax)
        enforceRetention()
        publish(nil)
    }

    // Not `_read`: unoptimized code of Swift 6.3 would use a large member of the yielded value after freeing it.
    package var state: ReplicatedState { applied.state }
    package var broker: Broker { @inline(__always) _read { yield applied.state.broker } }
    package var consumers: ConsumerState { @inline(__always) _read { yield applied.state.consumers } }
    package var appliedIndex: UInt64 { applied.state.broker.appliedIndex }
    var hasRecords: Bool { applied.state.hasRecords }
    package var isInstallingSnapshot: Bool { !installation.isIdle }
    package var hasBacklog: Bool { appliedIndex < applicable.rawValue && !awaitsRepair && !isLogBeingReplaced }
    private var isLogBeingReplaced: Bool { isInstallingSnapshot || node.isPromoting }

    /// Whether the log ends before the last carry of its snapshot, so that messages of any age may be missing.
    package var lacksCarries: Bool {
        let awaited =
            if let staged = installation.staged { staged.state.broker.awaitedCarry } else { broker.awaitedCarry }
        guard let awaited, !context.isWitness else { return false }
        return node.lastRecoverable.rawValue < awaited.index
    }

    func commit(through index: LogIndex) { applicable = index }

    func resumeAfterRepair() {
        awaitsRepair = false
        // Publish again, because the message index may have been waiting for the repaired entries too.
        publish(nil)
    }

    /// Publishes the applied state. Revocations go first, so that a revoked token can't read a later message.
    private func publish(_ messages: [Message]?) {
        shell.enforce(broker.revocations)
        var messages = messages
        if applied.state.hasRecords {
            let deleted = consumers.deleted
            shell.hide(deleted)
            // Omit deleted messages. A node that catches up may apply a message and its deletion in one turn.
            // `MessageFeed` checks the expiry later, when it passes the messages on.
            if !deleted.isEmpty {
                messages?.removeAll {
                    !Visibility(isDeleted: deleted.contains($0.id), expires: nil, now: nil).isVisible
                }
            }
        }
        if let limits, limits.protectionVersion != consumers.protectionVersion { publishLimits() }
        if definitionVersion != consumers.definitionVersion {
            // Readers must learn of a new filter before any later message, also if the consumer was recreated.
            definitionVersion = consumers.definitionVersion
            shell.publish(ConsumerSnapshot(consumers, log: LogExtent(broker)))
        }
        shell.advance(to: appliedIndex, messages)
    }

    /// Not called for every entry, because the next change after each publication copies parts of the state.
    func publishLimits() {
        limits = retention.makeRuleLimits()
        shell.hide(beyond: limits)
        shell.publish(gaps: retention.recipientGaps)
    }

    /// Applies one turn's worth of entries. Passes duplicate writes that may now proceed to `unblocked`. Returns false
    /// on a fatal error.
    func applyBacklog(unblocked: ([ClientWrite]) -> Void) -> Bool {
        guard hasBacklog else {
            let isIdle = now.since(lastAppliedAt) >= settings.tuning.checkpointQuiet
            if isIdle, checkpoints.claimIdleCheckpoint(now: now) { saveCheckpoint() }
            return true
        }
        lastAppliedAt = now
        let first = LogIndex(appliedIndex + 1)
        let last = min(applicable, first.advanced(by: settings.tuning.appliedPerTurnMax - 1))
        var appliedMessages: [Message]? = shell.wantsMessages ? [] : nil
        do {
            // If an entry fails to apply, still publish the ones before it.
            defer { publish(appliedMessages) }
            let entries =
                try node.entries(in: first...last)
                ?? log.entries(from: first, through: last, bytesMax: settings.tuning.appliedBytesPerTurnMax)
            shell.offer(entries)
            for entry in entries {
                if let message = try apply(entry, isWanted: appliedMessages != nil, unblocked) {
                    appliedMessages?.append(message)
                }
                context.observer?.applied(entry)
            }
            retention.entriesApplied(entries)
            checkpoints.stateBytes = applied.state.checkpointBytes
            if checkpoints.isDue { saveCheckpoint() }
        } catch let error as StorageError where error.isCorruption {
            awaitsRepair = true
            shell.reportCorruption()
        } catch let error as StorageError where error.code == .outOfRange && log.summary.base.index >= first {
            // The log was trimmed meanwhile, because the corrupt entries were past retention.
            updateLogStart()
        } catch {
            context.fail("entry \(broker.appliedIndex + 1) can't be applied: \(error)")
            return false
        }
        return true
    }

    /// - Parameter isWanted: whether a reader needs the message. If not, its content is not decoded.
    private func apply(_ entry: Entry, isWanted: Bool, _ unblocked: ([ClientWrite]) -> Void) throws -> Message? {
        checkpoints.add(entry)
        if entry.kind.holdsClientData, !entry.payloadElsewhere {
            if Carry.isCarry(entry.payload), entry.kind == .record {
                let carry = try Carry(payload: entry.payload)
                keys.record(carry.stubs)
                applied.state.apply(carry, in: entry)
                enforceRetention()
                retention.carryApplied(carry)
                return nil
            }
            unblocked(try keys.apply(entry))
            if isWanted, entry.kind == .command {
                return applied.state.broker.apply(try Command(payload: entry.payload), at: entry.index.rawValue)
            }
        }
        let wasComplete = broker.awaitedCarry == nil
        try applied.state.apply(entry)
        if !wasComplete, broker.awaitedCarry == nil { enforceRetention() }
        switch entry.kind {
        case .directive:
            if case .revoke = try Directive(payload: entry.payload) { break }
            enforceRetention()
            retention.removalApplied()
        case .membership: logMembership(after: entry)
        case .command, .record, .noop: break
        }
        return nil
    }

    /// The primary logs each of its membership changes, as an audit trail for operators.
    private func logMembership(after entry: Entry) {
        guard node.role == .leader, entry.term == node.term else { return }
        let members = node.membership(at: entry.index).members.map { "\($0.kind) \($0.id)=\($0.url)" }
        shell.log(.notice, "membership changed", ["members": members.joined(separator: " ")])
    }

    /// Propagates the state's retention boundary and policy, which a directive or snapshot may have changed.
    private func enforceRetention() {
        let contents = LogContents(broker)
        assert(contents.isOrdered(appliedIndex: appliedIndex), "the positions in the log are out of order")
        keys.update(contents)
        node.carried = (LogIndex(contents.floor), LogIndex(contents.directory.newestIndex ?? 0))
        log.expectToKeep(broker.retention?.maxBytes)
        shell.publish(contents, releasing: LogIndex(contents.cutThrough))
        publishLimits()
        retention.warnIfOptionsDiffer()
    }

    func saveCheckpoint() {
        guard installation.isIdle, let (id, chain) = checkpoints.last,
            id.index.rawValue == broker.appliedIndex
        else { return }
        context.directory.keepCheckpoint(at: id, chain: chain) { [state] in state.encodedAsCheckpoint }
        checkpoints.begin()
    }

    /// Stages a snapshot. It replaces the applied state once it has replaced the log on disk.
    func stage(_ snapshot: DecodedSnapshot, as token: PersistToken) {
        do {
            let state = try snapshot.state.get()
            let staged = SnapshotInstallation.Staged(token: token, last: snapshot.last.index, state: state)
            installation = .writing(staged, trimAt: now + Self.unblockDelay)
            // Tell readers which messages are deleted before their entries disappear from the log.
            shell.publish(LogContents(state.broker), releasing: LogIndex(LogContents(broker).cutThrough))
            applicable = max(applicable, snapshot.last.index)
        } catch {
            context.fail("the primary's snapshot can't be read: \(error)")
        }
    }

    /// Frees a full disk by deleting the applied entries that the primary's snapshot covers (Raft §7). As after an
    /// installed snapshot, the node serves no reads until it has the carries of their survivors.
    func trim(to snapshot: Snapshot, _ decoded: DecodedSnapshot) {
        guard installation.isIdle else { return }
        let summary = log.summary
        let last = snapshot.last.index
        let isInLog = last > summary.base.index && summary.term(at: last) == snapshot.last.term
        guard isInLog, last.rawValue <= appliedIndex else { return }
        // `RPCReceiver` reports a snapshot that can't be decoded.
        guard case .success(let theirs) = decoded.state else { return }
        guard let awaiting = state(awaitingCarriesOf: theirs) else { return }
        applied.state = awaiting
        enforceRetention()
        let stored = StoredSnapshot(snapshot, cluster: context.cluster)
        shell.begin(.trimFullLog(FullLogTrim(goal: .adopt(stored), cluster: context.cluster, state: awaiting)))
    }

    /// Frees a full disk for the staged snapshot. Readers no longer use the old log, because `stage` has published the
    /// contents of that snapshot.
    ///
    /// The node can't wait for a primary to prompt it: after an election, all its replies wait behind the snapshot.
    func unblockInstallationIfDue() {
        guard case .writing(let staged, let trimAt) = installation, trimAt <= now else { return }
        guard let awaiting = state(awaitingCarriesOf: staged.state) else { return }
        installation = .trimming(staged)
        shell.begin(.trimFullLog(FullLogTrim(goal: .unblockInstallation, cluster: context.cluster, state: awaiting)))
    }

    /// Called after each trim, even one that has failed.
    func trimEnded() {
        if case .trimming(let staged) = installation {
            installation = .writing(staged, trimAt: now + Self.unblockRetryDelay)
        }
        updateLogStart()
    }

    /// Nil if this node is already past the carries of the snapshot. It then trims its log by itself.
    private func state(awaitingCarriesOf snapshot: ReplicatedState) -> ReplicatedState? {
        guard let carry = snapshot.broker.awaitedCarry, let term = log.summary.term(at: LogIndex(appliedIndex))
        else { return nil }
        var awaiting = applied.state
        awaiting.broker.awaitCarries(of: snapshot.broker, term: term.rawValue)
        return awaiting.broker.awaitedCarry == carry ? awaiting : nil
    }

    /// Restores the staged snapshot once it is durable. Before that, readers would still see the old log, which may
    /// have uncommitted entries.
    func adoptSnapshot(lastPersisted: PersistToken) {
        guard let snapshot = installation.staged, snapshot.token <= lastPersisted else { return }
        installation = .idle
        logStart = snapshot.last
        restore(from: snapshot.state)
        shell.log(
            .notice,
            "installed the primary's snapshot, because the entries that this node needed were compacted",
            ["through": "\(snapshot.last)"]
        )
    }

    /// Replaces the applied state with a snapshot's.
    private func restore(from state: ReplicatedState) {
        applied.state.replace(with: state)
        applicable = max(applicable, LogIndex(broker.appliedIndex))
        // The snapshot covers any corrupt entries that blocked applying.
        awaitsRepair = false
        checkpoints.restart()
        retention.snapshotRestored()
        clock.merge(broker.latestStamp)
        enforceRetention()
        publish(nil)
        context.observer?.restoredSnapshot()
    }

    /// Handles a new start of the log: this node trimmed it or skipped IDs, or a repair replaced corrupt entries with a
    /// peer's snapshot.
    func updateLogStart() {
        guard !isLogBeingReplaced, let base = context.directory.base, base.entry.index > logStart else { return }
        logStart = base.entry.index
        context.step(.trimmed(through: base.entry, chain: base.chain))
        do {
            guard broker.appliedIndex >= base.entry.index.rawValue else {
                return restore(from: try ReplicatedState(base: base.state))
            }
            try applied.state.awaitCarries(of: context.directory)
        } catch {
            return context.fail("can't read the snapshot's state: \(error)")
        }
        if broker.awaitedCarry != nil { enforceRetention() }
        applied.state.broker.recordLogStart(after: base.entry.index.rawValue)
        checkpoints.recordLogStart()
        if checkpoints.isDue { saveCheckpoint() }
        shell.log(.info, "deleted log segments", ["through": "\(base.entry.index)"])
    }
}
