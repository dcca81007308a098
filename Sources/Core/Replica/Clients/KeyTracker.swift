import TandemBroker
import TandemRaft

/// The result of looking up an idempotency key in a block.
package enum KeyPresence: Sendable {
    /// The block at this log index has the key's stub.
    case present(block: UInt64)
    case absent
    /// The block was carried and trimmed during the read.
    case moved
    case unreadable
}

/// Owns the idempotency keys: those of writes in flight, those applied, and those loaded from the log after a boot.
package final class KeyTracker: ReplicaComponent {
    let context: ReplicaContext
    package private(set) var writes = WriteDeduplicator<ClientWrite>()
    /// The last entry applied before this boot; nil once loading of its keys has started.
    private var unloadedThrough: LogIndex?
    private var nextLoad = Instant.zero
    private var contents = LogContents()
    /// The key lookups in progress, each with its waiting writes, and the block in which each confirmed key was found.
    /// A carried key must be looked up in its block, because compaction drops stubs without updating the key table.
    private var lookups: [IdempotencyKey: [ClientWrite]] = [:]
    private var confirmed: [IdempotencyKey: UInt64] = [:]
    private static let pauseAfterCorruption = Duration.milliseconds(500)

    init(_ context: ReplicaContext, applied: LogIndex) {
        self.context = context
        unloadedThrough = applied
    }

    func admit(_ write: ClientWrite?, under key: IdempotencyKey, applied: UInt64)
        -> WriteDeduplicator<ClientWrite>.KeyStatus
    {
        let status = writes.admit(key, write, leadingSince: node.leadingSince, applied: applied)
        guard case .stored(let ids) = status, ids.lowerBound <= contents.floor else { return status }
        guard let block = contents.directory.block(containing: ids.lowerBound), block.summary.stubCount > 0 else {
            writes.forget(key, at: ids.lowerBound)
            return admit(write, under: key, applied: applied)
        }
        guard confirmed[key] != block.index else { return status }
        if lookups[key] == nil { shell.begin(.findKey(key, id: ids.lowerBound, contents)) }
        lookups[key, default: []] += write.map { [$0] } ?? []
        return .inFlight
    }

    /// Ends a lookup, and returns the writes to retry.
    func found(_ key: IdempotencyKey, at id: UInt64, _ presence: KeyPresence) -> [ClientWrite] {
        let waiting = lookups.removeValue(forKey: key) ?? []
        if confirmed.count >= settings.heldMax { confirmed = [:] }
        switch presence {
        case .present(let block): confirmed[key] = block
        case .absent: writes.forget(key, at: id)
        case .moved: break
        case .unreadable:
            for write in waiting { write.completion(.notAccepted(.repairing)) }
            return []
        }
        return waiting
    }

    // These four methods return the duplicate writes that no longer wait for their original.
    func apply(_ entry: Entry) throws -> [ClientWrite] { try writes.apply(entry.payload, at: entry.index.rawValue) }
    func release(_ write: ClientWrite) -> [ClientWrite] { release(key: write.key) }
    func release(key: IdempotencyKey?) -> [ClientWrite] { key.map { writes.refuse($0) } ?? [] }
    func checkLeadership() -> [ClientWrite] { writes.lead(since: node.leadingSince) }

    func record(_ stubs: [KeyStub]) { for stub in stubs { writes.record(stub) } }

    func update(_ contents: LogContents) {
        self.contents = contents
        // A node that started from a snapshot learns older keys from the carries that follow, so it forgets none yet.
        writes.forget(through: contents.isComplete ? contents.emptyThrough : 0)
    }
    func loaded(_ keys: KeyTable) { writes.add(earlier: keys) }

    /// Reads the keys of messages that were applied before this process began. This may take a second.
    func loadIfNeeded() {
        guard let last = unloadedThrough, now >= nextLoad else { return }
        unloadedThrough = nil
        // A node that is joining has no log to read.
        guard !node.membership.members.isEmpty else { return writes.add(earlier: KeyTable()) }
        shell.begin(.readKeys(through: last, contents))
    }

    /// Schedules another attempt to load the keys. Until it succeeds, this node accepts no writes with a key.
    func retryLoad(through last: LogIndex) {
        unloadedThrough = last
        nextLoad = now + Self.pauseAfterCorruption
    }
}
