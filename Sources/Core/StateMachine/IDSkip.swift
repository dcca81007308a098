import TandemBroker
import TandemCoding
import TandemConsumers
package import TandemFormat
package import TandemRaft
package import TandemStorage

/// Makes a log continue far above every ID that lost entries may have had, after a restore, a salvage or a promotion
/// with loss.
///
/// An ID is a log index, and a log has no gaps. So the log is replaced with a snapshot at the new index, followed by
/// carries with everything that is stored. That is the log of any node that has installed a snapshot, so it needs no
/// new format.
///
/// ```text
/// before   │ 1 job │ 2 ack │ 3 job │   (4 and 5 are lost)
/// after    snapshot at 9000 │ 9001 carry of IDs 1–3 │ 9002 empty carry of IDs 4–9000 │
/// ```
package struct IDSkip: Sendable {
    /// The index of the new snapshot.
    package let target: LogIndex
    /// The last entry of the old log that is kept.
    package let last: LogIndex
    /// The membership of the new log.
    package let membership: Membership
    package var blockBytes = 128 << 10
    /// Whether to delete the old log while copying it. That needs little disk space, but a crash loses both logs.
    package var consumesLog = false

    package init(to target: LogIndex, keepingThrough last: LogIndex, membership: Membership) {
        precondition(Self.isPossible(in: membership.format), "format \(membership.format) has no carries")
        self.target = target
        self.last = last
        self.membership = membership
    }

    /// Whether the format has carries. A salvage or a promotion can precede the raise of an earlier one.
    package static func isPossible(in format: Format) -> Bool { format >= .fourth }

    /// 2025-01-01 in microseconds since 1970.
    private static let origin: Int64 = 1_735_689_600_000_000
    /// Leaves as many IDs again below 2^53, the limit of JavaScript's exact numbers.
    private static let clockTargetMax: Int64 = 1 << 52
    private static let distanceWithoutClock: UInt64 = 1 << 32

    /// The index to skip to: the microseconds since 2025. No cluster averages a million entries a second, so this is
    /// also above all that followed an earlier skip, of which a backup file knows nothing. A clock that is too far
    /// behind for that gives a fixed distance instead.
    ///
    /// - Parameter wall: the time in microseconds since 1970.
    package static func target(after last: LogIndex, wall: Int64) -> LogIndex {
        let byClock = UInt64(min(max(wall, origin) - origin, clockTargetMax))
        return LogIndex(byClock > last.rawValue ? byClock : last.rawValue + distanceWithoutClock)
    }

    /// Whether a log that ends at `last` has skipped IDs, as far as its length shows.
    package static func precedes(_ last: LogIndex) -> Bool { last.rawValue >= distanceWithoutClock }

    /// Replaces the log, which no other thread may write. Durable on return. Unless `consumesLog` is set, a crash
    /// leaves either log intact, and the disk needs space for a second copy of the stored messages.
    ///
    /// - Parameter applied: the state at `last` or any earlier entry of the log.
    package func perform(in directory: DataDirectory, from applied: ReplicatedState) throws {
        let end = directory.log.summary.last
        precondition(last <= end.index && end.index < target, "can't skip from \(last) of \(end) to \(target)")
        guard let cluster = directory.identity.cluster else { preconditionFailure("a log requires a cluster") }
        var state = applied
        try state.replay(directory.log, through: last)
        // A returning node gives up its log if this one was complete through a later entry. Without all carries of its
        // snapshot, it is complete through none.
        let completeThrough = state.broker.awaitedCarry == nil ? end.index : .zero
        let base = directory.log.summary.base.index
        var copier = CarryCopier(
            state: state,
            originalsAfter: max(state.broker.floor, base.rawValue),
            allowsLastingKeys: membership.format >= .fifth,
            blockBytes: blockBytes,
            staged: try StagedLog(in: directory, after: target, term: directory.hardState.term)
        )
        let members = MembershipCoding.encode(membership, cluster: cluster)
        do {
            var next = max(LogIndex(LogContents(state.broker).cutThrough), base).next
            while next <= last {
                let entries = try directory.log.entries(from: next, through: last, bytesMax: 1 << 20)
                try copier.copy(entries, from: directory.log)
                next = next.advanced(by: entries.count)
                if consumesLog { try Self.delete(through: next.previous, in: directory, members: members) }
            }
            try copier.finish(skippingThrough: target.rawValue)
            let lastCarry = copier.staged.last
            state.broker = state.broker.state(
                skippingTo: target.rawValue,
                carries: lastCarry.index.rawValue - target.rawValue,
                term: lastCarry.term.rawValue
            )
            // The snapshot has the term of the old log's end, with which a returning voter compares its own log.
            let entry = EntryID(term: end.term, index: target)
            let chain = ChainValue.ofSkip(from: completeThrough, to: entry)
            try copier.staged.commit(
                after: StoredSnapshot(entry: entry, chain: chain, membership: members, state: state.encodedAsBase)
            )
        } catch let error as StorageError where !error.isFinal {
            try copier.staged.abandon()
            throw error
        }
    }

    /// Deletes the segments that have been copied. Their snapshot has no state, because it is about to be replaced.
    private static func delete(through index: LogIndex, in directory: DataDirectory, members: [UInt8]) throws {
        guard let index = directory.log.possibleBeginning(through: index) else { return }
        let (entry, chain) = try directory.log.identity(at: index)
        try directory.trim(to: StoredSnapshot(entry: entry, chain: chain, membership: members, state: []))
    }
}

