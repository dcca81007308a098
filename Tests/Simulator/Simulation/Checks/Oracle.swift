import TandemBroker
import TandemConsumers
import TandemFormat
import TandemRaft
import TandemReplica
import TandemRetention
import TandemStateMachine
import TandemStorage

/// Checks a cluster for invariant violations. It sees everything that any node sends or stores.
///
/// Each epoch is a timeline ("line") with its own oracle, which checks the entries committed after its fork.
final class Oracle {
    var now: Instant = .zero
    private(set) var violations: [Violation] = []
    /// The number of this timeline.
    let number: Int
    let epoch: Epoch
    /// The timeline from which this one forks.
    let parent: Oracle?
    /// The machine whose node was force-promoted.
    let survivor: Int?
    /// The last index reported to the operator as safe; nil if the promotion loses nothing.
    let certain: LogIndex?
    /// The timelines that fork from this one.
    var children: [Oracle] = []
    let machines: [Machine]
    var records: [MachineRecord]
    /// The leader of each term.
    var leaders: [Term: Int] = [:]
    /// The last committed index at each machine's first crash, by machine number.
    var committedAtFirstCrash: [Int: LogIndex] = [:]
    /// Every vote, by term and voter.
    var votes: [Vote: NodeID] = [:]
    /// The chain value of every entry that was ever written.
    var chains: [EntryID: ChainValue] = [:]
    /// Every membership entry that was ever written.
    var memberships: [EntryID: Membership] = [:]
    /// The entries of membership changes that were reported to an operator as failed.
    var refusedChanges: [EntryID] = []
    /// The committed log: every entry that any node considered committed.
    var committed = ShadowLog()
    /// The committed entries that some node has applied.
    var applied: [Entry] = []
    /// The state machine after `applied`. `states` has its snapshot after each entry.
    var state = ReplicatedState()
    var states: [(broker: [UInt8], consumers: ConsumerState)] = []
    /// Each applied carry that has a block, and the directory after it.
    var carries: [(id: EntryID, directory: BlockDirectory)] = []
    /// For each message id that retention has removed, the index of the entry that removed it.
    var removedAt: [UInt64: UInt64] = [:]
    /// Whether this timeline began on a node that had not received all carried messages.
    var hasLostCarries: Bool = false
    /// The messages that this node lacked for that reason.
    var lostWithCarries: [UInt64] = []
    /// The index to which this timeline's promotion skipped; nil if it skipped no IDs.
    var skippedTo: LogIndex?
    var history = History()
    /// The leaders of a pair with a witness, by machine number.
    var pairs: [Int: PairTracker] = [:]
    /// Measures the pauses between commits, if set.
    var pauses: CommitPauses?

    struct Vote: Hashable {
        var voter: Int
        var term: Term
    }

    init(machines: [Machine]) {
        number = 0
        epoch = .initial
        parent = nil
        survivor = nil
        certain = nil
        self.machines = machines
        records = machines.map { _ in MachineRecord() }
    }

    /// Creates the timeline of a force-promoted node, starting from that node's log.
    ///
    /// - Parameter last: the last entry of that log that the node keeps.
    init(number: Int, from parent: Oracle, on survivor: Int, epoch: Epoch, last: LogIndex, certain: LogIndex?) {
        self.number = number
        self.epoch = epoch
        self.parent = parent
        self.survivor = survivor
        self.certain = certain
        machines = parent.machines
        records = parent.records
        votes = parent.votes
        let fork = epoch.fork
        leaders = parent.leaders.filter { $0.key <= parent.records[survivor].written.lastEntry.term }
        chains = parent.chains.filter { $0.key.index <= fork }
        memberships = parent.memberships.filter { $0.key.index <= fork }
        committed = parent.committed
        committed.truncate(after: min(last, committed.commonEnd(with: records[survivor].written)))
        learn(from: parent, through: committed.last)
        parent.children.append(self)
    }

    func violation(_ rule: Violation.Rule, _ explanation: String) {
        if let parent { return parent.violation(rule, explanation) }
        violations.append(Violation(rule, at: now, explanation))
    }

    /// Reports a violation whose explanation starts with the name of the replica's node.
    func blame(_ replica: SimulatedReplica, _ rule: Violation.Rule, _ deed: String) {
        violation(rule, "\(replica.machine.id) \(deed)")
    }

