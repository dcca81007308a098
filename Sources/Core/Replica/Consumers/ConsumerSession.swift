import DequeModule
import HeapModule
import TandemBroker
import TandemConsumers
import TandemFormat
import TandemRaft
import TandemRetention

/// Connects a `ConsumerDispatcher` to Raft and the shell, until the leadership ends or a proposal is rejected.
final class ConsumerSession: ReplicaComponent {
    private struct WaitDeadline: Comparable {
        var at: Instant
        var call: UInt64
        /// Whether the request fails at this deadline. Otherwise, it only stops waiting for messages.
        var isFinal = false

        static func < (left: Self, right: Self) -> Bool { (left.at, left.call) < (right.at, right.call) }
    }

    /// The period in which this node is the primary. It can have several sessions.
    struct Leadership {
        var since: LogIndex
        /// The latest timestamp that an earlier primary assigned.
        var lastInheritedStamp: HybridTimestamp
    }

    let context: ReplicaContext
    let leadership: Leadership
    let requests: RequestCoordinator
    let dispatcher: ConsumerDispatcher
    private(set) var replies: ConsumerReplies
    private let forwarders: ForwarderWatch
    /// The requests that the dispatcher has not replied to. Between turns, these are lease requests and redrives.
    private(set) var calls: [UInt64: ConsumerCall] = [:]
    private var waits = Heap<WaitDeadline>()
    /// The reads in progress, each with the applied index at its start.
    private var reads: [UInt64: (read: CandidateRead, applied: UInt64)] = [:]
    private(set) var lastRead: UInt64
    private(set) var lastProposed: UInt64
    /// The batches that are not applied yet: the last index of each, and how many client requests it includes.
    private var proposed: Deque<(index: UInt64, calls: Int)> = []
    /// The client requests that were decided since the last batch.
    private var decidedCount = 0
    private(set) var observed: UInt64
    private var nextSweep = Instant.zero
    /// When the dispatcher may try again, after the cluster could not accept its work.
    private var pausedUntil = Instant.zero
    private(set) var wasRejected = false
    /// The entry that last released withdrawn leases.
    var lastRelease: UInt64 = 0

    private static let readsMax = 8
    private static let waitingMax = 100_000
    private static let pause = Duration.milliseconds(20)
    /// How long a lease request may wait for a read in progress, beyond its own `wait`.
    private static let readGrace = Duration.seconds(2)
    /// A request of this size starts a new batch, to stay within the size limit of an append.
    private static let largeBytes = 64 << 10

    /// - Parameter lastAvailable: when the cluster could last serve workers; nil if that was before this process began.
    init(
        _ requests: RequestCoordinator,
        leadership: Leadership,
        lastRead: UInt64,
        lastAvailable: Instant?,
        outbox: WithdrawalOutbox
    ) {
        let applier = requests.applier
        context = requests.context
        self.requests = requests
        self.leadership = leadership
        self.lastRead = lastRead
        lastProposed = applier.broker.appliedIndex
        observed = applier.broker.appliedIndex
        forwarders = ForwarderWatch(requests)
        let now = requests.context.now
        let time = applier.clock.time.millisecondsSinceEpoch
        let seen = lastAvailable.map { time - min(time, now.since($0).wholeNanoseconds / 1_000_000) } ?? 0
        var environment = ConsumerDispatcher.Environment(
            stamp: applier.clock.stamp,
            hasSpace: { [disk = requests.disk] bytes, isDeadLetter in
                disk.hasSpace(for: isDeadLetter ? .followUp : .messages, bytes: bytes)
            },
            lastInheritedStamp: leadership.lastInheritedStamp,
            // The cluster was available at least until the timestamp of its last entry.
            lastAvailable: max(Timestamp(millisecondsSinceEpoch: seen), applier.broker.latestStamp.timestamp),
            sweepInterval: requests.context.settings.tuning.retention.tickInterval
        )
        environment.detailedDeadLetters = requests.context.settings.tuning.detailedDeadLetters
        environment.tuning = requests.context.settings.tuning.leasing
        environment.deletions = requests.context.settings.tuning.retention.deletions
        environment.zone = requests.context.settings.timeZone
        environment.isRevoked = { $0.isRevoked(by: applier.broker.revocations) }
        environment.exceedsQuota = { [retention = requests.retention] in
            if case .full = retention.checkQuotas($0, mayWait: false) { true } else { false }
        }
        dispatcher = ConsumerDispatcher(applier.consumers, environment: environment)
        replies = ConsumerReplies(requests, leases: LeaseReplies(context, dispatcher: dispatcher, outbox: outbox))
    }

    var applier: LogApplier { requests.applier }
    private var admission: Admission { requests.admission }

    var isOver: Bool { node.leadingSince != leadership.since || (wasRejected && now >= pausedUntil) }

