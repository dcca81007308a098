import Consumers
import Messaging
import Raft
import Storage

/// Enforces retention: the primary proposes deleting messages beyond the limits, and every node then trims its log.
final class RetentionController: ReplicaComponent {
    let context: ReplicaContext
    private let clock: ClockMonitor
    private let disk: DiskSpaceMonitor
    let cleaner: Cleaner
    /// The applied index at which the latest check began.
    private var checkedAt = UInt64.max
    private(set) var schedule = RetentionSchedule()
    /// The last entry whose deletion this node has proposed.
    private(set) var proposed: UInt64 = 0
    /// The cluster policy that was last logged as differing from this node's options.
    private var unexpected: RetentionPolicy?
    /// The value of `RetentionCheck.heldAfter` in the latest check.
    private var checkedHold = UInt64.max
    private(set) var unhandledRemovals = UnhandledRemovals()

    init(clock: ClockMonitor, disk: DiskSpaceMonitor, keys: KeyTracker) {
        context = clock.context
        self.clock = clock
        self.disk = disk
        cleaner = Cleaner(clock: clock, disk: disk, keys: keys)
    }

    func removalApplied() { schedule.recordForgotten(now: now) }
    func logTrimmed() { schedule.recordTrimmed(storedBytes: log.storedBytes) }

    func propose(_ directive: Directive, for ticket: Ticket) {
        let previous: LogIndex = node.lastIndex
        context.step(.propose(Proposal(ticket: ticket, payloads: [directive.payload], kind: .directive)))
        guard node.lastIndex > previous else { return }
        switch directive {
        case .retain, .configure, .setRule, .removeRule: cleaner.recordRuleChange()
        case .forget: cleaner.recordRemoval()
        case .revoke, .cut, .beginErasure: break
        }
    }

    /// The directive that sets a policy. It also makes `keep` apply per message, unless `keep` already holds the log.
    func directive(setting policy: RetentionPolicy, _ options: RetentionOptions, in state: ReplicatedState) -> Directive
    {
        var options: RetentionOptions = options
        if !policy.isUnlimited, options.keepsPerMessage == nil, mayKeepPerMessage(state) {
            options.keepsPerMessage = true
        }
        return options.isEmpty ? .retain(policy) : .configure(policy, options)
    }

    /// Whether `keep` may switch to protecting individual messages. An upgrade alone must not remove anything that
    /// version 0.2.0 would keep.
    private func mayKeepPerMessage(_ state: ReplicatedState) -> Bool {
        let broker: Broker = state.broker
        let isKnown: Bool = node.leadingSince?.rawValue ?? .max <= broker.appliedIndex
        return isKnown && cleaner.isEnabled && broker.compaction.options.keepsPerMessage == nil
            && !(broker.keepHoldsLog && state.consumers.hasKeepingConsumer)
    }

    /// Starts a retention check, a cleaning run or a trim if one is due. Returns whether it proposed an entry.
    func check(_ applier: LogApplier) -> Bool {
        // Entries of earlier terms may change the policy or add a consumer with `keep`.
        let mayPropose =
            node.leadingSince?.rawValue ?? .max <= applier.appliedIndex && node.membership.format.allows(.retention)
        // Retention checks and cleaning runs both remove messages, so each must see what the other has proposed.
        let isFree: Bool = !mayPropose || (!cleaner.isRunning && cleaner.lastRemoval <= applier.appliedIndex)
        let isDue =
            isFree
            && schedule.isDue(
                now: now,
                pause: settings.tuning.retentionCheck,
                isLeading: mayPropose,
                bytesMax: applier.state.broker.retention?.maxBytes,
                storedBytes: { log.storedBytes }
            )
        let mayClean: Bool = cleaner.isDue && isFree && !schedule.isChecking
        guard isDue || mayClean || schedule.mayTrim else { return false }
        let state: ReplicatedState = applier.state
        let broker: Broker = state.broker
        if isDue || schedule.mayTrim, !applier.isInstallingSnapshot { trimLog(state) }
        if isDue {
            warnIfOptionsDiffer(broker)
            unhandledRemovals.expire(now: now)
            disk.tick()
            cleaner.tick(isLeading: mayPropose)
        }
        guard mayPropose, isDue || mayClean else { return false }
        let isPrefixEnough: Bool = removesPrefixes(state) && !hasSurvivors(state)
        if isDue, let policy = policyToPropose(state) {
            // Until the policy is applied, it may be proposed more than once.
            propose(directive(setting: policy, RetentionOptions(), in: state), for: ReplicaContext.ownTicket)
            return true
        }
        if isDue, removesPrefixes(state) {
            findExcess(state, under: isPrefixEnough ? broker.retention : nil)
            return false
        }
        let hasPolicy: Bool = broker.retention?.isUnlimited == false
        return cleaner.isDue && cleaner.start(state, enforcesPolicy: hasPolicy && !isPrefixEnough)
    }

