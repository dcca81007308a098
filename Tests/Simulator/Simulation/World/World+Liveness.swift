import TandemBroker
import TandemFormat
import TandemRaft
import TandemReplica
import TandemSimulatedDisk
import TandemStateMachine
import TandemStorage

/// The state of the liveness check that runs after the faults have ended.
struct LivenessProbe {
    /// The client that sends one more message.
    var client: Int
    /// The machines that stay healthy from now on.
    var core: [Int]
    var began: Instant
    var isAcknowledged = false
    /// When the cluster converged, and its term at that time. The term must not change afterwards.
    var stable: (since: Instant, term: Term)?
    /// The last term whose leader told a successor to campaign.
    var handedOver: Term?
    /// When the last primary was elected, which may be long before the cluster converges.
    var elected: Instant = .zero
    /// When a removed node last campaigned.
    var disturbed: Instant = .zero
    /// Why the primary last said that each learner may not vote. With short timeouts, a report lapses between requests.
    var voterRefusals: [NodeID: MembershipChange.Refusal] = [:]
}

// The end of a run: a quorum of machines becomes healthy, and the cluster must then recover.
extension World {
    /// The recovery deadline: enough to time out a lost append, hold a few elections, and send all entries to the
    /// newest member, at worst one at a time.
    var recoveryTimeout: Duration {
        let entry = 2 * knobs.delayMax + knobs.diskMax + 2 * knobs.turnMax
        // A cleaner that never stops writing must not extend the deadline for ever.
        let entries = min(Int(prevailing.committed.last.rawValue), Self.entriesAwaitedMax) * entry
        // Allow for a joining node that first contacted a node that is down.
        let join = knobs.spares > 0 ? knobs.requestTimeout * 2 + knobs.joinRetry * 4 : 0
        // Allow for a bootstrap request or an address probe that times out, and for the backoff of announcements.
        let formedInTime = formedAt.map { $0 < .zero + .microseconds(knobs.duration) } ?? false
        let startup = formedInTime ? (machines.contains(where: \.hasMoved) ? 1_000_000 : 0) : 3_000_000
        // Tolerance: recovery may take 10 s longer after a bit flip, because repairs back off.
        let repairBackoff = hasFlips ? 10_000_000 : 0
        // Tolerance: recovery may take 10 s longer after a clock jump in a run with workers, because a node delivers no
        // scheduled message while it checks its clock.
        let clockCheck = knobs.workers > 0 && scenario.has(.clockJump) ? 10_000_000 : 0
        let cleaning = knobs.compacts ? 3_000_000 + entries : 0
        // Allow for the backoff of a backup that failed to rejoin. It has doubled for at most the time of the faults.
        let rejoin = machines.contains { $0.kind == .witness } ? (knobs.duration + knobs.degradeAfter) / 2 : 0
        let delays = knobs.appendStall + entries + join + startup + repairBackoff + clockCheck + cleaning + rejoin
        return .microseconds(delays) + settings.electionTimeout * 20 + .seconds(1)
    }

    private static let entriesAwaitedMax: Int = 5000
    /// Long enough for in-flight messages to arrive or be lost.
    private static let grace = Duration.milliseconds(200)

    /// The time for a full scan of each log at the end.
    private static let lastScrub = 40_000

    func heal() {
        trace("the faults end")
        for setting in InjectedFault.Setting.allCases { perform(.set(setting, 0)) }
        for from in links.indices {
            for to in links.indices { links[from][to].isCut = false }
        }
        for number in clients.indices { clients[number].isDone = true }
        workers.drain()
        let chosen = chooseCore()
        for machine in machines {
            resume(machine)
            machine.disk.removeFaults()
            // Upgrade all machines, because a downgraded one may be unable to start.
            if machine.reads != .latest { install(.latest, on: machine) }
            setRate(of: machine, to: 0)
            healDisk(of: machine)
            machine.requestBytesMax = nil
            if chosen.contains(machine.number) {
                start(machine)
                tellAddresses(to: machine)
            } else {
                crash(machine, power: .lost, operations: 0)
                machine.isOff = true
            }
        }
        if machines.contains(where: { $0.corruptAt != nil }) { knobs.scrub = Self.lastScrub }
        if hasFlips { for machine in machines { machine.scrubber?.scan(every: knobs.scrub) } }
        guard suffices(chosen) else {
            // No operator force-promoted a node.
            if acceptsLoss, prevailing.parent == nil {
                isOver = true
                return
            }
            return oracle.violation(.noProgress, "too few disks are left")
        }
        core = chosen
        schedule(.action(settleCore), in: Self.grace)
    }

