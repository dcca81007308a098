import TandemBroker
import TandemRaft

/// Owns the idempotency keys: those of writes in flight, those applied, and those loaded from the log after a boot.
package final class KeyTracker: ReplicaComponent {
    /// What is known about the keys of a batch whose messages have their own.
    enum BatchStatus {
        /// All keys are new, and now in flight.
        case new
        /// The ids under the keys that are stored, by position. A node that has the entry `needed` has all of them.
        case stored([Int: ClosedRange<UInt64>], needed: LogIndex)
        /// The write is retried after another write or a lookup.
        case waiting
        case unknown
    }

    let context: ReplicaContext
    package private(set) var writes = WriteDeduplicator<ClientWrite>()
    /// The last entry applied before this boot; nil once loading of its keys has started.
    private var unloadedThrough: LogIndex?
    private var nextLoad = Instant.zero
    private var contents = LogContents()
    /// The writes that wait for each `KeyLookup` in progress, under its first key.
    private var lookups: [IdempotencyKey: [ClientWrite]] = [:]
    /// The block in which a lookup has found each key.
    private var confirmed: [IdempotencyKey: UInt64] = [:]
    private static let pauseAfterCorruption = Duration.milliseconds(500)

    init(_ context: ReplicaContext, applied: LogIndex) {
        self.context = context
        unloadedThrough = applied
    }

    func register(_ write: ClientWrite?, under key: IdempotencyKey, applied: UInt64)
        -> WriteDeduplicator<ClientWrite>.KeyStatus
    {
        let status = writes.register(key, write, leadingSince: node.leadingSince, applied: applied)
        guard case .stored(let ids) = status, ids.lowerBound <= contents.floor else { return status }
        guard storedIDs(under: key) != nil else { return register(write, under: key, applied: applied) }
        return confirm([KeyLookup.Place(key: key, id: ids.lowerBound)], for: write) ? status : .inFlight
    }

    /// Takes all of the write's `messageKeys`, or none.
    func register(batch write: ClientWrite, applied: UInt64) -> BatchStatus {
        guard writes.isReady(leadingSince: node.leadingSince, applied: applied) else { return .unknown }
        guard !writes.queue(write, behindAnyOf: write.proposal.messageKeys) else { return .waiting }
        var stored: [Int: ClosedRange<UInt64>] = [:]
        var carried: [KeyLookup.Place] = []
        for (position, key) in write.proposal.messageKeys.enumerated() {
            guard let ids = storedIDs(under: key) else { continue }
            stored[position] = ids
            if ids.lowerBound <= contents.floor { carried.append(KeyLookup.Place(key: key, id: ids.lowerBound)) }
        }
        guard let last = stored.values.map(\.upperBound).max() else {
            writes.take(write.proposal.messageKeys)
            return .new
        }
        guard confirm(carried, for: write) else { return .waiting }
        // A node that has installed a snapshot has carried messages only once it has their carries.
        let lastCarry = carried.isEmpty ? nil : contents.compaction.lastCarry?.index
        return .stored(stored, needed: LogIndex(max(last, lastCarry ?? 0)))
    }

    /// Also forgets a carried key whose block has no stubs, which needs no lookup.
    private func storedIDs(under key: IdempotencyKey) -> ClosedRange<UInt64>? {
        guard let ids = writes[key] else { return nil }
        let id = ids.lowerBound
        guard id <= contents.floor, contents.directory.block(containing: id)?.summary.stubCount ?? 0 == 0 else {
            return ids
        }
        writes.forget(key, at: id)
        return nil
    }

    /// Whether these carried keys are known to have stubs. If not, the write waits for a lookup of all of them, so that
    /// its retry does not depend on what `confirmed` has kept until then.
    private func confirm(_ places: [KeyLookup.Place], for write: ClientWrite?) -> Bool {
        if places.allSatisfy({ confirmed[$0.key] == contents.directory.block(containing: $0.id)?.index }) {
            return true
        }
        let first = places[0].key
        if lookups[first] == nil { shell.begin(.findKeys(KeyLookup(places: places, contents: contents))) }
        lookups[first, default: []] += write.map { [$0] } ?? []
        return false
    }

    /// Ends a lookup, and returns the writes to retry.
    func found(_ lookup: KeyLookup, _ result: KeyLookup.Result) -> [ClientWrite] {
        let waiting = lookups.removeValue(forKey: lookup.places[0].key) ?? []
        switch result {
        case .found(let blocks):
            for place in lookup.places {
                confirmed[place.key] = blocks[place.key]
                if blocks[place.key] == nil { writes.forget(place.key, at: place.id) }
            }
        case .moved: break
        case .unreadable:
            for write in waiting { write.completion(.notAccepted(.repairing)) }
            return []
        }
        return waiting
    }

    /// Bounds `confirmed` only now, when the writes that waited for this turn's lookups have been retried.
    func endTurn() { if confirmed.count >= settings.heldMax { confirmed = [:] } }

    // These four methods return the duplicate writes that no longer wait for their original.
    func apply(_ entry: Entry) throws -> [ClientWrite] { try writes.apply(entry.payload, at: entry.index.rawValue) }
    func release(_ write: ClientWrite) -> [ClientWrite] {
        release(key: write.proposal.key) + write.proposal.messageKeys.flatMap { writes.refuse($0) }
    }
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