    /// Whether the log can still be freed with `forget`. That directive exists in every format and needs no scan.
    private func removesPrefixes(_ state: ReplicatedState) -> Bool {
        state.broker.compaction.lastCarry == nil && !state.consumers.needsRecords
    }

    /// Whether some messages must be kept longer than their neighbors in the log.
    private func hasSurvivors(_ state: ReplicatedState) -> Bool {
        let broker: Broker = state.broker
        let hasPolicy: Bool = broker.retention?.isUnlimited == false
        return !broker.compaction.rules.isEmpty
            || (hasPolicy && !broker.keepHoldsLog && state.consumers.hasKeepingConsumer)
    }

    private func policyToPropose(_ state: ReplicatedState) -> RetentionPolicy? {
        guard let current = state.broker.retention else { return maySetPolicy(state.broker) ? settings.retention : nil }
        // Upgrade a policy from an earlier format by setting it again, once no consumer depends on holding the log.
        let isUpgradable: Bool = state.broker.keepHoldsLog && mayKeepPerMessage(state)
        return isUpgradable && cleaner.isCurrent(state.broker.appliedIndex) ? current : nil
    }

    /// - Parameter policy: nil to remove only expired messages.
    private func findExcess(_ state: ReplicatedState, under policy: RetentionPolicy?) {
        let broker: Broker = state.broker
        schedule.isChecking = true
        checkedAt = broker.appliedIndex
        var check = RetentionCheck(
            log: log,
            broker: broker,
            policy: policy ?? RetentionPolicy(),
            now: cleaner.trustedNow,
            expiredGracePeriod: settings.tuning.expiredGracePeriod
        )
        checkedHold = state.consumers.retentionHold?.after ?? .max
        check.heldAfter = checkedHold
        if policy?.maxBytes != nil {
            check.unhandledScan = UnhandledScan(
                consumers: state.consumers,
                after: max(checkedHold, broker.floor, proposed),
                now: Timestamp(millisecondsSinceEpoch: clock.state.milliseconds(at: now, wall: context.wall))
            )
        }
        shell.begin(.findExcess(check))
    }

    /// Whether this node's options may set the cluster's policy. They may not if that could delete existing messages.
    private func maySetPolicy(_ broker: Broker) -> Bool {
        settings.isNewCluster || broker.lastID == nil && hasAppliedEverything(broker)
    }

    private func hasAppliedEverything(_ broker: Broker) -> Bool { broker.appliedIndex >= node.commit.rawValue }

    func forget(through last: UInt64?, _ state: ReplicatedState, losing unhandled: UnhandledMessages = .init()) {
        schedule.isChecking = false
        guard node.role == .leader, let last, last > max(state.broker.floor, proposed) else { return }
        // Skip the deletion if a consumer was created or rewound during the check. The next check accounts for it.
        guard latestHold(state) >= min(last, checkedHold) else { return }
        // Also skip it if a rule changed during the check, or if another primary may have begun to carry messages.
        guard cleaner.isCurrent(checkedAt), node.leadingSince?.rawValue ?? 0 <= checkedAt else { return }
        proposed = last
        let lastIndex = node.lastIndex
        propose(.forget(through: last), for: ReplicaContext.ownTicket)
        // Report unhandled messages only if the proposal was accepted. Otherwise the next check counts them again.
        if node.lastIndex > lastIndex { report(unhandled) }
    }