    /// Checks whether the remaining machines can elect a leader. While the backup of a pair is out of sync, only the
    /// primary has the newest messages, and the others must wait for it.
    func settleCore() {
        if newestLines.count > 1 {
            apart = now
            return checkSplitBrain()
        }
        if !isElectable(core) {
            core = machines.filter { $0.isInUse && !$0.isLost }.map(\.number)
            for number in core { start(machines[number]) }
        }
        if !isElectable(core), isWitnessAheadOfSurvivors {
            isOver = true
            return
        }
        var client = SimulatedClient(number: clients.count, random: seeds.random(.client, clients.count))
        client.target = core[0]
        clients.append(client)
        probe = LivenessProbe(client: client.number, core: core, began: now)
        knobs.readPermille = 0
        knobs.echoPermille = 0
        knobs.copiesPermille = 0
        knobs.conditionPermille = 0
        act(client.number, in: .zero)
        schedule(.action(inspect), in: .milliseconds(10))
    }

    /// Whether some voter in `core` is up to date enough for the others in `core` to elect it.
    private func isElectable(_ core: [Int]) -> Bool {
        core.contains { candidate in
            let log = oracle.records[candidate].stored
            let identity = machines[candidate].identity
            let isVoter = [log.membership, log.formerMembership ?? .empty].contains {
                $0.recognizes(identity) && $0[identity.id]?.kind == .voter
            }
            let votes = log.membership.voters.compactMap(oracle.number).count { voter in
                core.contains(voter) && oracle.lastStored(on: voter) <= log.lastEntry
            }
            // Tolerance: a bare majority need not recover if a pair's last membership change may be uncommitted,
            // because it may then need the other voter. `settleCore` starts all machines in that case.
            return isVoter && votes >= log.membership.quorum && canLearnOfCommit(of: log, at: candidate, core)
        }
    }

    /// Whether a voter of a former pair can learn that the change ending the pair is committed. True if the voter
    /// already knows, or can reach the other former voter.
    private func canLearnOfCommit(of log: ShadowLog, at candidate: Int, _ core: [Int]) -> Bool {
        let membership = log.membership
        let change = log.memberships.last?.index ?? .zero
        guard let former = log.formerMembership, former.quorum == former.voters.count,
            former.epoch == membership.epoch, change > (machines[candidate].replica?.node.commit ?? .zero)
        else { return true }
        let asked = former.voters.filter { membership.recognizes($0.identity) }
        return asked.compactMap(oracle.number).allSatisfy(core.contains)
    }

    /// Chooses the machines to heal: in half of the runs all that remain, otherwise a minimal set that can elect a
    /// primary.
    private func chooseCore() -> [Int] {
        var random = seeds.random(.swarm, 1)
        var core = machines.filter { $0.isInUse && !$0.isLost }.map(\.number)
        // Tolerance: a bare majority need not recover after corruption, a fork, a missed move or an unfinished
        // bootstrap, or with small disks, because it may then need another node. For example, a machine with lost
        // entries may need copies from any other one, and a full one can't help to form a quorum.
        let needsAll = machines.contains { $0.corruptAt != nil } || knobs.diskBytes > 0 || isForked || isLostToSome
        guard random.next(below: 2) == 0, !needsAll, formedAt != nil else { return core }
        while core.count > 1 {
            let place = Int(random.next(below: UInt64(core.count)))
            var fewer = core
            fewer.remove(at: place)
            guard suffices(fewer) else { break }
            core = fewer
        }
        return core
    }

