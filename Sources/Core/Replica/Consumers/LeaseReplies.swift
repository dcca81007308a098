import DequeModule
import TandemBroker
import TandemConsumers
import TandemRaft

/// The replies that grant or extend leases, from their proposal until they are sent.
///
/// Each one is sent in time, or sent with restarted leases, or withdrawn. A slow commit therefore takes no time from a
/// worker, and a commit that this node does not see holds no job.
final class LeaseReplies: ReplicaComponent {
    struct Reply {
        let call: ConsumerCall
        fileprivate(set) var result: ConsumerResult
        fileprivate let consumer: ExactText
        /// When the leases were proposed, or last restarted.
        fileprivate var proposedAt: Instant
        /// How much of their time the leases may lose while the reply waits.
        fileprivate let delayMax: Duration
        /// The time that the last restart added to the leases for its own commit; nil if they were never restarted.
        fileprivate var margin: Duration?

        /// False for a lease of no duration, which must leave its job available to other workers.
        fileprivate var holdsJobs: Bool {
            guard case .leased = result else { return true }
            return delayMax > .zero
        }
    }

    /// A reply that is committed, but whose leases have lost too much of their time.
    struct Late {
        fileprivate let id: UInt64
        fileprivate let copies: Int
        /// The time that the restart must add to the leases for its own commit.
        let margin: Duration
    }

    let context: ReplicaContext
    private let dispatcher: ConsumerDispatcher
    private let outbox: WithdrawalOutbox
    /// By the id of the request.
    private var unsent: [UInt64: Reply] = [:]
    private var late: Deque<Late> = []
    /// The late replies that wait until their restart is applied, each with the index of that record.
    private var restarting: Deque<(late: Late, index: UInt64)> = []

    /// A reply is late once this part of its lease has passed.
    private static let delayDivisor = 10
    /// How long a reply may hold its jobs while it waits for one commit, or for extra copies.
    private static let waitMax = Duration.seconds(10)

    init(_ context: ReplicaContext, dispatcher: ConsumerDispatcher, outbox: WithdrawalOutbox) {
        self.context = context
        self.dispatcher = dispatcher
        self.outbox = outbox
        dispatcher.watchUnsentReplies { [unowned self] in unsentLeases }
    }

    var hasLateReply: Bool { !late.isEmpty }

    /// Ignores a result without leases.
    func add(_ result: ConsumerResult, for call: ConsumerCall) {
        guard let until = result.endOfLeases, case .consumer(let name, _, _) = call.request else { return }
        let delayMax = dispatcher.leaseTime(until: until) / Self.delayDivisor
        unsent[call.id] = Reply(call: call, result: result, consumer: name, proposedAt: now, delayMax: delayMax)
    }

    /// Handles the outcome of a reply's proposal, unless the reply was withdrawn.
    func complete(_ id: UInt64, with outcome: ConsumerOutcome) {
        guard case .success(_, let copies) = outcome else {
            // The leases may be committed, although their extra copies can't be confirmed.
            withdraw(id)?.completion(outcome)
            return
        }
        guard let reply = unsent[id] else { return }
        let delay = now.since(reply.proposedAt)
        let isLate = delay > reply.delayMax + (reply.margin ?? .zero)
        guard isLate, reply.holdsJobs else { return send(outcome, for: id) }
        // One slow commit may be a pause. After two in a row, expect the next one to take as long.
        let hasRestarted = reply.margin != nil
        late.append(Late(id: id, copies: copies, margin: hasRestarted ? delay : .zero))
    }

    /// The next reply whose leases must be restarted. The caller passes it to `awaitRestart`.
    func takeLateReply() -> (reply: Reply, late: Late)? {
        while let next = late.popFirst() {
            if let reply = unsent[next.id] { return (reply, next) }
        }
        return nil
    }

    /// Holds a late reply until the entry at `index` is applied. A reply that has no leases left is sent at once.
    func awaitRestart(of late: Late, as result: ConsumerResult, at index: UInt64) {
        guard result.endOfLeases != nil else { return send(.success(result, copies: late.copies), for: late.id) }
        unsent[late.id]?.result = result
        unsent[late.id]?.proposedAt = now
        unsent[late.id]?.margin = late.margin
        restarting.append((late, index))
    }

    /// Sends the replies whose restart is applied, unless they are late again.
    func completeRestarts(through applied: UInt64) {
        while let (late, index) = restarting.first, index <= applied {
            restarting.removeFirst()
            guard let reply = unsent[late.id] else { continue }
            complete(late.id, with: .success(reply.result, copies: late.copies))
        }
    }

    private func send(_ outcome: ConsumerOutcome, for id: UInt64) {
        unsent.removeValue(forKey: id)?.call.completion(outcome)
    }

    /// Ensures that a reply is never sent, and that its jobs return to their queue. The caller completes the request.
    func withdraw(_ id: UInt64) -> ConsumerCall? {
        guard let reply = unsent.removeValue(forKey: id) else { return nil }
        if case .leased(let deliveries) = reply.result {
            let ids = deliveries.map(\.lease.id)
            outbox.add(WithdrawnLeases(consumer: reply.consumer, stamp: deliveries[0].lease.stamp, ids: ids))
        }
        return reply.call
    }

    /// Like `withdraw`, but leaves the reply to an extension alone.
    func withdrawGrant(_ id: UInt64) -> ConsumerCall? { unsent[id]?.call.lease == nil ? nil : withdraw(id) }

    func withdrawAll() -> [ConsumerCall] { unsent.keys.sorted().compactMap(withdraw) }

    func refuseOverdue() {
        let overdue = unsent.filter { now.since($0.value.proposedAt) >= Self.waitMax }
        for id in overdue.keys.sorted() { withdraw(id)?.completion(.notAccepted(.overloaded)) }
    }

    private var unsentLeases: Set<Lease> {
        // A withdrawn lease waits for the next report. If it ran out meanwhile, it would cost an attempt.
        var found = Set(outbox.leases)
        for reply in unsent.values where reply.holdsJobs {
            if case .leased(let deliveries) = reply.result {
                found.formUnion(deliveries.map(\.lease))
            } else if case .consumer(_, .extend(let leases, _), _) = reply.call.request {
                found.formUnion(leases)
            }
        }
        return found
    }
}

extension ConsumerResult {
    /// When the leases end that this result grants or extends; nil if it has none.
    var endOfLeases: Timestamp? {
        switch self {
        case .leased(let deliveries): deliveries.first?.until
        case .extended(let until): until
        default: nil
        }
    }
}