    /// Whether a worker's ack or extension can be stored. Overload is brief, so it does not count as an outage.
    var isAvailable: Bool {
        guard !wasRejected, admission.hasSpace(for: .record) else { return false }
        return switch node.rejection(copies: 1, bytes: 0) {
        case nil, .overloaded?: true
        default: false
        }
    }

    /// The state after all proposed entries; nil if one was rejected.
    var proposedState: ConsumerState? { wasRejected ? nil : dispatcher.state }
    var copiedBytes: CopiedBytes { dispatcher.copiedBytes }
    var timeouts: LeaseTimeouts { dispatcher.timeouts }
    var brokenInvariant: String? { dispatcher.brokenInvariant }

    var proposedCallCount: Int { proposed.reduce(0) { $0 + $1.calls } }

    /// Ends the session, and returns the requests that are safe to decide again.
    func end() -> [ConsumerCall] {
        (calls.values + replies.unconfirmedCalls + replies.leases.withdrawAll()).sorted { $0.id < $1.id }
    }

    var nextDeadline: Instant {
        guard !wasRejected else { return pausedUntil }
        // Wake for the next sweep at the latest, so that a wall clock change can't delay a long timer.
        let idleTime = replies.leases.hasLateReply ? .zero : dispatcher.idleTime
        let work = idleTime.map { max(now + min($0, settings.tuning.retention.tickInterval), pausedUntil) }
        return min(work ?? .never, waits.min?.at ?? .never, nextSweep)
    }

    /// Runs one turn, and removes the requests that it takes. Returns whether it stepped the Raft node.
    func run(_ arrived: inout [ConsumerCall]) -> Bool {
        guard !wasRejected else { return false }
        let submitted = requests.waiting.submittedCount
        updateDispatcher()
        dispatcher.readsHaveSeen(reads.values.reduce(observed) { min($0, $1.applied) })
        if now >= nextSweep {
            nextSweep = now + settings.tuning.retention.tickInterval
            if observed >= lastProposed { dispatcher.share(applier.consumers) }
            dispatcher.sweep()
            replies.leases.refuseOverdue()
        }
        if !sendLateReplies() { pausedUntil = now + Self.pause }
        let count = arrived.count
        if !arrived.isEmpty, !node.isTransferring { arrived = arrived.compactMap(take) }
        let hasDecided = arrived.count != count
        for peer in forwarders.update() { returnLeaseRequests(to: peer) }
        endWaits()
        if !wasRejected, dispatcher.idleTime == .zero {
            let mayWork = obstacleToWork == nil
            if mayWork { dispatcher.advance() } else { pausedUntil = now + Self.pause }
            if mayWork || hasDecided { propose() }
        }
        for id in dispatcher.takeEmptyLeases() { calls.removeValue(forKey: id)?.completeEmpty() }
        while reads.count < Self.readsMax, let read = dispatcher.takeRead() {
            lastRead += 1
            reads[lastRead] = (read, observed)
            shell.readCandidates(read, token: lastRead)
        }
        replies.confirm(applied: observed)
        return requests.waiting.submittedCount != submitted
    }

    func updateDispatcher() {
        observeApplied()
        while let first = proposed.first, first.index <= observed { proposed.removeFirst() }
        dispatcher.limits = applier.limits
        let clock = applier.clock
        dispatcher.setTime(clock.time, trusted: clock.trustedTime, latest: clock.latestTime, isAvailable: isAvailable)
        dispatcher.begin(log: LogExtent(applier.broker), lastIndex: node.lastIndex.rawValue)
    }

    private func observeApplied() {
        defer { observed = applier.broker.appliedIndex }
        // Only messages count as missed. A search stores its progress in a record, which must not cause another search.
        guard let last = applier.broker.lastID, observed < last, dispatcher.wantsMessages else { return }
        guard let entries = node.entries(in: LogIndex(observed + 1)...LogIndex(last)) else {
            return dispatcher.missed(through: last)
        }
        for entry in entries where entry.kind == .command {
            dispatcher.observe(entry.payload, id: entry.index.rawValue)
        }
    }

    // MARK: Deciding