    /// Whether a moved machine has an outdated membership. It may then need any other machine to find the cluster.
    private var isLostToSome: Bool {
        machines.contains { machine in
            machine.hasMoved
                && oracle.records[machine.number].stored.membership != prevailing.committed.membership
        }
    }

    /// Whether the machines form a quorum of every possible final membership. Pending changes may be committed or
    /// truncated.
    private func suffices(_ core: [Int]) -> Bool {
        prevailing.possibleMemberships.allSatisfy { membership in
            let voters = membership.voters.filter { voter in oracle.number(of: voter).map(core.contains) ?? false }
            return voters.count >= membership.quorum && voters.contains { $0.kind == .voter }
        }
    }

    /// Whether the message has outlived its rule in true time.
    ///
    /// Tolerance: a queue without `keep` need not drain such a job. It may stay stored, but readers no longer see it.
    func isPastMaxAge(_ message: Message) -> Bool {
        let rule = prevailing.state.broker.compaction.rules.rule(for: message.recipient)
        guard let rule, !rule.isPaused, let age = rule.limits.maxAge else { return false }
        return message.timestamp.millisecondsSinceEpoch + age < UInt64(MachineClock.trueMicroseconds(at: now) / 1000)
    }

    func inspect() {
        guard let probe else { return }
        enlargeOutgrownBackup()
        let isDrained = workers.isDrained || prevailing.hasLostCarries
        let isHealthy = probe.isAcknowledged && hasConverged(probe) && isDrained
        if isHealthy, isTermStable() {
            guard let (rule, explanation) = findMissingRole() ?? retentionBacklog else {
                isOver = true
                return
            }
            guard now <= probe.began + recoveryTimeout * 2 else { return oracle.violation(rule, explanation) }
            schedule(.action(inspect), in: .milliseconds(100))
        } else if now > probe.began + (isHealthy ? recoveryTimeout * 2 : recoveryTimeout) {
            // The deadline is doubled for a cluster that has recovered and only has to remain stable.
            let states = machines.filter(\.isInUse).map { machine in
                "\(machine.id): \(machine.replica.map { "\($0.node.status)" } ?? "down")"
            }
            oracle.violation(
                probe.isAcknowledged ? (isDrained ? .noConvergence : .consumerStalls) : .noProgress,
                "\(probe.core.map { machines[$0].id }) work again, \(prevailing.committed.last) is committed; \(states)"
            )
        } else {
            schedule(.action(inspect), in: .milliseconds(10))
        }
    }

    /// Whether every healthy member has caught up, and no operation is pending.
    private func hasConverged(_ probe: LivenessProbe) -> Bool {
        let last = prevailing.committed.last
        let members = prevailing.committed.membership.members.compactMap(oracle.number).filter { number in
            probe.core.contains(number) && !awaitsOperator(machines[number])
        }
        return clients.allSatisfy { $0.operation == nil }
            && machines.allSatisfy { ($0.replica?.openTransfers ?? 0) == 0 }
            && members.allSatisfy { number in
                let machine = machines[number]
                guard let replica = machine.replica, let scrubber = machine.scrubber else { return false }
                return scrubber.isIntact && machine.corruptAt == nil && replica.broker.appliedIndex == last.rawValue
                    && replica.directory.log.summary.last.index == last && isJoinRecorded(machine)
                    && replica.core.health.isIntact
            }
            && keepTheSame(members)
    }

    /// Whether the node has recorded its join as finished if, and only if, it has held its requested role.
    private func isJoinRecorded(_ machine: Machine) -> Bool {
        guard let kind = machine.joining?.kind else { return true }
        let isComplete = machine.process?.directory.identity.hasFinishedJoining == true
        // A node with an unfinished join may have held its role earlier, because a snapshot can hide that membership.
        return isComplete
            ? roles(of: machine).contains(kind) : prevailing.committed.membership[machine.id]?.kind != kind
    }

    /// Whether every member has the same first message.
    private func keepTheSame(_ members: [Int]) -> Bool {
        guard knobs.compacts else { return true }
        // Tolerance: the witness of a compacted log is not compared, because it stores no carries.
        let isCompacted = prevailing.state.broker.compaction.lastCarry != nil
        let compared = members.map { machines[$0] }.filter { !isCompacted || $0.kind != .witness }
        return Set(compared.map { $0.replica?.broker.firstID }).count <= 1
    }

