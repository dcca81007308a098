package import TandemBroker
package import TandemCoding
package import TandemRaft

/// Prevents a write that is retried with the same idempotency key from being stored twice.
///
/// Duplicates must be detected before they are proposed. Only the primary does so, after it has applied all entries of
/// earlier terms and therefore knows every acknowledged key.
package struct WriteDeduplicator<Waiting> {
    /// What is known about an idempotency key.
    package enum KeyStatus: Hashable, Sendable {
        /// Nothing is stored under the key: propose the write.
        case new
        /// These messages are stored under the key, and applied here.
        case stored(ClosedRange<UInt64>)
        /// A write with the same key is in flight. This one is retried once that write's outcome is known.
        case inFlight
        /// This node does not know all keys yet. Retry later.
        case unknown
    }

    private var stored: KeyTable
    /// The keys of proposed but unapplied writes, each with the duplicates that wait for it.
    private var inFlight: [IdempotencyKey: [Waiting]] = [:]
    private var leadingSince: LogIndex?
    /// Whether the keys from before this boot have been loaded.
    package private(set) var hasEarlier = false
    /// How many keys were applied since this boot.
    package private(set) var appliedCount = 0

    package init(capacity: Int = KeyTable.usualCapacity) {
        stored = KeyTable(capacity: capacity)
    }

    package var count: Int { stored.count }
    var evictedThrough: UInt64 { stored.evictedThrough }

    /// Adds the keys that were in the log at boot.
    package mutating func add(earlier: KeyTable) {
        stored.add(earlier: earlier)
        hasEarlier = true
    }

    /// Records the first index of this node's term as leader, or nil if it does not lead. A change discards in-flight
    /// keys.
    ///
    /// - Returns: the duplicates that waited for a proposal of an earlier term.
    package mutating func lead(since index: LogIndex?) -> [Waiting] {
        guard index != leadingSince else { return [] }
        leadingSince = index
        defer { inFlight = [:] }
        return inFlight.values.flatMap { $0 }
    }

    /// Whether this node knows every key.
    ///
    /// - Parameter index: the first entry of this node's term as leader.
    package func isReady(leadingSince index: LogIndex?, applied: UInt64) -> Bool {
        guard let index, index == leadingSince, hasEarlier else { return false }
        return applied >= index.rawValue
    }

    /// Looks up a write's key, and marks a new key as in flight.
    ///
    /// - Parameter write: queued if another write with the same key is in flight.
    package mutating func register(
        _ key: IdempotencyKey,
        _ write: Waiting?,
        leadingSince index: LogIndex?,
        applied: UInt64
    ) -> KeyStatus {
        guard isReady(leadingSince: index, applied: applied) else { return .unknown }
        if let ids = stored[key] { return .stored(ids) }
        guard inFlight[key] == nil else {
            if let write { inFlight[key]?.append(write) }
            return .inFlight
        }
        inFlight[key] = []
        return .new
    }

    /// The ids of the applied messages that are stored under a key.
    subscript(key: IdempotencyKey) -> ClosedRange<UInt64>? { stored[key] }

    /// Queues a write if any of its keys is in flight, and returns whether it did.
    mutating func queue(_ write: Waiting, behindAnyOf keys: [IdempotencyKey]) -> Bool {
        guard let key = keys.last(where: { inFlight[$0] != nil }) else { return false }
        inFlight[key]?.append(write)
        return true
    }

    /// Marks keys as in flight that are neither stored nor in flight.
    mutating func take(_ keys: [IdempotencyKey]) { for key in keys { inFlight[key] = [] } }

    /// Records the key of an applied message.
    ///
    /// - Returns: the duplicates that waited for it.
    package mutating func apply(_ payload: [UInt8], at id: UInt64) throws(ByteCodingError) -> [Waiting] {
        guard let key = try Command.key(of: payload) else { return [] }
        stored.record(key, at: id)
        appliedCount += 1
        return inFlight.removeValue(forKey: key.key) ?? []
    }

    /// Forgets the keys of deleted messages up to this id.
    package mutating func forget(through id: UInt64) { stored.forget(through: id) }

    mutating func forget(_ key: IdempotencyKey, at id: UInt64) { stored.forget(key, at: id) }

    mutating func record(_ stub: KeyStub) { stored.record(stub) }

    /// Releases the key of a write that was rejected.
    ///
    /// - Returns: the duplicates that waited for it.
    package mutating func refuse(_ key: IdempotencyKey) -> [Waiting] { inFlight.removeValue(forKey: key) ?? [] }
}