/// Copies everything that a log stores into carries. Unlike the cleaner, it removes no message.
private struct CarryCopier {
    var staged: StagedLog
    private let state: ReplicatedState
    private let contents: LogContents
    private let allowsLastingKeys: Bool
    private let blockBytes: Int
    private var stamp: HybridTimestamp
    /// Collects the items of original entries. Only the first of its ids is known.
    private var open: Carry
    private var openBytes = 0

    /// - Parameter floor: the entry after which the messages are in their original entries.
    init(
        state: ReplicatedState,
        originalsAfter floor: UInt64,
        allowsLastingKeys: Bool,
        blockBytes: Int,
        staged: StagedLog
    ) {
        self.state = state
        self.allowsLastingKeys = allowsLastingKeys
        self.blockBytes = blockBytes
        self.staged = staged
        contents = LogContents(state.broker)
        stamp = state.broker.latestStamp
        open = Carry(ids: floor + 1...floor + 1)
    }

    /// - Parameter entries: whole batches, which follow those of the previous call.
    mutating func copy(_ entries: [Entry], from log: SegmentedLog) throws {
        guard let first = entries.first?.index.rawValue, let last = entries.last?.index.rawValue else { return }
        for block in contents.directory.blocks(storedIn: first...last) {
            // The original carry's losses and gaps are already part of the state.
            let stored = try contents.read(block, in: log)
            var carry = Carry(ids: block.ids)
            carry.items = stored.items
            carry.stubs = stored.stubs
            try add(carry)
        }
        let originals = entries.filter {
            $0.index.rawValue > contents.floor && $0.kind.holdsClientData && !Carry.isCarry($0.payload)
        }
        for position in originals.indices { try copyFirst(of: originals[position...]) }
    }

    /// Adds the last carries. The very last one is empty, and removes the skipped ids.
    mutating func finish(skippingThrough target: UInt64) throws {
        try closeCarry(at: state.broker.appliedIndex)
        var skipped = Carry(ids: state.broker.appliedIndex + 1...target)
        skipped.prefixGap = state.broker.inheritedGap
        try add(skipped)
    }

    /// - Parameter entries: the entry, and those after it, which the stub of its idempotency key may need.
    private mutating func copyFirst(of entries: ArraySlice<Entry>) throws {
        let entry = entries[entries.startIndex]
        let item = Carry.Item(id: entry.index.rawValue, payload: entry.payload)
        let isNeeded = item.isMessage || state.consumers.needsRecord(item.id)
        let key = try Command.key(of: entry.payload)
        let bytes = (isNeeded ? item.byteCount : 0) + (key == nil ? 0 : KeyStub.byteCount)
        if openBytes > 0, openBytes + bytes > blockBytes { try closeCarry(at: item.id - 1) }
        openBytes += bytes
        if isNeeded { open.items.append(item) }
        guard let key else { return }
        var stub = KeyStub(key, at: item.id, payloads: entries.lazy.map(\.payload))
        stub.isLasting = allowsLastingKeys && key.key.scope == IdempotencyKey.hookScope
        open.stubs.append(stub)
    }

    private mutating func closeCarry(at last: UInt64) throws {
        guard last >= open.ids.lowerBound else { return }
        open.ids = open.ids.lowerBound...last
        try add(open)
        open = Carry(ids: last + 1...last + 1)
        openBytes = 0
    }

    private mutating func add(_ carry: Carry) throws {
        stamp = stamp.next
        try staged.add(record: Command.stamped(carry.payload, with: stamp))
    }
}