    /// Checks that removed nodes cause no elections, and eventually learn of their removal.
    private func isTermStable() -> Bool {
        // Tolerance: the term may change if old RPCs are replayed, because a replayed transfer causes an election. It
        // may also change if no node can join, because this check is about removed nodes.
        guard knobs.spares > 0, scenario.knobs.echoPermille == 0 else { return true }
        guard let leader = leader?.replica, let stable = probe?.stable,
            prevailing.committed.membership.recognizes(leader.node.identity)
        else {
            probe?.stable = leader?.replica.map { (now, $0.node.term) }
            return false
        }
        let term = leader.node.term
        if term != stable.term {
            probe?.stable = (now, term)
            let isLate = (probe?.elected ?? now) > stable.since + settings.electionTimeout * 2
            if isLate, probe?.handedOver != stable.term {
                oracle.violation(.needlessElection, "\(leader.node.identity.id) leads in term \(term)")
            }
        }
        if hasFutileCandidate { probe?.disturbed = now }
        return now > max(stable.since, probe?.disturbed ?? .zero) + settings.electionTimeout * 8
    }

    /// Records a voluntary leadership transfer, which justifies the next election.
    func recordTransfer() { probe?.stable?.since = now }

    /// Records that a leader ends its own term, which it also does when it is removed. An election must follow.
    func recordHandOver(in term: Term) { probe?.handedOver = term }

    func recordElection() { probe?.elected = now }

    /// Whether a removed node still campaigns, although a reachable member could tell it of its removal. Members that
    /// have moved or trimmed their logs don't count.
    private var hasFutileCandidate: Bool {
        let members = prevailing.committed.membership
        guard !knobs.trims else { return false }
        return machines.contains { machine in
            guard let replica = machine.replica, !members.recognizes(machine.identity),
                replica.node.role == .preCandidate || replica.node.role == .candidate
            else { return false }
            return replica.node.peers.contains { peer in
                let asked = self.machine(of: peer.identity)
                let addresses = replica.core.peers.channels[peer.id]?.route.addresses ?? [peer.url]
                return peer.kind != .learner && members.recognizes(peer.identity) && asked.replica != nil
                    && addresses.contains(asked.address)
            }
        }
    }

    /// Checks the clients' history against the final log.
    func conclude() {
        for line in lines.reversed() { line.tellParent() }
        statistics.carries = prevailing.applied.count { Carry.isCarry($0.payload) && $0.kind == .record }
        for case let replica? in machines.filter({ $0.kind != .witness }).map(\.replica) {
            // Tolerance: the stored messages are not compared if the scan finds corruption, which is for the scrubber
            // to repair.
            try? replica.oracle.checkContents(of: replica)
        }
        for line in lines {
            line.concludeChanges()
            line.concludeLosses()
            // Tolerance: consumers are not checked after the promotion of a node that lacks the carries of its
            // snapshot. The operator has accepted the loss of old messages, which the model of the consumers can't
            // represent.
            if knobs.workers > 0, !line.hasLostCarries {
                ConsumerChecker.check(workers.history, in: line, times: timeBounds, scenario: scenario)
                DeliveryChecker.check(workers.history, in: line, scenario: scenario)
            }
            if knobs.recurring > 0 { RecurringChecker.check(line, times: timeBounds) }
            if knobs.compacts { CarryChecker.check(line, times: timeBounds) }
            TotalsChecker.check(line, scenario: scenario)
            let history = oracle.history.judged(
                by: line.number,
                shared: lines.map { $0.committed.commonEnd(with: line.committed).rawValue },
                isRefused: lines.map(line.hasEverything(of:))
            )
            let checker = HistoryChecker(
                log: line.applied.compactMap(RecordedMessage.init),
                at: now,
                lastMessage: line.applied.lastMessage
            )
            for violation in checker.violations(of: history) {
                oracle.violation(violation.rule, violation.explanation)
            }
        }
    }
}