    private func report(_ unhandled: UnhandledMessages) {
        if unhandled.stoppedAt != nil { schedule.recordUnfinishedCheck() }
        reportLosses(unhandled.counts)
    }

    func reportLosses(_ counts: [ExactText: Int]) {
        for (name, count) in counts.sorted(by: { $0.key < $1.key }) {
            guard unhandledRemovals.add(count, of: name, now: now) else { continue }
            shell.log(
                .warning,
                "a retention limit is removing unhandled messages of a consumer with keep; raise the limit "
                    + "or add workers",
                ["consumer": name.text, "messages": "\(count)"]
            )
        }
    }

    /// The retention hold that `keep` consumers will have once the records in flight are applied.
    private func latestHold(_ applied: ReplicatedState) -> UInt64 {
        var state = applied
        let (first, last) = (LogIndex(state.broker.appliedIndex).next, node.status.last.index)
        if first <= last, let entries = node.entries(in: first...last), entries.contains(where: { $0.kind == .record })
        {
            // If an entry is invalid, hold all messages. The applier reports the error.
            do { for entry in entries { try state.apply(entry) } } catch { return 0 }
        }
        return state.consumers.retentionHold?.after ?? .max
    }

    /// If this node's own proposal was rejected or overwritten, the next check proposes it again.
    func proposalSettled(_ requestResult: RequestResult) {
        switch requestResult {
        case .rejected(ReplicaContext.ownTicket, _), .overwritten(ReplicaContext.ownTicket): proposed = 0
        default: break
        }
    }

    /// Warns if this node's options differ from the cluster's policy, because an operator may assume that they apply.
    func warnIfOptionsDiffer(_ broker: Broker) {
        guard let asked = settings.retention, hasAppliedEverything(broker),
            broker.retention != nil || !maySetPolicy(broker)
        else { return }
        let policy = broker.retention ?? RetentionPolicy()
        guard policy != asked, policy != unexpected else { return }
        unexpected = policy
        shell.log(
            .warning,
            "ignoring the --retain options, because the cluster already has different retention limits; change them "
                + "with tandem retention set",
            [:]
        )
    }

    /// Trims the log if that frees a segment.
    private func trimLog(_ state: ReplicatedState) {
        let broker = state.broker
        guard !schedule.isTrimming, node.mayTrim else { return }
        schedule.mayTrim = false
        guard let index = log.possibleBeginning(through: LogIndex(LogContents(broker).cutThrough)),
            !isNeededByPeer(index, broker)
        else { return }
        schedule.isTrimming = true
        shell.begin(.trim(to: index, of: context.cluster, node.membership(at: index), state))
    }

    /// Whether to delay a trim for a peer's sake. A peer that needs trimmed entries gets a snapshot, and then discards
    /// its own copies of the carried messages.
    private func isNeededByPeer(_ index: LogIndex, _ broker: Broker) -> Bool {
        guard let newestBlock = broker.directory.blocks.lazy.map(\.index).max() else { return false }
        let membership: Membership = node.membership
        let isPair: Bool = membership.members.contains { $0.kind == .witness }
        // In a pair, a commit does not prove that a second copy exists. A backup can rely on its primary's copy.
        guard node.role == .leader else { return isPair && node.leader == nil }
        let peers: [RaftStatus.Peer] = node.status.peers.filter { membership[$0.id]?.kind != .witness }
        let backups: [RaftStatus.Peer] = peers.filter { membership[$0.id]?.kind == .voter }
        if isPair, !backups.isEmpty, backups.allSatisfy({ $0.match.rawValue < newestBlock }) { return true }
        guard !log.holdsErasedEntries(of: broker) else { return false }
        return disk.diskSpace.hasPlenty && peers.contains { $0.isAvailable && $0.match < index }
    }
}
