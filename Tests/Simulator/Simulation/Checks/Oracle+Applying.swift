import TandemBroker
import TandemRaft
import TandemReplica
import TandemStateMachine

// Checks the entries that nodes apply, and their responses to clients.
extension Oracle {
    func handedOut(_ range: ClosedRange<LogIndex>, by replica: SimulatedReplica) {
        let record = records[replica.machine.number]
        let first = record.handedOut.next
        if range.lowerBound != first {
            blame(replica, .appliedDifferently, "is to apply \(range) instead of \(first) and up")
        }
        if range.upperBound > record.stored.last {
            blame(replica, .appliedBeforeDisk, "is to apply \(range) with \(record.stored.last) on disk")
        }
        if range.upperBound > replica.node.commit {
            blame(replica, .committedWithoutQuorum, "is to apply \(range), over its commit index")
        }
        record.handedOut = range.upperBound
    }

    /// State Machine Safety: no two nodes ever apply different entries at one index.
    func applied(_ entry: Entry, by replica: SimulatedReplica) {
        let place = Int(entry.index.rawValue) - 1
        guard committed.entry(at: entry.index).map({ $0 == (entry.id, entry.chain) }) ?? true else {
            return blame(replica, .appliedDifferently, "applies \(entry.id), which is not committed")
        }
        if place < applied.count {
            if applied[place] != entry, replica.machine.kind != .witness {
                blame(replica, .appliedDifferently, "applies another entry \(entry.id) than others")
            }
        } else if replica.machine.kind == .witness {
            // A witness has no payload to check, and the entry's id was compared above.
            return
        } else if place == applied.count {
            takeIn(entry)
        } else {
            blame(replica, .appliedDifferently, "applies \(entry.id) after \(applied.count)")
        }
        // Tolerance: consumers are compared only after every 32nd entry, because that is slow. A difference would
        // persist until the next check.
        checkState(of: replica, withConsumers: place.isMultiple(of: 32))
    }

    /// All nodes that have applied the same entries are in the same state.
    func checkState(of replica: SimulatedReplica, withConsumers: Bool = true) {
        let index = replica.broker.appliedIndex
        // Tolerance: the state of a witness is not compared, because it has no messages.
        guard replica.machine.kind != .witness, index > 0, index <= states.count else { return }
        let (broker, consumers) = states[Int(index) - 1]
        // Tolerance: a snapshot's messages are not compared until its carries are applied, because the node lacks them.
        let differs = replica.broker.awaitedCarry == nil && replica.broker.encodedAsBase != broker
        if differs || withConsumers && replica.core.applier.consumers != consumers {
            blame(replica, .brokersDiffer, "has another state at \(index) than others")
        }
    }

    /// Checks a process that restored its state from a checkpoint.
    func restored(_ replica: SimulatedReplica) {
        let index = LogIndex(replica.broker.appliedIndex)
        let stored = records[replica.machine.number].stored
        if index > stored.base, let own = stored.entry(at: index).map(\.id), !committed.holds(own) {
            blame(replica, .appliedDifferently, "goes on from its state at \(own), never committed")
        }
        checkState(of: replica)
    }

    /// Imports the entries that a node applied in another timeline before it joined this one.
    func learn(from other: Oracle, through index: LogIndex) {
        for entry in other.applied.dropFirst(applied.count).prefix(while: { $0.index <= index }) { takeIn(entry) }
    }

    /// Copies applied entries up to the fork to the parent timeline, whose nodes may never have applied them.
    func tellParent() {
        guard let parent else { return }
        parent.learn(from: self, through: min(epoch.fork, parent.committed.commonEnd(with: committed)))
    }

    /// Handles the first time that a node applies an entry.
    func takeIn(_ entry: Entry) {
        applied.append(entry)
        recordRemovals(by: entry)
        let before = state.broker.latestStamp
        do {
            try state.apply(entry)
        } catch {
            violation(.appliedDifferently, "\(entry.id) can't be applied: \(error)")
        }
        states.append((state.broker.encodedAsBase, state.consumers))
        let directory = state.broker.directory
        if directory.newestIndex == entry.index.rawValue { carries.append((entry.id, directory)) }
        if entry.kind.holdsClientData, let stamp = Command.stamp(of: entry.payload), stamp <= before {
            violation(.timestampGoesBack, "entry \(entry.index) has \(stamp), not after \(before)")
        }
    }

    /// Checks an acknowledgement: the messages are committed, and the reported number of copies is on disk.
    func acknowledging(_ ids: ClosedRange<UInt64>, copies: Int, _ call: ClientCall, by replica: SimulatedReplica) {
        guard case .send(let drafts, _, let wanted) = call.request else { return }
        let id = replica.machine.id
        let end = LogIndex(ids.upperBound)
        guard ids.count == drafts.count, let last = committed.entry(at: end) else {
            return violation(.acknowledgedWithoutCopies, "\(id) acknowledges \(ids), which are not committed")
        }
        let carry = LogIndex(replica.broker.directory.block(containing: ids.upperBound)?.index ?? 0)
        let holders = voters(since: end, by: replica).map { records[$0] }.count { record in
            let awaitsCarry = record.stored.base >= end && record.stored.last < carry
            return record.holds(last.id) && (!awaitsCarry || hasCarry(of: ids.upperBound, in: record.stored))
        }
        if holders < copies || copies < wanted {
            violation(
                .acknowledgedWithoutCopies,
                "\(id) tells of \(copies) copies of \(last.id), of \(wanted) wanted; there are \(holders)"
            )
        }
    }

    /// Whether the log has the message in a carry, even in one that a later carry has replaced.
    private func hasCarry(of message: UInt64, in log: ShadowLog) -> Bool {
        carries.contains { id, directory in
            log.entry(at: id.index)?.id == id && directory.block(containing: message)?.index == id.index.rawValue
        }
    }
}