    /// Returns the request if it must be held.
    private func take(_ call: ConsumerCall) -> ConsumerCall? {
        if case .setup(let transaction) = call.request { return take(transaction, of: call) }
        if dispatcher.isBatchFull || call.messageBytes >= Self.largeBytes { propose() }
        guard !wasRejected else { return call }
        switch call.key.map({ applier.keys.register(nil, under: $0, applied: observed) }) ?? .new {
        case .inFlight, .unknown: return call
        case .stored(let ids) where dispatcher.mayBeRetry(call.request): replies.replay(ids, to: call)
        case .stored:
            let rule = "was already used for a request that did not acknowledge these messages; use a new key"
            replies.hold([(call, .failure(.invalid(field: "Idempotency-Key", rule: rule)))], until: lastProposed)
        case .new:
            var call = call
            let verdict = check(call, mayWait: true)
            if case .awaitUsage = verdict { call.awaitUsage(now: now) }
            switch verdict {
            case .awaitSpace, .awaitUsage:
                releaseKey(of: call)
                return call
            case .admit, .refuse: break
            }
            let next = call.detachNext(at: now)
            decidedCount += 1
            let isAccepted = decide(call, verdict)
            guard let next else { break }
            if isAccepted { decide(next, check(next, mayWait: false)) } else { next.completeEmpty() }
        }
        return nil
    }

    /// Proposes a transaction in a batch of its own, together with its directives.
    private func take(_ transaction: SetupTransaction, of call: ConsumerCall) -> ConsumerCall? {
        propose()
        guard !wasRejected else { return call }
        guard transaction.retentionBasis.map(requests.retention.hasSameRules(since:)) ?? true else {
            replies.hold([(call, .failure(.outdatedRead))], until: node.lastIndex.rawValue)
            return nil
        }
        decidedCount += 1
        let isAccepted = decide(call, check(call, mayWait: false))
        if dispatcher.hasPartialTransaction {
            // Nothing was proposed. The next session decides all open calls again.
            calls[call.id] = call.requiringTrial
            abandon([])
        }
        guard isAccepted else { return nil }
        let directives = transaction.directives.map { directive in
            guard case .configure(let policy, let options) = directive else { return directive }
            return requests.retention.directive(setting: policy, options)
        }
        propose(after: directives)
        dispatcher.begin(log: LogExtent(applier.broker), lastIndex: node.lastIndex.rawValue)
        return nil
    }

    /// Returns whether the dispatcher accepted the request.
    @discardableResult
    private func decide(_ call: ConsumerCall, _ verdict: Admission.Verdict) -> Bool {
        if case .refuse(let reason) = verdict {
            releaseKey(of: call)
            call.completion(.notAccepted(reason))
            return false
        }
        calls[call.id] = call
        if let peer = call.forwarder { forwarders.watch(peer) }
        if let lease = call.lease { waits.insert(WaitDeadline(at: max(lease.until, now), call: call.id)) }
        let isAccepted = dispatcher.decide(call.request, key: call.key, for: call.id)
        if !isAccepted { releaseKey(of: call) }
        return isAccepted
    }

    private func releaseKey(of call: ConsumerCall) { requests.hold(applier.keys.release(key: call.key)) }

    private func check(_ call: ConsumerCall, mayWait: Bool) -> Admission.Verdict {
        let hasTooManyLeases = call.lease != nil && calls.count >= Self.waitingMax
        if hasTooManyLeases || replies.count >= Self.waitingMax { return .refuse(.overloaded) }
        let purpose = call.purpose { ConsumerSnapshot(applier.consumers, log: LogExtent(applier.broker))[$0] != nil }
        let verdict = admission.check(call, as: purpose, pendingBytes: dispatcher.pendingBytes, mayWait: mayWait)
        guard case .admit = verdict else { return verdict }
        return obstacle(bytes: call.messageBytes, copies: call.copies).map { .refuse($0) } ?? .admit
    }

    /// Why the dispatcher can't grant leases or handle timers now, if at all.
    var obstacleToWork: NotAccepted? {
        if let reason = obstacle(bytes: 0, copies: 1) { return reason }
        return admission.hasSpace(for: .record) ? nil : admission.recordLackOfSpace(bytes: 0)
    }

    /// Why a proposal would be rejected now, if at all. Checking first means that decisions rarely have to be undone.
    private func obstacle(bytes: Int, copies: Int) -> NotAccepted? {
        let bytes = bytes + dispatcher.pendingBytes + Entry.overhead
        if let rejection = node.rejection(copies: copies, bytes: bytes) { return NotAccepted(rejection) ?? .noPrimary }
        guard requests.claim == nil else { return .removed }
        return requests.disk.hasSpace(for: .release, bytes: bytes) ? nil : admission.recordLackOfSpace(bytes: bytes)
    }

