import Messaging
import TandemConsumers
import TandemRaft
import TandemStorage

/// Enforces retention. The primary proposes removals, through the `Cleaner`. Every node then trims its log.
final class RetentionController: ReplicaComponent {
    let context: ReplicaContext
    private let disk: DiskSpaceMonitor
    let fence: RemovalFence
    let usage: UsageTracker
    let quotas: Quotas
    let cleaner: Cleaner
    private(set) var schedule = RetentionSchedule()
    /// The cluster policy that was last logged as differing from this node's options.
    private var unexpected: RetentionPolicy?
    private(set) var unhandledRemovals = UnhandledRemovals()

    init(clock: ClockMonitor, disk: DiskSpaceMonitor, keys: KeyTracker) {
        context = clock.context
        self.disk = disk
        fence = RemovalFence(context)
        usage = UsageTracker(clock: clock, disk: disk)
        quotas = Quotas(usage: usage, fence: fence)
        cleaner = Cleaner(clock: clock, disk: disk, keys: keys, fence: fence, usage: usage, quotas: quotas)
    }

    func removalApplied() { schedule.recordForgotten(now: now) }

    func logTrimmed() {
        schedule.recordTrimmed(storedBytes: log.storedBytes)
        cleaner.wake(for: .space)
    }

    func usageUpdated(_ result: UsageUpdate.Result?, _ broker: Broker) {
        let released = usage.releasedThrough(broker)
        if usage.finish(result) { cleaner.wake(for: .ledger) }
        if usage.releasedThrough(broker) != released { schedule.mayTrim = true }
        // A carry during the update makes the search for cutoffs fail, so repeat it.
        let wasOvertaken = usage.releasedThrough(broker) < LogContents(broker).cutThrough
        if wasOvertaken, usage.ledger?.dirtyRecipients.isEmpty == false { usage.tick() }
    }

    func propose(_ directive: Directive, for ticket: Ticket) {
        let previous = fence.lastRuleChange
        guard fence.propose(directive, for: ticket) else { return }
        cleaner.recordProposed([directive.payload])
        if fence.lastRuleChange > previous { cleaner.recordRuleChange() }
    }

    /// Accounts for the directives of a `SetupTransaction` that was just appended to the log.
    func recordRuleChange() {
        fence.recordRuleChange()
        cleaner.recordRuleChange()
    }

    /// Accounts for messages or consumer records that were just appended to the log.
    ///
    /// - Parameter changesProtection: whether a record creates, rewinds or removes a `keep` consumer.
    func recordProposed(_ payloads: [[UInt8]], changesProtection: Bool, _ applier: LogApplier) {
        if changesProtection { fence.recordProtectionChange() }
        cleaner.recordProposed(payloads)
        quotas.recordProposed(payloads, applier)
    }

    /// The directive that sets a policy. It also makes `keep` apply per message, unless `keep` already holds the log.
    func directive(setting policy: RetentionPolicy, _ options: RetentionOptions, in state: ReplicatedState) -> Directive
    {
        var options = options
        if !policy.isUnlimited, options.keepsPerMessage == nil, mayKeepPerMessage(state) {
            options.keepsPerMessage = true
        }
        return options.isEmpty ? .retain(policy) : .configure(policy, options)
    }

    /// Whether `keep` may switch to protecting individual messages. An upgrade alone must not remove anything that
    /// version 0.2.0 would keep.
    private func mayKeepPerMessage(_ state: ReplicatedState) -> Bool {
        let broker = state.broker
        return fence.leads(since: broker.appliedIndex) && cleaner.isEnabled
            && broker.compaction.options.keepsPerMessage == nil
            && !(broker.keepHoldsLog && state.consumers.hasKeepingConsumer)
    }

    /// Starts a retention check, a cleaning run or a trim if one is due. Returns whether it proposed an entry.
    func check(_ applier: LogApplier) -> Bool {
        // Entries of earlier terms may change the policy or add a consumer with `keep`.
        let isLeading = fence.leads(since: applier.appliedIndex) && node.membership.format.allows(.retention)
        // A run must see the removals of the previous one.
        let isBusy = isLeading && (cleaner.isRunning || fence.lastRemoval > applier.appliedIndex)
        let isTick = !isBusy && isTickDue(applier, isLeading: isLeading)
        if isTick || schedule.mayTrim, !applier.isInstallingSnapshot { trimLog(applier.state) }
        if isTick {
            warnIfOptionsDiffer(applier.broker)
            unhandledRemovals.expire(now: now)
            disk.tick(keysWithoutStub: max(0, applier.keys.writes.count - applier.broker.directory.stubCount))
            disk.checkErasure(applier.broker)
            quotas.tick()
            usage.tick()
            cleaner.tick()
        }
        // An operator who has changed a rule may look at the usage next.
        let lacksRuleChange = usage.basis < fence.lastRuleChange && fence.lastRuleChange <= applier.appliedIndex
        if lacksRuleChange, !usage.hasFailed { usage.tick() }
        if !applier.isInstallingSnapshot { usage.check(applier) }
        guard isLeading, !isBusy, isTick || cleaner.isAwake else { return false }
        return enforce(applier.state, isTick: isTick)
    }

