import TandemBroker
package import TandemRaft
package import TandemRetention
import TandemStateMachine
package import TandemStorage

/// One replica: routes inputs to its components, and carries out what its `RaftNode` asks for. The server and the
/// simulator run this same code, each with its own `ReplicaShell`.
///
/// A turn is `beginTurn`, `handle` for each input, and `endTurn`, which processes the node's `Ready`, applies committed
/// entries and completes requests. It blocks only to read entries to apply, and to persist two rare error states.
package final class ReplicaCore: ReplicaComponent {
    package let context: ReplicaContext
    package let clock: ClockMonitor
    package let peers: RPCSender
    package let disk: DiskSpaceMonitor
    package let keys: KeyTracker
    package let retention: RetentionController
    package let applier: LogApplier
    package let requests: RequestCoordinator
    package let consumers: ConsumerCoordinator
    private let members: MembershipMonitor
    private let skipper: IDSkipper
    package let receiver: RPCReceiver

    /// The listed members that belong to other clusters, although they have the same member list.
    package private(set) var strangers: [ListedMember] = []
    package private(set) var health: LogHealth
    /// When to next step the Raft node with `.deadline`.
    private var nodeDeadline: Instant
    private var promises = DurabilityBarrier()
    private var slowDisk = SlowDiskTransfer()
    private var snapshotOffers = SnapshotOffers()
    private var hasNewWrites = false
    private var lastLeader: NodeID?
    private var leaderChanges: UInt64 = 0
    private var primaryChangeLog = PrimaryChangeLog()
    private var history = HistoryMonitor()
    /// When each kind of disk work last logged an error. The work is retried often, so it logs once a minute.
    private var interruptions: [String: Instant] = [:]

    /// - Parameters:
    ///   - directory: the data directory of a member of this cluster, with a readable log.
    ///   - lastIndexed: the last entry in the message index, if any.
    ///   - now: the monotonic clock.
    ///   - wall: the wall clock at the same moment, in microseconds since 1970.
    /// - Throws: if the directory can't be read, or has data that this release does not support.
    package init(
        settings: ReplicaSettings,
        cluster: ClusterID,
        identity: MemberIdentity,
        directory: DataDirectory,
        lastIndexed: LogIndex?,
        health: LogHealth,
        shell: any ReplicaShell,
        now: Instant,
        wall: Int64
    ) throws {
        let base = try Snapshot(directory: directory)
        let state = try ReplicatedState(directory: directory)
        let broker = state.broker
        let restored = try RestoredState(
            directory: directory,
            cluster: cluster,
            base: base,
            applied: LogIndex(broker.appliedIndex),
            lastIndexed: lastIndexed
        )
        let node = RaftNode(
            identity: identity,
            settings: settings.raft,
            seed: settings.seed,
            restored: restored,
            now: now
        )
        let latest = try directory.log.lastStamp(after: restored.applied, through: directory.log.summary.last.index)?.1
        self.health = health
        nodeDeadline = now
        context = ReplicaContext(node: node, settings: settings, directory: directory, shell: shell)
        context.setTime(now: now, wall: wall)
        clock = ClockMonitor(context)
        peers = RPCSender(context, clock: clock)
        disk = DiskSpaceMonitor(peers: peers)
        keys = KeyTracker(context, applied: restored.applied)
        let applied = AppliedState(state)
        retention = RetentionController(
            node: node,
            directory: directory,
            applied: applied,
            policy: settings.retention,
            isNewCluster: settings.isNewCluster,
            tuning: settings.tuning.retention,
            host: RetentionAdapter(clock: clock, disk: disk, keys: keys),
            disk: disk
        )
        applier = LogApplier(applied, clock: clock, keys: keys, retention: retention)
        requests = RequestCoordinator(applier: applier, peers: peers, disk: disk)
        consumers = ConsumerCoordinator(requests)
        members = MembershipMonitor(requests)
        skipper = IDSkipper(applier)
        receiver = RPCReceiver(clock: clock, peers: peers, disk: disk, members: members)
        clock.merge(max(broker.latestStamp, latest ?? .zero))
        peers.updateChannels(to: context.node.peers)
    }

    /// Skips the first election timeout if no other primary can exist: this node has just bootstrapped the cluster, or
    /// is its only member. A sole voter waits, so that it first hears from a learner that was promoted in its absence.
    package func start(in cluster: FormedCluster) {
        let isSoleMember = context.node.membership.members.map(\.identity) == [context.identity]
        if cluster.campaignsAtOnce || isSoleMember { context.step(.campaign) }
    }

    /// Whether this node has yet to apply entries that its primary committed a while ago.
    private var isBehindPrimary: Bool {
        guard context.node.role == .follower, let primary = context.node.leader else { return false }
        return applier.appliedIndex < receiver.primaryProgress.goal(under: primary).rawValue
    }

    package var metrics: ReplicaMetrics {
        ReplicaMetrics(
            leaderChanges: leaderChanges,
            commits: requests.commitTimes,
            replications: peers.replicationTimes,
            appliedKeys: keys.writes.appliedCount,
            copiedBytes: consumers.copiedBytes,
            leaseTimeouts: consumers.timeouts,
            heldRequests: requests.waiting.heldCount,
            pendingWrites: requests.waiting.submittedCount,
            unhandledRemovals: retention.unhandledRemovals
        )
    }

    /// Whether clients write faster than compaction frees the log.
    package var isCleanerBehind: Bool { retention.isCleanerBehind }

    package var cleaning: CleaningStatus { retention.status }

    /// Starts a turn at these readings of the monotonic clock and the wall clock (microseconds since 1970).
    package func beginTurn(now: Instant, wall: Int64) { context.setTime(now: now, wall: wall) }

    package func handle(_ input: ReplicaInput) {
        switch input {
        case .write(let write):
            hasNewWrites = true
            // Return early, because a proposal never changes the leader.
            return requests.propose(write)
        case .read(let read): requests.ask(read)
        case .whenApplied(let waiter): requests.add(waiter)
        case .awaitPrimary(let waiter): requests.add(waiter)
        case .consumers(let input): consumers.handle(input)
        case .transfer(let target, let completion): requests.transfer(to: target, completion)
        case .change(let change, let completion): requests.changeMembership(change, completion)
        case .promote(let promotion, let completion): requests.promote(promotion, completion)
        case .retain(let change, let completion): requests.change(change, completion)
        case .revoke(let revocation, let completion): requests.revoke(revocation, completion)
        case .inboundRPC(let request): receive(request)
        case .rpcCompletion(let report): peers.receive(report)
        case .inboundReply(let answer): peers.receive(answer)
        case .connectionRefused(let peer): peers.recordRefused(peer)
        case .ownAddress(let answer, let listed): if members.receive(answer, at: listed) { drainReady() }
        case .claimed(let claim): requests.record(claim)
        case .strangers(let members): strangers = members
        case .persisted(let token): persisted(token)
        case .diskSpace(let diskSpace):
            disk.update(diskSpace)
            retention.diskSpaceChanged()
        case .health(let health): receive(health)
        case .diskWork(let outcome): receive(outcome)
        case .failed(let reason): context.fail(reason)
        case .leave: requests.leave()
        }
        checkLeader()
    }

    /// Each part gives the next one work that would otherwise wait for another turn, so their order matters.
    ///
    /// - Parameter begin: called before each part of the work, so that the shell can time it.
    package func endTurn(begin: (TurnActivity) -> Void = { _ in }) {
        begin(.applying)
        if now >= nodeDeadline { context.step(.deadline) }
        // Before `advance` sends the turn's writes, so that their leases share the append and the sync.
        if exchange(&hasNewWrites, with: false) { consumers.leaseProposed() }
        advance()
        // After `advance`, because the checks judge the applied state and the node's current role.
        begin(.maintenance)
        maintain()
        // After the keys' check, which releases writes, and before the consumers, which can lease their messages.
        begin(.writes)
        if requests.retryHeld() { advance() }
        begin(.consumers)
        if consumers.endTurn() { advance() }
        // Last, because any earlier part can apply the entry, or find the primary, that a request waits for.
        begin(.responses)
        requests.endTurn()
        keys.endTurn()
        receiver.endTurn()
        history.check(context)
        if let fault = node.fault { context.fail(fault.description) }
    }

    /// A check returns true if it has given the Raft node something to send or store, which `drainReady` carries out.
    /// Of the three that can transfer leadership, the first one wins. The other orders that matter have a comment.
    private func maintain() {
        // Before the checks that ask whether there is space.
        if applier.hasRecords { disk.update(for: applier.state) }
        if health.isIntact { keys.loadIfNeeded() }
        requests.hold(keys.checkLeadership())
        // Before retention, which removes nothing by age unless the clock is trusted.
        if clock.check() { drainReady() }
        if slowDisk.check(disk: disk, clock: clock) { drainReady() }
        if snapshotOffers.check(peers) { drainReady() }
        if mayTrimFullLog { applier.unblockInstallationIfDue() }
        if members.check() { drainReady() }
        skipper.check()
        if retention.check(isInstallingSnapshot: applier.isInstallingSnapshot, isBehindPrimary: isBehindPrimary) {
            drainReady()
        }
        if retention.lacksSpace, let successor = disk.chooseSuccessorForCompaction() {
            requests.transfer(to: successor) { _ in }
            drainReady()
        }
    }

    /// When the next turn is due if no input arrives first.
    package var nextDeadline: Instant {
        guard !applier.hasBacklog, !requests.needsTurn else { return now }
        let deadline = min(nodeDeadline, consumers.nextDeadline)
        return min(deadline, requests.nextDeadline, receiver.early.deadline ?? deadline)
    }

    /// Shuts down: rejects all waiting requests, and saves a checkpoint for the next boot.
    package func shutDown() {
        consumers.rejectAll()
        requests.rejectAll()
        receiver.rejectAll()
        if context.failure == nil { applier.saveCheckpoint() }
    }

    private func advance() {
        requests.needsTurn = false
        drainReady()
        if applier.applyBacklog(unblocked: { requests.hold($0) }) { requests.settleDecided() }
    }

    /// - Parameter received: the snapshot that the Raft node has just received, and may decide to install.
    private func drainReady(received: DecodedSnapshot? = nil) {
        while let ready = node.takeReady() { process(ready, received: received) }
        checkLeader()
    }

    /// Performs a `Ready`'s work in field order.
    private func process(_ ready: Ready, received: DecodedSnapshot?) {
        context.observer?.willProcess(ready)
        if let members = ready.peers { peers.updateChannels(to: members) }
        send(ready.announcements, in: node.epoch)
        if let persist = ready.persist {
            if let snapshot = persist.install {
                guard let received, received.last == snapshot.last else {
                    preconditionFailure("the snapshot at \(snapshot.last) is installed without its request")
                }
                applier.stage(received, as: persist.token)
            }
            // Write nothing after a fatal error, such as an unreadable snapshot.
            guard context.failure == nil else { return }
            clock.mergeStamps(of: persist.entries)
            promises.handOut(persist.token)
            shell.write(persist)
        }
        if !ready.promises.isEmpty {
            if promises.isDurable {
                send(ready.promises, in: node.epoch)
            } else {
                promises.keep(ready.promises, epoch: node.epoch, isAwaited: { receiver.pending.isWaiting($0) })
            }
        }
        if let committed = ready.committed { applier.commit(through: committed.upperBound) }
        requests.add(ready.settled)
        for token in ready.dropped { receiver.reject(token) }
        nodeDeadline = ready.deadline
    }

    private func persisted(_ token: PersistToken) {
        promises.persisted(token)
        applier.adoptSnapshot(lastPersisted: token)
        while let next = promises.takeNext() { send(next.outbound, in: next.epoch) }
        context.step(.persisted(token))
    }

    /// - Parameter epoch: the node's epoch when it produced `outbound`.
    private func send(_ outbound: [Outbound], in epoch: Epoch) {
        for item in outbound {
            switch item {
            case .request(let request, let peer): peers.send(request, to: peer, in: epoch)
            case .reply(let reply, _, let token): receiver.send(reply, token, in: epoch)
            case .requestFromLog(let append, let from, let through, let peer):
                guard peers.channels[peer] != nil else { continue }
                let read = DiskWork.EntriesToRead(
                    append: append,
                    range: from...through,
                    bytesMax: settings.raft.appendBytesMax * settings.raft.catchUpFactor,
                    withoutPayloads: node.membership[peer]?.kind == .witness,
                    peer: peer,
                    epoch: epoch
                )
                shell.begin(.readEntries(read))
            case .requestFromBase(let term, let peer):
                guard peers.channels[peer] != nil, !disk.isFullBackupOfPair(peer) else { continue }
                let isWitness = node.membership[peer]?.kind == .witness
                shell.begin(.readBase(term: term, to: peer, epoch: epoch, forWitness: isWitness))
            }
        }
    }

    private func receive(_ request: InboundRPC) {
        if case .heartbeat = request.request, disk.hasPlenty, promises.isDurable, isBehindPrimary {
            // An idle log writer does not watch such a disk, but a pair's snapshot may be waiting for more space.
            if node.membership.isInPair(context.identity.id) { disk.measure() }
        }
        receiver.receive(request, isLogSynced: promises.isDurable)
        guard case .installSnapshot(let install) = request.request, let decoded = request.snapshot else { return }
        drainReady(received: decoded)
        let isFromPrimary = node.leader == request.from.id && install.term == node.term && request.epoch == node.epoch
        if isFromPrimary, mayTrimFullLog { applier.trim(to: install.snapshot, decoded) }
    }

    private var mayTrimFullLog: Bool {
        guard !disk.diskSpace.acceptsProposals, !node.membership.isInPair(context.identity.id) else { return false }
        return node.mayTrim && health.isIntact && node.historyDifference == nil
    }

    private func receive(_ outcome: DiskWork.Outcome) {
        switch outcome {
        case .send(let request, let peer, let epoch): peers.send(request, to: peer, in: epoch, isFromDisk: true)
        case .sendToWitness(let request, let peer, let epoch):
            // Send the snapshot only if the peer is still a witness, because the snapshot lacks the consumer state.
            if node.membership[peer]?.kind == .witness { receive(.send(request, to: peer, epoch: epoch)) }
        case .notSent(let peer, let reason):
            shell.log(.debug, "skipped replication to a peer", ["peer": "\(peer)", "reason": "\(reason)"])
            context.step(.undelivered(to: peer, lane: .append))
        case .deferredInput(let input): handle(input)
        case .keys(let earlier): keys.loaded(earlier)
        case .keysMissing(let last): keys.retryLoad(through: last)
        case .foundKeys(let lookup, let result): requests.hold(keys.found(lookup, result))
        case .cleaned(let result): retention.cleaned(result, latest: consumers.latestState) { consumers.remove($0) }
        case .usageUpdated(let result):
            retention.usageUpdated(result)
            applier.publishLimits()
        case .trimmed:
            retention.logTrimmed()
            disk.renewReserve()
            applier.trimEnded()
        case .skippedIDs(let restored, let stamp): skipper.finish(with: restored, lastStamp: stamp)
        case .didNotSkipIDs(let reason): skipper.fail(because: reason)
        case .interrupted(let task, let error, let outcome):
            if interruptions[task].map({ now.since($0) >= .seconds(60) }) ?? true {
                interruptions[task] = now
                shell.log(.warning, "can't \(task); retrying", ["error": error])
            }
            receive(outcome)
        case .nothing: break
        case .failed(let reason): context.fail(reason)
        }
    }

    private func receive(_ health: LogHealth) {
        let wasIntact = self.health.isIntact
        self.health = health
        context.step(.damaged(through: health.lost.last?.upperBound))
        applier.updateLogStart()
        if health.isIntact {
            applier.resumeAfterRepair()
        } else if wasIntact, node.role == .leader {
            // The primary needs an intact log to serve lagging peers and clients.
            shell.log(.notice, "transferring leadership because the log is corrupt", [:])
            requests.transfer(to: nil) { _ in }
        }
    }

    private func checkLeader() {
        let leader = node.leader
        guard leader != lastLeader else { return }
        peers.leaderChanged(from: lastLeader)
        lastLeader = leader
        leaderChanges += 1
        guard primaryChangeLog.record(leader, in: node.term, now: now) else { return }
        shell.log(.notice, "the primary changed", ["primary": leader?.rawValue ?? "none", "term": "\(node.term)"])
    }
}
