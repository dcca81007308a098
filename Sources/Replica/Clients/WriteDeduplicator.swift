package import Coding
package import Messaging
package import Raft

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
        /// A write with the same key is under way: this one comes back once that is decided.
        case inFlight
        /// This node does not know all keys yet: ask again later.
        case unknown
    }

    private var stored: KeyTable
    /// The keys that this process proposed and has not applied, with the writes that repeated them meanwhile.
    private var inFlight: [IdempotencyKey: [Waiting]] = [:]
    private var leadingSince: LogIndex?
    /// Whether the keys from before this process began are known too.
    private var hasEarlier = false

    package init(capacity: Int = KeyTable.usualCapacity) {
        stored = KeyTable(capacity: capacity)
    }

    /// How many keys are known.
    package var count: Int { stored.count }

    /// Adds the keys that the log had when this process began.
    package mutating func add(earlier: KeyTable) {
        stored.add(earlier: earlier)
        hasEarlier = true
    }

    /// Notes since when this node leads. Each leadership decides anew.
    ///
    /// - Returns: the writes that waited for a proposal of an earlier leadership.
    package mutating func lead(since index: LogIndex?) -> [Waiting] {
        guard index != leadingSince else { return [] }
        leadingSince = index
        defer { inFlight = [:] }
        return inFlight.values.flatMap { $0 }
    }

    /// Whether this node knows every key.
    ///
    /// - Parameter index: the first entry of this node's leadership.
    package func isReady(leadingSince index: LogIndex?, applied: UInt64) -> Bool {
        guard let index, index == leadingSince, hasEarlier else { return false }
        return applied >= index.rawValue
    }

    /// Decides what happens to a write.
    ///
    /// - Parameter write: kept while another one with the same key is under way.
    package mutating func admit(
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

    /// Notes the key of a message that was applied.
    ///
    /// - Returns: the writes that repeated it meanwhile.
    package mutating func apply(_ payload: [UInt8], at id: UInt64) throws(ByteCodingError) -> [Waiting] {
        guard let key = try Command.key(of: payload) else { return [] }
        stored.record(key, at: id)
        return inFlight.removeValue(forKey: key.key) ?? []
    }

    /// Forgets the keys of messages up to this id, which are no longer kept.
    package mutating func forget(through id: UInt64) { stored.forget(through: id) }

    /// Notes that the write was not taken after all.
    ///
    /// - Returns: the writes that repeated it meanwhile.
    package mutating func refuse(_ key: IdempotencyKey) -> [Waiting] { inFlight.removeValue(forKey: key) ?? [] }
}
