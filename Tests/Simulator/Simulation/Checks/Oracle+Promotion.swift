import TandemRaft
import TandemReplica

// Checks forced promotions.
extension Oracle {
    /// The latest epoch in any log.
    var newestEpoch: UInt64 {
        records.reduce(0) { newest, record in
            max(newest, record.stored.membership.epoch.number, record.written.membership.epoch.number)
        }
    }

    /// Whether this timeline's promotion is stored on any disk. Always true for the initial timeline.
    var isAlive: Bool { parent == nil || records.contains { $0.stored.membership.epoch == epoch } }

    /// Whether the promoted node committed an entry after the fork, so that other nodes may know of it.
    private var hasBegun: Bool { committed.last > epoch.fork }

    /// Whether this timeline descends from `other`, directly or indirectly, without loss.
    func hasEverything(of other: Oracle) -> Bool {
        guard let parent else { return false }
        return certain == nil && (parent === other || parent.hasEverything(of: other))
    }

    /// Checks the promotion that forks this timeline from its parent.
    func begun(on machine: Machine) {
        guard let parent else { return }
        let written = records[machine.number].written
        if !epoch.isChild(of: parent.epoch) || epoch.fork != written.last {
            violation(.wronglyPromoted, "\(machine.id) was promoted to \(epoch) after \(parent.epoch)")
        }
        checkLosses()
    }

    /// Whether a node may join this timeline. A node that committed different entries before the fork may not, and
    /// stops at the first conflict. This happens when an operator accepted the loss of those entries.
    func hasCommittedTheSame(as replica: SimulatedReplica, in former: Oracle) -> Bool {
        // Use the former timeline's log: the node may have trimmed these entries, or be about to commit its own.
        let known = min(replica.node.commit, former.committed.last)
        let theirs = survivor.map { committed.last < known ? records[$0].written : committed } ?? committed
        return theirs.commonEnd(with: former.committed) >= known
    }

    /// Checks that this timeline contains everything committed before the fork. If the operator accepted a loss, only
    /// the entries up to the index reported as safe are required.
    func checkLosses() {
        guard let parent else { return }
        let promised = min(parent.committed.last, certain ?? parent.committed.last)
        let common = parent.committed.commonEnd(with: committed)
        if common < promised {
            violation(
                .wronglyPromoted,
                "\(epoch) has what was committed only up to \(common), and up to \(promised) nothing was to be lost"
            )
        }
    }

    /// Handles a node that restarts with a promoted node's snapshot, but without the promotion entry.
    ///
    /// If the promotion was lossless, no entry could commit in this timeline without the promoted node. The entries
    /// that the promoted node committed up to the fork therefore count as committed in this timeline too.
    func recordRestart(with base: EntryID) {
        guard base.index > committed.last,
            let line = children.first(where: {
                $0.certain == nil && base.index <= $0.epoch.fork && $0.committed.entry(at: base.index)?.id == base
                    && $0.committed.commonEnd(with: committed) == committed.last
            })
        else { return }
        while committed.last < base.index, let (id, chain) = line.committed.entry(at: committed.last.next) {
            committed.append(id, chain, membership: line.memberships[id])
        }
        learn(from: line, through: base.index)
    }

    /// Checks for losses again at the end of the run, when more commits may be known.
    func concludeLosses() {
        guard hasBegun else { return }
        checkLosses()
        checkIDsAreAssignedOnce()
    }

    /// Checks that a node has a valid reason to stop because of another epoch.
    func checkDivergence(of replica: SimulatedReplica) {
        guard let divergence = replica.node.divergence else { return }
        let theirs = divergence.epoch
        if divergence.holding != nil {
            let line = epoch == theirs ? self : children.first { $0.epoch == theirs }
            // The promoted node may then lack any message of this one.
            if line?.hasLostCarries == true { return }
            let written = records[replica.machine.number].written
            let theirLog = line?.committed ?? committed
            // A node may also stop if its peers have trimmed the entries that it needs to compare the logs.
            if theirLog.commonEnd(with: written) == written.last, theirLog.commonEnd(with: committed) >= written.base,
                !records.contains(where: { $0.stored.base > written.last && $0.stored.base != line?.skippedTo })
            {
                blame(replica, .wronglyPromoted, "has nothing to lose, and does not follow \(theirs)")
            }
        } else if theirs.isChild(of: epoch) || theirs.number < epoch.number || theirs == epoch {
            blame(replica, .wronglyPromoted, "believes that \(divergence) began without it")
        }
    }

    /// Checks the promotion outcome reported to the operator.
    func concluded(_ promotion: SimulatedPromotion, _ outcome: PromotionOutcome, by replica: SimulatedReplica) {
        switch outcome {
        case .promoted:
            let membership = committed.memberships.first { $0.index == promotion.entry?.index }?.membership
            if membership.map({ promotion.began($0.epoch) }) != true
                || membership?.voters.map(\.id) != [replica.machine.id]
            {
                blame(replica, .operatorMisled, "says that it goes on alone")
            }
        case .refused, .notAccepted:
            if let entry = promotion.entry, chains[entry] != nil { refusedChanges.append(entry) }
        }
    }
}
