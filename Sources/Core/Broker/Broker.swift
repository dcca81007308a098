/// The part of the replicated state that describes the messages: which are retained, and under which policy. It also
/// holds the revocations. Nodes that apply the same entries in the same order reach the same state.
///
/// The messages themselves stay in the log. `ReplicatedState` combines this with the state of the consumers.
package struct Broker: Hashable, Sendable {
    /// A retention policy, and the entry that set it.
    struct Retention: Hashable, Sendable {
        var since: UInt64
        var policy: RetentionPolicy
    }

    private(set) var kept: RetainedMessages
    /// The policies, oldest first, starting with the one in force at the log's first entry.
    private(set) var retentions: [Retention]
    /// The last applied index. It is a stored property, because a getter called from another module would copy the
    /// broker.
    package private(set) var appliedIndex: UInt64
    /// The greatest message id so far, even if the message was deleted; nil if there was none.
    package private(set) var lastID: UInt64?
    /// The clock reading of the last message or record. Every later reading is greater.
    package private(set) var latestStamp: HybridTimestamp
    package private(set) var revocations: RevocationList
    package internal(set) var compaction = CompactionState()
    /// Locates the carried messages. Empty on a witness.
    package internal(set) var directory = BlockDirectory()
    /// The last of the carries that hold the surviving messages from before the log's snapshot; nil once it is applied.
    package internal(set) var awaitedCarry: CompactionState.Position?

    package init() {
        self.init(kept: RetainedMessages(), lastID: nil, stamp: .zero)
    }

    init(
        kept: RetainedMessages,
        lastID: UInt64?,
        stamp: HybridTimestamp,
        retentions: [Retention] = [],
        revocations: RevocationList = RevocationList()
    ) {
        self.revocations = revocations
        self.kept = kept
        appliedIndex = kept.end
        self.retentions = retentions
        self.lastID = lastID
        latestStamp = stamp
    }

    /// The number of retained messages.
    package var messageCount: UInt64 { kept.count + directory.messageCount }
    /// The id of the oldest retained message; nil if there is none.
    package var firstID: UInt64? { directory.firstMessage ?? kept.first }
    /// Retention has deleted all messages up to this id.
    package var forgottenThrough: UInt64 {
        compaction.lastCarry == nil && awaitedCarry == nil ? kept.lastAtFloor : LogContents(self).forgottenThrough
    }
    /// Every message up to this index has been removed or copied into a carry. See `LogContents` for all positions.
    package var floor: UInt64 { kept.floor }
    /// Nil if no retention policy was ever set.
    package var retention: RetentionPolicy? { retentions.last?.policy }
    /// Whether the policy limits the age, number or size of messages.
    package var hasPolicyLimits: Bool { retention?.isUnlimited == false }

    /// Whether a `keep` consumer suspends the policy for all messages after its first unhandled one.
    package var keepHoldsLog: Bool { hasPolicyLimits && compaction.options.keepsPerMessage != true }

    /// The id of the first message after `index`, not counting carried messages.
    package func nextID(after index: UInt64) -> UInt64? { kept.first(after: index) }

    // MARK: Applying

    /// Applies the command at `index`.
    ///
    /// - Returns: the message it stored.
    package mutating func apply(_ command: Command, at index: UInt64) -> Message {
        switch command {
        case .message(let draft, let hlc):
            recordMessage(at: index, stamp: hlc)
            return Message(draft, id: index, hlc: hlc)
        }
    }

    /// Applies a message without its payload, as on a witness.
    package mutating func recordMessage(at index: UInt64) {
        take(index, isMessage: true)
        lastID = index
    }

    /// Applies a message without decoding it, if this node does not need its content.
    package mutating func recordMessage(at index: UInt64, stamp: HybridTimestamp) {
        recordMessage(at: index)
        latestStamp = max(latestStamp, stamp)
    }

    package mutating func apply(_ directive: Directive, at index: UInt64) {
        take(index, isMessage: false)
        switch directive {
        case .retain(let policy): retentions.append(Retention(since: index, policy: policy))
        case .forget(let id), .cut(let id): kept.forget(through: min(id, index - 1))
        case .revoke(let revocation): revocations.add(revocation)
        case .configure(let policy, let options):
            retentions.append(Retention(since: index, policy: policy))
            compaction.apply(options)
        case .setRule(let rule): compaction.set(rule, at: index)
        case .removeRule(let name): compaction.removeRule(name, at: index)
        case .beginErasure(let deadline): compaction.beginErasure(at: index, deadline: deadline)
        }
    }

    package mutating func apply(_ carry: Carry, at index: UInt64, term: UInt64, stamp: HybridTimestamp) {
        advance(to: index, stamp: stamp)
        kept.forget(through: min(carry.ids.upperBound, index - 1))
        directory.apply(carry, at: index)
        compaction.apply(carry, at: CompactionState.Position(index: index, term: term))
        recordTerm(term)
    }

    /// Takes the term of the last applied entry, and stops waiting for a carry that was applied or can no longer
    /// arrive. A carry that is still missing when a later term begins was lost in a forced promotion or a salvage.
    package mutating func recordTerm(_ term: UInt64) {
        if let awaited = awaitedCarry, appliedIndex >= awaited.index || term > awaited.term { awaitedCarry = nil }
    }

    /// Waits for the same carry as `snapshot`, unless this state is already past that carry.
    ///
    /// - Parameter term: the term of the last applied entry.
    package mutating func awaitCarries(of snapshot: Broker, term: UInt64) {
        awaitedCarry = snapshot.awaitedCarry ?? awaitedCarry
        recordTerm(term)
    }

    /// Applies an entry that only advances the applied index.
    package mutating func advance(to index: UInt64) { take(index, isMessage: false) }

    /// Applies a record, which has a timestamp but is not a message.
    package mutating func advance(to index: UInt64, stamp: HybridTimestamp) {
        advance(to: index)
        latestStamp = max(stamp, latestStamp)
    }

    private mutating func take(_ index: UInt64, isMessage: Bool) {
        precondition(index == appliedIndex + 1, "entry \(index) applied after \(appliedIndex)")
        kept.add(isMessage: isMessage)
        appliedIndex = index
    }

    // MARK: Removing messages

    /// The id of the last message up to `index`, not counting carried messages; nil if there is none.
    package func lastID(through index: UInt64) -> UInt64? { kept.last(through: index) }

    /// The last entry that must be deleted so that at most `limit` messages remain, not counting carried ones.
    package func excess(over limit: UInt64) -> UInt64 { kept.excess(over: limit) }

    /// The state as of an earlier entry, for a snapshot at that entry.
    ///
    /// - Parameters:
    ///   - index: an entry of the log, or the one before its first.
    ///   - lastID: the id of the last message up to `index`; `stamp` is its clock reading.
    ///   - compaction: its state at `index`.
    package func state(
        at index: UInt64,
        lastID: UInt64?,
        stamp: HybridTimestamp,
        compaction: CompactionState = CompactionState()
    ) -> Broker {
        precondition(index <= appliedIndex, "entry \(index) was not applied; the last was \(appliedIndex)")
        var earlier = Broker(
            kept: RetainedMessages(floor: index, lastAtFloor: lastID ?? 0),
            lastID: lastID,
            stamp: stamp,
            retentions: retentions.last { $0.since <= index }.map { [$0] } ?? [],
            // Keep revocations from after `index`. They are committed, and applying them again has no effect.
            revocations: revocations
        )
        earlier.compaction = compaction
        // A snapshot has no directory, because every current block follows it.
        earlier.awaitedCarry = awaitedCarry ?? self.compaction.lastCarry.flatMap { $0.index > index ? $0 : nil }
        return earlier
    }

    /// The current state, for a snapshot at a greater index.
    ///
    /// - Parameters:
    ///   - carries: the number of carries that follow the snapshot, with all that is stored now.
    ///   - term: the term of those carries.
    package func state(skippingTo index: UInt64, carries: UInt64, term: UInt64) -> Broker {
        precondition(index > appliedIndex, "index \(index) skips nothing after \(appliedIndex)")
        var later = state(at: appliedIndex, lastID: lastID, stamp: latestStamp, compaction: compaction)
        later.kept = RetainedMessages(floor: index, lastAtFloor: lastID ?? 0)
        later.appliedIndex = index
        later.awaitedCarry = CompactionState.Position(index: index + carries, term: term)
        return later
    }

    /// The `prefixGap` of the cluster's first carries: the last message that the `forget` directives of earlier
    /// releases removed. Without a policy there is no gap, because only expired messages were removed.
    package var inheritedGap: UInt64 {
        let contents = LogContents(self)
        return contents.isCompacted || retention == nil ? 0 : contents.lastRemoved(for: nil)
    }

    /// Records that the log now starts after this entry, and drops the retention policies that ended before it.
    package mutating func recordLogStart(after index: UInt64) {
        if let first = retentions.lastIndex(where: { $0.since <= index }) { retentions.removeFirst(first) }
    }
}
