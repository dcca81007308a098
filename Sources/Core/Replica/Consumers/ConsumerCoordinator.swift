import TandemBroker
package import TandemConsumers
import TandemRaft
import TandemRetention

/// Routes consumer requests: to a `ConsumerSession` while this node is the primary, and back to the client otherwise.
package final class ConsumerCoordinator: ReplicaComponent {
    let context: ReplicaContext
    private let requests: RequestCoordinator
    private var applier: LogApplier { requests.applier }
    private var session: ConsumerSession?
    private let outbox = WithdrawalOutbox()
    /// Requests that arrived in this turn, or that wait for a primary or for another request with the same key.
    private var held: [ConsumerCall] = []
    /// State that carries over to the next session. The indexes are valid only within the same leadership.
    private var previous: (leadership: ConsumerSession.Leadership, lastProposed: UInt64, lastRead: UInt64)?
    /// The last turn in which this node or another one was a working primary.
    private var lastAvailable: Instant?
    /// The applied index at the end of the last turn.
    private var seen: UInt64 = 0
    private var published = (index: UInt64(0), isEmpty: true)
    private var nextPublication = Instant.zero

    /// Limits how often the state is published, because the next change after each publication copies parts of it.
    private static let publicationInterval = Duration.milliseconds(50)

    init(_ requests: RequestCoordinator) {
        context = requests.context
        self.requests = requests
    }

    package var snapshot: ConsumerSnapshot { ConsumerSnapshot(applier.consumers, log: LogExtent(applier.broker)) }

    /// The number of client requests whose changes are proposed, but not applied yet.
    package var proposedCallCount: Int { session?.proposedCallCount ?? 0 }

    /// The state after all entries that this node has proposed. A rejected batch makes it unknown until the batches
    /// before it are applied.
    var latestState: ConsumerState? {
        if let proposed = session?.proposedState { return proposed }
        let earlier = previous?.leadership.since == node.leadingSince ? previous : nil
        let lastProposed = session?.lastProposed ?? earlier?.lastProposed ?? 0
        return applier.broker.appliedIndex >= lastProposed ? applier.consumers : nil
    }

    var copiedBytes: CopiedBytes { session?.copiedBytes ?? CopiedBytes() }
    var timeouts: LeaseTimeouts { session?.timeouts ?? LeaseTimeouts() }
    /// Describes a broken invariant of leasing; nil if all hold. Only the simulator and tests evaluate this.
    package var brokenInvariant: String? { session?.brokenInvariant }

    private var isUnused: Bool {
        guard held.isEmpty, session == nil, outbox.isEmpty, published.isEmpty else { return false }
        // Asking the consumer state copies it.
        return !applier.hasRecords || applier.consumers.isEmpty
    }

    func handle(_ input: ConsumerInput) {
        switch input {
        case .call(let call):
            if held.count < settings.heldMax { held.append(call) } else { call.completion(.notAccepted(.overloaded)) }
        case .cancelLease(let id):
            session?.cancelLease(id)
            if let position = held.firstIndex(where: { $0.id == id && $0.lease != nil }) {
                held.remove(at: position).completeEmpty()
            } else if let position = held.firstIndex(where: { $0.nextID == id }) {
                held[position].detachNext(at: now)?.completeEmpty()
            }
        case .delivered(let stamps): session?.confirmDelivery(of: stamps)
        case .withdrawn(let report, let completion): completion(release(report))
        case .released(let report): outbox.remove(report)
        case .inspect(let completion): completion(snapshot)
        case .countWaiters(let name, let completion): completion(session?.waiterCount(of: name) ?? 0)
        case .candidates(let token, let candidates): session?.completeRead(token, with: candidates)
        case .readFailed(let token, let reason): session?.failRead(token, reason)
        }
    }

    /// Releases the leases that another node has withdrawn. Returns whether their end is already committed.
    package func release(_ report: [WithdrawnLeases]) -> Bool { session?.release(report) ?? false }

    /// Call this before the turn's writes are sent, so that their leases share the append.
    func leaseProposed() { session?.leaseProposed() }

    /// Decides this turn's requests and timers. Returns whether it stepped the Raft node.
    func endTurn() -> Bool {
        guard !isUnused else { return false }
        seen = applier.broker.appliedIndex
        if published.index != seen, now >= nextPublication {
            published = (seen, applier.consumers.isEmpty)
            nextPublication = now + Self.publicationInterval
            shell.publish(snapshot)
        }
        if session?.isOver == true { endSession() }
        if session == nil { startSession() }
        let hasStepped = session?.run(&held) ?? false
        if session?.isAvailable ?? (requests.peers.otherPrimary != nil) { lastAvailable = now }
        held.removeAll { call in
            guard let reason = reasonToRefuse(call) else { return false }
            call.completion(.notAccepted(reason))
            return true
        }
        return reportWithdrawals() || hasStepped
    }

    /// Asks the primary, which may be this node, to release withdrawn leases. Returns whether this may have stepped the
    /// Raft node.
    private func reportWithdrawals() -> Bool {
        guard let report = outbox.takeReport(at: now) else { return false }
        if let primary = requests.peers.otherPrimary {
            shell.reportWithdrawn(report, to: primary)
            return false
        }
        if release(report) { outbox.remove(report) }
        return session != nil
    }

    var nextDeadline: Instant {
        guard !isUnused else { return .never }
        guard seen == applier.broker.appliedIndex, session?.isOver != true else { return now }
        let next = min(session?.nextDeadline ?? .never, published.index == seen ? .never : nextPublication)
        return held.reduce(min(next, outbox.nextDeadline)) { min($0, $1.holdUntil) }
    }

    /// Reports a carry that was just appended to the log.
    func remove(_ carry: Carry) { session?.remove(Removal(carry)) }

    func rejectAll() {
        endSession()
        for call in held { call.completion(.notAccepted(.stopping)) }
        held = []
    }

    /// Starts a session, once the applied state includes every record in the log.
    private func startSession() {
        guard let since = node.leadingSince, !requests.awaitsMembers else { return }
        let earlier = previous?.leadership.since == since ? previous : nil
        guard seen >= max(earlier?.lastProposed ?? since.rawValue, requests.retention.lastRemoval) else {
            return
        }
        session = ConsumerSession(
            requests,
            leadership: earlier?.leadership ?? .init(since: since, lastInheritedStamp: applier.broker.latestStamp),
            lastRead: previous?.lastRead ?? 0,
            lastAvailable: lastAvailable,
            outbox: outbox
        )
    }

    private func endSession() {
        guard let ended = session else { return }
        previous = (ended.leadership, ended.lastProposed, ended.lastRead)
        session = nil
        held = ended.end().map { $0.heldAgain(at: now) } + held
    }

    private func reasonToRefuse(_ call: ConsumerCall) -> NotAccepted? {
        if let primary = requests.peers.otherPrimary { return .notPrimary(primary) }
        return requests.reasonNotToHold(until: call.holdUntil)
    }
}

extension Instant {
    static let never = Instant(nanoseconds: .max)
}