    /// Whether the periodic check is due.
    private func isTickDue(_ applier: LogApplier, isLeading: Bool) -> Bool {
        schedule.isDue(
            now: now,
            pause: settings.tuning.retentionCheck,
            isLeading: isLeading,
            bytesMax: applier.state.broker.retention?.maxBytes,
            storedBytes: { log.storedBytes }
        )
    }

    private func enforce(_ state: ReplicatedState, isTick: Bool) -> Bool {
        if isTick, let policy = policyToPropose(state) {
            // Until the policy is applied, it may be proposed more than once.
            propose(directive(setting: policy, RetentionOptions(), in: state), for: ReplicaContext.ownTicket)
            return true
        }
        return cleaner.start(state)
    }

    private func policyToPropose(_ state: ReplicatedState) -> RetentionPolicy? {
        guard let current = state.broker.retention else { return maySetPolicy(state.broker) ? settings.retention : nil }
        // Upgrade a policy from an earlier format by setting it again, once no consumer depends on holding the log.
        let isUpgradable = state.broker.keepHoldsLog && mayKeepPerMessage(state)
        return isUpgradable && fence.isCurrent(state.broker.appliedIndex) ? current : nil
    }

    /// Whether this node's options may set the cluster's policy. They may not if that could delete existing messages.
    private func maySetPolicy(_ broker: Broker) -> Bool {
        settings.isNewCluster || broker.lastID == nil && hasAppliedEverything(broker)
    }

    private func hasAppliedEverything(_ broker: Broker) -> Bool { broker.appliedIndex >= node.commit.rawValue }

    func reportLosses(_ counts: [ExactText: Int]) {
        for (name, count) in counts.sorted(by: { $0.key < $1.key }) {
            guard unhandledRemovals.add(count, of: name, now: now) else { continue }
            shell.log(
                .warning,
                "a retention limit or a filling disk is removing unhandled messages of a consumer; raise the limit, "
                    + "add workers or set keep",
                ["consumer": name.text, "messages": "\(count)"]
            )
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

    /// Requests a trim if that frees a segment. The disk thread may decline it, and the next tick then retries.
    private func trimLog(_ state: ReplicatedState) {
        let broker = state.broker
        guard !schedule.isTrimming, node.mayTrim else { return }
        schedule.mayTrim = false
        guard let wanted = log.possibleBeginning(through: LogIndex(LogContents(broker).cutThrough)) else { return }
        // The ledger must first read the removed messages, to learn whose they were.
        let released = min(wanted, LogIndex(usage.releasedThrough(broker)))
        if released < wanted { usage.tick() }
        let unneeded = min(released, trimLimitForPeers(broker) ?? released)
        guard let index = log.possibleBeginning(through: unneeded) else { return }
        schedule.isTrimming = true
        shell.begin(.trim(to: index, of: context.cluster, node.membership(at: index), state))
    }

    /// The last entry that no peer needs; nil if a trim waits for no peer. A peer that needs trimmed entries gets a
    /// snapshot, and then discards its own copies of the carried messages.
    private func trimLimitForPeers(_ broker: Broker) -> LogIndex? {
        guard let newestBlock = broker.directory.newestIndex else { return nil }
        let membership = node.membership
        let isPair = membership.members.contains { $0.kind == .witness }
        // In a pair, a commit does not prove that a second copy exists. A backup can rely on its primary's copy.
        guard node.role == .leader else { return isPair && node.leader == nil ? .zero : nil }
        let peers = node.status.peers.filter { membership[$0.id]?.kind != .witness }
        let backups = peers.filter { membership[$0.id]?.kind == .voter }
        if isPair, !backups.isEmpty, backups.allSatisfy({ $0.match.rawValue < newestBlock }) { return .zero }
        guard !log.holdsErasedEntries(of: broker), disk.diskSpace.hasPlenty else { return nil }
        // Waiting for a lagging peer would let this log grow without bound. After a snapshot, it has less to copy.
        return peers.filter { $0.isAvailable && !$0.isLagging }.map(\.match).min()
    }
}