    /// A replica may exit only after an I/O error, during a promotion on a full disk, or because it runs on a stale
    /// copy of its directory.
    func exited(_ replica: SimulatedReplica, because reason: String) {
        let machine = replica.machine
        let shortages: [FaultKind] = [.fullDisk, .crowdedDisk, .lackingFile]
        if let fault = replica.node.fault {
            violation(.nodeHalts, fault.description)
        } else if replica.node.isPromoting, shortages.contains(where: { replica.world.scenario.has($0) }) {
            // Space or file descriptors ran out after the new log was committed. The next start finishes the promotion.
        } else if !machine.hasFailingDisk, !machine.isOutdated {
            violation(.healthyNodeExits, "\(machine.id): \(reason)")
        }
    }

    func failedToStart(_ machine: Machine, _ error: StorageError) {
        switch error.code {
        // These errors are temporary, so the operator or the supervisor retries.
        case .diskFull, .unavailable, .ioError: break
        // An earlier release rejects formats that it can't read.
        case .unsupported where machine.reads < .latest: break
        default: violation(.nodeCannotStart, "\(machine.id): \(error)")
        }
    }

    /// The last entry on a machine's disk.
    func lastStored(on machine: Int) -> EntryID {
        records[machine].stored.lastEntry
    }

    // MARK: After each step

    func stepped(_ replica: SimulatedReplica) {
        let number = replica.machine.number
        let role = replica.node.role
        let term = replica.node.term
        let commit = replica.node.commit
        if term < records[number].term {
            blame(replica, .termGoesBack, "goes from term \(records[number].term) to \(term)")
        }
        if commit < records[number].commit {
            blame(replica, .commitGoesBack, "goes from \(records[number].commit) to \(commit)")
        }
        checkWitness(replica)
        if role == .leader, commit > records[number].commit { checkCommit(ofPair: replica) }
        records[number].term = term
        records[number].commit = commit
        defer { records[number].membership = replica.node.membership }
        guard role == .leader else { return }
        if pairs[number]?.term != term { watchPair(of: replica) }
        if let known = leaders[term], known != number {
            violation(
                .oneLeaderATerm,
                "\(machines[known].id) and \(replica.machine.id) both lead in term \(term)"
            )
        }
        leaders[term] = number
        // Record the commit now, before a membership change in the same turn alters the quorum.
        recordCommit(by: replica)
    }

    /// Called after the node has submitted all writes of this turn.
    func turnEnded(of replica: SimulatedReplica) {
        let record = records[replica.machine.number]
        let (role, term) = (replica.node.role, replica.node.term)
        recordCommit(by: replica)
        judgePair(of: replica)
        checkMembership(of: replica)
        if let broken = replica.core.retention.brokenInvariant {
            violation(.retentionInconsistent, "\(replica.machine.id): \(broken)")
        }
        if let broken = replica.core.consumers.brokenInvariant {
            violation(.leasingInconsistent, "\(replica.machine.id): \(broken)")
        }
        defer { record.role = role }
        guard role == .leader, record.role != .leader else { return }
        replica.world.statistics.elections += 1
        replica.world.recordElection()
        if replica.world.isNeedless(electionOf: replica) { replica.world.statistics.needlessElections += 1 }
        replica.world.trace("\(replica.machine.id) leads in term \(term)")
        checkElection(of: replica)
        // §5.4, Leader Completeness: a new leader has everything that was committed.
        if let last = committed.entry(at: committed.last), last.id.term < term,
            !record.written.holds(last.id)
        {
            blame(replica, .leaderCompleteness, "leads in term \(term) without committed entry \(last.id)")
        }
    }

    // MARK: Commit

    /// All nodes commit the same entries, which are on the disks of a quorum.
    func recordCommit(by replica: SimulatedReplica) {
        let commit = replica.node.commit
        let record = records[replica.machine.number]
        if commit > record.commit {
            checkCommit(ofPair: replica)
            records[replica.machine.number].commit = commit
        }
        watchPair(of: replica)
        if committed.last < commit { pauses?.committed(at: now) }
        while committed.last < commit {
            let index = committed.last.next
            guard let (id, chain) = record.written.entry(at: index) else {
                return blame(replica, .commitGoesBack, "has no entry \(index), but \(commit) committed")
            }
            committed.append(id, chain, membership: memberships[id])
            guard index == commit else { continue }
            // Accept either membership, because the next one may have taken effect in the step that commits the entry.
            let inForce = [record.membership ?? .empty, replica.node.membership]
            if !inForce.contains(where: { isHeldByQuorum(id, of: $0) }) {
                let voters = replica.node.membership.voters.map(\.id)
                blame(replica, .committedWithoutQuorum, "commits \(id) without a quorum of \(voters)")
            }
        }
        if let ours = record.written.entry(at: commit), let known = committed.entry(at: commit), ours != known {
            blame(replica, .appliedDifferently, "commits \(ours.id) where others committed \(known.id)")
        }
    }
}
