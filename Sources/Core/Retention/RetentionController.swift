package import TandemBroker
package import TandemConsumers
package import TandemRaft
package import TandemStateMachine
package import TandemStorage

/// The replica's interface to retention. It passes events on to the components, and starts the work that is due.
///
/// The replica calls `check` in each turn. Most other methods only forward a call. `docs/develop/retention.md` defines
/// the terms, and `RetentionComponent` gives each component `node`, `log`, `host` and the applied state.
package final class RetentionController: RetentionComponent {
    let context: RetentionContext
    /// Tells whether a decision to remove messages is still safe.
    let fence: RemovalFence
    /// Keeps the ledger up to date.
    let usage: UsageTracker
    /// Refuses writes for full recipients and queues.
    let quotas: Quotas
    /// Proposes carries, on the primary.
    let cleaner: Cleaner
    /// Deletes the segments that the carries have made unnecessary.
    private let trimmer: LogTrimmer
    /// Proposes the cluster's first policy.
    private let setup: PolicySetup
    /// Decides when a tick is due.
    private var schedule = RetentionSchedule()
    package private(set) var unhandledRemovals = UnhandledRemovals()

    /// - Parameters:
    ///   - policy: the policy in this node's options.
    ///   - isNewCluster: whether the cluster was bootstrapped during this boot, so that `policy` may apply to it.
    package init(
        node: RaftNode,
        directory: DataDirectory,
        applied: AppliedState,
        policy: RetentionPolicy?,
        isNewCluster: Bool,
        tuning: RetentionTuning,
        host: any RetentionHost,
        disk: any RetentionDisk
    ) {
        context = RetentionContext(
            node: node,
            directory: directory,
            applied: applied,
            tuning: tuning,
            host: host,
            disk: disk
        )
        fence = RemovalFence(context)
        usage = UsageTracker(context)
        quotas = Quotas(usage: usage, fence: fence)
        cleaner = Cleaner(fence: fence, usage: usage, quotas: quotas)
        trimmer = LogTrimmer(usage: usage)
        setup = PolicySetup(configured: policy, isNewCluster: isNewCluster, fence: fence)
    }

    // MARK: Each turn

    /// Starts the ledger update, the trim and the cleaning run that are due. Returns whether it proposed an entry.
    package func check(isInstallingSnapshot: Bool, isBehindPrimary: Bool) -> Bool {
        // A new leader must first apply the entries of earlier terms, which may change the policy or add a queue.
        let isLeading = fence.leads(since: appliedIndex) && !node.awaitsFormat
        // A tick may start a run, which must see the removals of the previous one. So the tick is postponed.
        let isBusy = isLeading && (cleaner.isRunning || fence.lastRemoval > appliedIndex)
        let isTick = !isBusy && isTickDue(isLeading: isLeading)
        if isTick || trimmer.isDue, !isInstallingSnapshot { trimmer.begin() }
        if isTick { tick() }
        checkLedger(isInstallingSnapshot: isInstallingSnapshot, isBehindPrimary: isBehindPrimary)
        guard isLeading, !isBusy else { return false }
        return proposePolicyOrClean(isTick: isTick)
    }

    /// Begins an update of the ledger if one is due.
    private func checkLedger(isInstallingSnapshot: Bool, isBehindPrimary: Bool) {
        // An operator who has changed a rule may look at the usage next, so don't wait for a tick.
        let lacksRuleChange = usage.basis < fence.lastRuleChange && fence.lastRuleChange <= appliedIndex
        if lacksRuleChange, !usage.hasFailed { usage.makeUpdateDue() }
        if !isInstallingSnapshot { usage.check(isBehindPrimary: isBehindPrimary) }
    }

    /// The primary's part of a turn. Returns whether it proposed an entry.
    private func proposePolicyOrClean(isTick: Bool) -> Bool {
        if isTick, let policy = setup.policyToPropose {
            // Until the policy is applied, it may be proposed more than once.
            propose(setup.directive(setting: policy, RetentionOptions()), for: host.ownTicket)
            return true
        }
        return cleaner.isAwake && cleaner.start()
    }

    private func isTickDue(isLeading: Bool) -> Bool {
        schedule.isDue(
            now: now,
            pause: tuning.tickInterval,
            isLeading: isLeading,
            bytesMax: broker.retention?.maxBytes,
            storedBytes: { log.storedBytes }
        )
    }

    private func tick() {
        setup.warnIfOptionsDiffer()
        unhandledRemovals.expire(now: now)
        host.measureDisk(broker)
        quotas.tick()
        usage.makeUpdateDue()
        cleaner.tick()
    }

    // MARK: Writes

    /// Checks whether the recipients and queues of a write have space for its messages, and counts a refusal.
    ///
    /// - Parameter mayWait: if false, the verdict uses the ledger as it is, even if that is behind.
    package func checkQuotas(_ payloads: [[UInt8]], mayWait: Bool) -> QuotaVerdict {
        quotas.check(payloads, mayWait: mayWait)
    }

    /// Accounts for messages or consumer records that were just appended to the log.
    ///
    /// - Parameter changesProtection: whether a record creates, rewinds or removes a `keep` consumer.
    package func recordProposed(_ payloads: [[UInt8]], changesProtection: Bool) {
        if changesProtection { fence.recordProtectionChange() }
        cleaner.recordProposed(payloads)
        quotas.recordProposed(payloads)
    }

    /// Whether the ledger is still being loaded after a restart, so that no quota can be checked yet.
    package var isLoadingUsage: Bool { usage.isLoading }

    /// Whether disk space is about to be freed, so that a write that does not fit should wait.
    package var isFreeingSpace: Bool {
        let limitsBytes = broker.retention?.maxBytes != nil
        return cleaner.isFreeingSpace || (limitsBytes && schedule.isRemoving(now: now))
    }

    /// Whether records may use the disk space that is reserved for carries, because no pass could make use of it.
    package var lendsReserve: Bool { cleaner.lendsReserve }

    /// Whether a pass can't continue, because a disk has no space for its carries.
    package var lacksSpace: Bool { cleaner.lacksSpace }

    /// Whether clients write faster than the cleaner frees the log.
    package var isCleanerBehind: Bool { cleaner.isBehind }

    // MARK: Settings

    /// The directive that sets the cluster's policy.
    package func directive(setting policy: RetentionPolicy, _ options: RetentionOptions) -> Directive {
        setup.directive(setting: policy, options)
    }

    /// Appends a directive, whose outcome Raft reports under `ticket`.
    /// All directives must be proposed here, or be reported with `recordRuleChange`.
    package func propose(_ directive: Directive, for ticket: Ticket) {
        let previous = fence.lastRuleChange
        guard fence.propose(directive, for: ticket) else { return }
        cleaner.recordProposed([directive.payload])
        if fence.lastRuleChange > previous { cleaner.recordRuleChange() }
    }

    /// Accounts for directives that were just appended in one batch with records, as an atomic change.
    package func recordRuleChange() {
        fence.recordRuleChange()
        cleaner.recordRuleChange()
    }

    /// Whether this node has led since this index, and no later entry changes a rule or the policy.
    package func hasSameRules(since index: UInt64) -> Bool { fence.hasSameRules(since: index) }

    /// Warns once if this node's `--retain` options differ from the cluster's policy.
    package func warnIfOptionsDiffer() { setup.warnIfOptionsDiffer() }

    // MARK: Events

    /// Passes on consecutive entries that were just applied, so that the ledger need not read them from disk.
    package func entriesApplied(_ entries: [Entry]) { usage.offer(entries) }

    package func carryApplied(_ carry: Carry) {
        if !carry.isEmpty { disk.recordCarry() }
        removalApplied()
    }

    /// Called after a carry or a directive was applied.
    package func removalApplied() {
        schedule.recordRemoval(now: now)
        trimmer.isDue = true
        // Until the ledger has the last carry, readers get the gaps of whole rules.
        if usage.basis < broker.compaction.lastCarry?.index ?? 0 { usage.lacksCarry = true }
    }

    /// Called when a snapshot has replaced the applied state.
    package func snapshotRestored() { usage.discardOffered() }

    package func diskSpaceChanged() { cleaner.wake(for: .space) }

    /// - Parameter result: nil if the log could not be read.
    package func usageUpdated(_ result: UsageUpdate.Result?) {
        // The log may be trimmed as far as the ledger has followed it.
        let released = usage.releasedThrough
        let wasPeriodic = usage.finish(result)
        if wasPeriodic { cleaner.wake(for: .ledger) }
        if usage.releasedThrough != released { trimmer.isDue = true }
        // If a carry has moved messages during the update, its windows could not find them. Repeat it at once.
        let wasOvertaken = usage.releasedThrough < LogContents(broker).cutThrough
        if wasOvertaken, usage.hasDirtyRecipients { usage.makeUpdateDue() }
    }

    /// Proposes the carries of a run, if they are still safe.
    ///
    /// - Parameters:
    ///   - result: nil if the log could not be read.
    ///   - latest: the consumers after all proposed entries; nil if that is unknown.
    ///   - proposed: called for each carry, right after it was appended to the log.
    package func cleaned(_ result: CleaningRun.Result?, latest: ConsumerState?, proposed: (Carry) -> Void) {
        cleaner.finish(result, latest: latest) { carry in
            proposed(carry)
            reportLosses(carry.losses.mapValues { Int($0) })
        }
    }

    package func logTrimmed() {
        trimmer.finish()
        schedule.recordTrimmed(storedBytes: log.storedBytes)
        cleaner.wake(for: .space)
    }

    // MARK: Readers and reports

    /// The current limits for readers; nil if no rule has a limit.
    package func makeRuleLimits() -> RuleLimits? { RuleLimits(state, usage.ledger) }

    /// Nil until the ledger is loaded.
    package var recipientGaps: RecipientGaps? { usage.ledger?.gaps }

    /// The index of the last removal that this node has proposed in this term; 0 for none.
    package var lastRemoval: UInt64 { fence.lastRemoval }

    package var status: CleaningStatus { cleaner.status }

    /// Counts the jobs that each consumer has lost to a limit, and warns once an hour.
    package func reportLosses(_ counts: [ExactText: Int]) {
        for (name, count) in counts.sorted(by: { $0.key < $1.key }) {
            guard unhandledRemovals.add(count, of: name, now: now) else { continue }
            host.warn(
                "a retention limit or a filling disk is removing unhandled messages of a consumer; raise the limit, "
                    + "add workers or set keep",
                ["consumer": name.text, "messages": "\(count)"]
            )
        }
    }
}