    /// - Parameter directives: precede the batch, which must then have no messages.
    func propose(after directives: [Directive] = []) {
        guard !wasRejected, let batch = dispatcher.takeBatch() else { return }
        let decided = batch.replies.compactMap { id, result in calls.removeValue(forKey: id).map { ($0, result) } }
        let callCount = min(decidedCount, decided.count)
        decidedCount = 0
        let payloads = directives.isEmpty ? batch.payloads : directives.map(\.payload) + batch.payloads
        guard !payloads.isEmpty else { return replies.hold(decided, until: lastProposed) }
        if let reason = obstacle(bytes: payloads.reduce(0) { $0 + $1.count + Entry.overhead }, copies: 1) {
            abandon(decided)
            for (call, _) in decided { call.completion(.notAccepted(reason)) }
            return
        }
        let previous = node.lastIndex
        let ticket = replies.ticket(for: decided)
        let kind: Entry.Kind = directives.isEmpty ? .command : .directive
        context.step(
            .propose(Proposal(ticket: ticket, payloads: payloads, kind: kind, trailingRecords: batch.recordCount))
        )
        // Raft may still reject the batch, because it checks at a later time than `obstacle` did. The ticket then
        // reports the rejection.
        guard node.lastIndex > previous else { return abandon(decided) }
        lastProposed = node.lastIndex.rawValue
        proposed.append((lastProposed, callCount))
        if !directives.isEmpty { requests.retention.recordRuleChange() }
        for case (let call, .success(let result)) in decided { recordRoute(of: result, for: call) }
        requests.retention.recordProposed(batch.payloads, changesProtection: batch.changesProtection)
        requests.retention.reportLosses(dispatcher.takeDropped())
    }

    func recordRoute(of result: ConsumerResult, for call: ConsumerCall) {
        guard let peer = call.forwarder, let member = forwarders[peer] else { return }
        dispatcher.record(result, of: call.request, through: member)
    }

    /// Tells the dispatcher about a carry that was just appended to the log.
    func remove(_ removal: Removal) {
        lastProposed = node.lastIndex.rawValue
        dispatcher.remove(removal, at: lastProposed)
    }

    /// Ends the session after a batch was rejected, because the dispatcher's state includes that batch.
    private func abandon(_ decided: [ConsumerReplies.Decided]) {
        wasRejected = true
        pausedUntil = now + Self.pause
        for case (let call, .success) in decided { releaseKey(of: call) }
    }

    // MARK: Waiting lease requests

    private func endWaits() {
        // Drop the deadlines of finished requests. Most finish early, so their deadlines would accumulate.
        if waits.count > 2 * calls.count + 1024 { waits = Heap(waits.unordered.filter { calls[$0.call] != nil }) }
        while let next = waits.min, next.at <= now || calls[next.call] == nil {
            waits.removeMin()
            guard let lease = calls[next.call]?.lease else { continue }
            if next.isFinal {
                withdraw(next.call)?.completion(outcome(ofLateLeaseFrom: lease.consumer))
            } else {
                dispatcher.endWait(of: next.call, on: lease.consumer)
                waits.insert(WaitDeadline(at: now + Self.readGrace, call: next.call, isFinal: true))
            }
        }
        // A node that is shutting down must not keep its clients waiting.
        if requests.isLeaving { for id in calls.keys.sorted() { cancelLease(id) } }
    }

    /// Ends the lease requests of a silent member, whose jobs would be stuck until their leases end. If the member is
    /// still running, this outcome makes it forward the requests again.
    private func returnLeaseRequests(to peer: NodeID) {
        let ids = calls.values.filter { $0.forwarder == peer }.map(\.id)
        for id in ids.sorted() { withdraw(id)?.completion(.notAccepted(.noPrimary)) }
    }

    private func outcome(ofLateLeaseFrom name: ExactText) -> ConsumerOutcome {
        if let reason = obstacleToWork { return .notAccepted(reason) }
        return dispatcher.isReading(for: name) ? .failure(.stillSearching) : .notAccepted(.overloaded)
    }

    private func withdraw(_ id: UInt64) -> ConsumerCall? {
        guard let lease = calls[id]?.lease, dispatcher.withdraw(id, from: lease.consumer) else { return nil }
        return calls.removeValue(forKey: id)
    }

    func waiterCount(of name: ExactText) -> Int { dispatcher.waiterCount(of: name) }

    func confirmDelivery(of stamps: [HybridTimestamp]) { dispatcher.confirmDelivery(of: stamps) }

    func cancelLease(_ id: UInt64) { (withdraw(id) ?? replies.leases.withdrawGrant(id))?.completeEmpty() }

    func completeRead(_ token: UInt64, with candidates: Candidates) {
        if let read = reads.removeValue(forKey: token)?.read { dispatcher.complete(read, with: candidates) }
        let lost = dispatcher.takeLostSchedules()
        guard let first = lost.first else { return }
        shell.log(
            .error,
            "dropping scheduled messages, because the log has lost their entries",
            ["messages": "\(lost.count)", "first": "\(first)"]
        )
    }

    func failRead(_ token: UInt64, _ reason: NotAccepted) {
        guard let read = reads.removeValue(forKey: token)?.read else { return }
        for id in dispatcher.fail(read) { calls.removeValue(forKey: id)?.completion(.notAccepted(reason)) }
    }
}
