import TandemBroker
import TandemFormat
import TandemRaft
import TandemReplica
import TandemStateMachine
import TandemStorage

/// A node's attempt to skip IDs for its promotion, with what the oracle needs of the log that it replaces.
struct AttemptedSkip {
    let skip: IDSkip
    let promotion: SimulatedPromotion
    /// The entries that the new log keeps, and that no snapshot had covered.
    let entries: [Entry]
    /// Whether the node had not received all carries of its snapshot.
    let lacksCarries: Bool

    init(_ skip: IDSkip, for promotion: SimulatedPromotion, in directory: DataDirectory) throws {
        self.skip = skip
        self.promotion = promotion
        let first = directory.log.summary.base.index.next
        entries = try directory.log.entries(from: first, through: skip.last, bytesMax: .max)
        let awaited = try directory.base.flatMap { try Broker(base: $0.state).awaitedCarry }
        lacksCarries = (awaited?.index ?? 0) > skip.last.rawValue
    }
}

// Checks promotions that skip IDs.
extension Oracle {
    /// Continues this new timeline with the log that has replaced the survivor's. The oracle stores every index, so
    /// the skipped ones become no-ops, and the snapshot's becomes the promotion's membership entry.
    func adopt(_ attempt: AttemptedSkip, on machine: Machine, _ directory: DataDirectory) throws(StorageError) {
        guard let base = directory.base, let restored = try? ReplicatedState(base: base.state) else {
            return violation(.wronglyPromoted, "\(machine.id) has no readable snapshot after its promotion")
        }
        keep(attempt)
        if restored.consumers != state.consumers || restored.broker.lastID != state.broker.lastID {
            violation(.brokersDiffer, "\(machine.id) has another state after it skipped IDs than before")
        }
        let before = (state.broker.encodedAsBase, state.consumers)
        while committed.last < base.entry.index.previous {
            let id = EntryID(term: base.entry.term, index: committed.last.next)
            committed.append(id, .empty, membership: nil)
            applied.append(Entry(id: id, kind: .noop, payload: [], chain: .empty))
            states.append(before)
        }
        committed.append(base.entry, base.chain, membership: attempt.skip.membership)
        applied.append(Entry(id: base.entry, kind: .membership, payload: base.membership, chain: base.chain))
        state = restored
        states.append((state.broker.encodedAsBase, state.consumers))
        skippedTo = base.entry.index
        attempt.promotion.entry = base.entry

        let found = try ShadowLog(directory)
        for index in found.base.next...found.last {
            if let (id, chain) = found.entry(at: index) { chains[id] = chain }
        }
        let record = records[machine.number]
        record.stored = found
        record.written = found
        record.handedOut = found.base
    }

    /// Notes the messages before the survivor's snapshot that none of its carries has.
    func recordLostCarries(of attempt: AttemptedSkip, on machine: Machine) {
        hasLostCarries = true
        if certain != .zero { violation(.operatorMisled, "\(machine.id) lacks carries, but reported a safe ID") }
        let carries = attempt.entries.filter { $0.kind == .record }.compactMap { try? Carry(payload: $0.payload) }
        let carried = Set(carries.flatMap(\.items).map(\.id))
        let firstKept = attempt.entries.first?.index ?? attempt.skip.last.next
        let earlier = applied.filter { $0.kind == .command && $0.index < firstKept }.map(\.index.rawValue)
        lostWithCarries = earlier.filter { removedAt[$0] == nil && !carried.contains($0) }
        for id in lostWithCarries { removedAt[id] = attempt.skip.last.next.rawValue }
    }

    /// Checks that a node that replaces its log has no message that the promoted node has lost.
    func checkDiscardedLog(of replica: SimulatedReplica) {
        let log = records[replica.machine.number].stored
        guard let id = lostWithCarries.first(where: { log.base.rawValue < $0 && $0 <= log.last.rawValue }) else {
            return
        }
        blame(replica, .onlyCopyCut, "discards message \(id), which the promoted node lacks")
    }

    /// Makes the entries that the survivor kept this timeline's committed and applied ones.
    private func keep(_ attempt: AttemptedSkip) {
        for entry in attempt.entries {
            if entry.index > committed.last {
                committed.append(entry.id, entry.chain, membership: entry.decodedMembership)
            }
            if entry.index.rawValue > applied.count { takeIn(entry) }
        }
        precondition(
            committed.last == attempt.skip.last && applied.count == attempt.skip.last.rawValue,
            "the survivor kept \(attempt.skip.last) entries, but the oracle has \(committed.last) and \(applied.count)"
        )
    }

    /// Checks that no message of this timeline has an ID that an earlier timeline gave to another message.
    ///
    /// Two cases are exempt. A format without carries can't skip IDs. And the survivor keeps the uncommitted entries
    /// that another leader has sent it, although a third one may have replaced them.
    func checkIDsAreAssignedOnce() {
        let format = committed.membership(at: epoch.fork)?.format ?? .first
        guard certain == nil || IDSkip.isPossible(in: format) else { return }
        let assigned = applied.filter { $0.kind == .command && $0.index > epoch.fork }
        for earlier in sequence(first: self, next: \.parent).dropFirst() {
            for entry in assigned where entry.index.rawValue <= earlier.applied.count {
                guard earlier.applied[Int(entry.index.rawValue) - 1].kind == .command else { continue }
                return violation(.idGivenTwice, "\(earlier.epoch) and \(epoch) both assigned id \(entry.index)")
            }
        }
    }
}
