package import TandemBroker
package import TandemConsumers
import TandemCron
package import TandemRaft

/// How a consumer request ended.
package enum ConsumerOutcome: Sendable {
    /// Any change is applied on this node, and `copies` voters have it on disk.
    case success(ConsumerResult, copies: Int)
    case failure(ConsumerError)
    /// Nothing changed, and the request is safe to retry.
    case notAccepted(NotAccepted)
}

/// A lease request that accompanies another request to the same consumer, usually an ack.
///
/// It is decided directly after that request, so the two normally share a commit. It ends without messages if that
/// request is rejected or replayed. Once decided, the two complete independently and in any order.
package struct NextLease: Sendable {
    package let operation: ConsumerOperation
    package let completion: @Sendable (ConsumerOutcome) -> Void

    /// - Parameter operation: a valid `.lease`.
    package init(_ operation: ConsumerOperation, completion: @escaping @Sendable (ConsumerOutcome) -> Void) {
        self.operation = operation
        self.completion = completion
    }
}

/// A client's validated consumer request.
package struct ConsumerCall: Sendable {
    /// Unique in this process. Waiting lease requests are served in this order.
    let id: UInt64
    private(set) var request: ConsumerRequest
    /// Set only if the request stores messages.
    let key: IdempotencyKey?
    let copies: Int
    /// The node that has forwarded the request, if any.
    let forwarder: NodeID?
    /// When to refuse the request if no primary is known by then.
    package private(set) var holdUntil: Instant
    private(set) var hasAwaitedUsage = false
    private let hold: Duration
    private let handler: @Sendable (ConsumerOutcome) -> Void
    private var next: NextLease?
    package let messageCount: Int
    package let messageBytes: Int
    /// For a lease request, the consumer and the end of the wait.
    private(set) var lease: (consumer: ExactText, until: Instant)?

    /// - Parameter next: takes the id that follows `id`.
    package init(
        id: UInt64,
        request: ConsumerRequest,
        key: IdempotencyKey? = nil,
        copies: Int = 1,
        now: Instant,
        hold: Duration,
        next: NextLease? = nil,
        forwarder: NodeID? = nil,
        completion: @escaping @Sendable (ConsumerOutcome) -> Void
    ) {
        let sizes = request.messageSizes
        if case .consumer(let name, .lease(_, _, let wait, _), _) = request { lease = (name, now + wait) }
        self.id = id
        self.request = request
        self.key = sizes.isEmpty ? nil : key
        self.copies = copies
        self.hold = hold
        self.next = next
        self.forwarder = forwarder
        handler = completion
        holdUntil = now + hold
        messageCount = sizes.count
        messageBytes = sizes.reduce(0) { $0 + $1 + Entry.overhead }
    }

    /// - Parameter exists: whether there is a consumer with a name.
    func purpose(exists: (ExactText) -> Bool) -> Admission.Purpose { purpose(of: request, exists: exists) }

    /// A transaction needs as much space as its most demanding step.
    private func purpose(of transaction: SetupTransaction, exists: (ExactText) -> Bool) -> Admission.Purpose {
        let purposes: [Admission.Purpose] = transaction.steps.map { step in
            if case .request(let request) = step { purpose(of: request, exists: exists) } else { .record }
        }
        return [.messages, .followUp, .record].first(where: purposes.contains) ?? .release
    }

    private func purpose(of request: ConsumerRequest, exists: (ExactText) -> Bool) -> Admission.Purpose {
        switch request {
        case .setup(let transaction): purpose(of: transaction, exists: exists)
        // These add work instead of draining a queue, so they can't use the space that is reserved for workers.
        case .schedule, .consumer(_, .redriveMoved(_, discard: false, _), _), .consumer(_, .sendOnce, _): .messages
        case .recurring(let request) where request.setsActiveMessage: .messages
        case .consumer(let name, .set, _): exists(name) ? .record : .followUp
        case _ where messageCount > 0: .followUp
        // These only release messages, and an ack can't be written more often than leases are.
        case .consumer(_, .ack, _), .consumer(_, .remove, _), .consumer(_, .retire, _), .consumer(_, .purge, _):
            .release
        default: .record
        }
    }

    /// The same call, whose transaction the replica must try before it decides it.
    var requiringTrial: ConsumerCall {
        guard case .setup(var transaction) = request else { preconditionFailure("only a transaction has a trial") }
        transaction.isRehearsed = false
        var call = self
        call.request = .setup(transaction)
        return call
    }

    /// Renews the hold deadline, so that a long poll that outlived it still waits for the next primary.
    func heldAgain(at now: Instant) -> ConsumerCall {
        var call = self
        if let lease { call.holdUntil = max(holdUntil, min(now, lease.until) + hold) }
        return call
    }

    mutating func awaitUsage(now: Instant) { (holdUntil, hasAwaitedUsage) = (usageDeadline(now: now), true) }

    /// The id of the accompanying lease request, until it is detached.
    var nextID: UInt64? { next == nil ? nil : id + 1 }

    /// Turns the accompanying lease request into a call of its own, which the caller must complete.
    mutating func detachNext(at now: Instant) -> ConsumerCall? {
        guard case .consumer(let name, _, let isVisible) = request, let next = next.take() else { return nil }
        let lease = ConsumerRequest.consumer(name, next.operation, visible: isVisible)
        return ConsumerCall(
            id: id + 1,
            request: lease,
            copies: copies,
            now: now,
            hold: hold,
            forwarder: forwarder,
            completion: next.completion
        )
    }

    package func completion(_ outcome: ConsumerOutcome) {
        next?.completion(.success(.leased([]), copies: 1))
        handler(outcome)
    }

    /// Completes a lease request without messages.
    func completeEmpty() { completion(.success(.leased([]), copies: 1)) }
}

extension ConsumerCall: AdmittedWrite {
    /// Schedules are checked when they are due. Refusing the messages of an ack would make its job run again.
    var payloadsUnderQuota: [[UInt8]] {
        guard case .consumer(_, .sendOnce(let messages), _) = request else { return [] }
        return messages.map(\.payload)
    }
}

extension ConsumerRequest {
    /// The approximate size of each message that the request stores.
    @inline(__always) package var messageSizes: [Int] {
        switch self {
        case .schedule(let drafts), .consumer(_, .scheduling(let drafts, _), _):
            drafts.map { $0.draft.contentBytes + 2 * Draft.partyBytesMax }
        case .consumer(_, .ack(_, let send), _), .consumer(_, .ackThrough(_, _, let send, _), _): send.map(\.count)
        case .consumer(_, .redriveMoved(let copies, discard: false, _), _):
            copies.map { $0.contentBytes + 2 * Draft.partyBytesMax }
        case .consumer(_, .sendOnce(let messages), _): messages.map(\.payload.count)
        case .recurring(let request): request.messageBytes.map { [$0] } ?? []
        case .consumer, .hook, .cancelScheduled, .cancelSchedules, .deleteMessage, .deleteMessages, .setup: []
        }
    }
}

extension RecurringRequest {
    fileprivate var setsActiveMessage: Bool { if case .set(_, isPaused: false, _) = action { true } else { false } }
}

/// The inputs of a replica that concern consumers.
package enum ConsumerInput: Sendable {
    case call(ConsumerCall)
    case cancelLease(UInt64)
    /// A forwarding member has sent the leases with these stamps to their workers.
    case delivered([HybridTimestamp])
    /// A former primary asks this node to release leases. The completion tells whether their end is already committed.
    case withdrawn([WithdrawnLeases], @Sendable (Bool) -> Void)
    /// The result of `ReplicaShell.reportWithdrawn`.
    case released([WithdrawnLeases])
    /// Asks for the applied state.
    case inspect(@Sendable (ConsumerSnapshot?) -> Void)
    /// Asks how many lease requests of a consumer wait for messages.
    case countWaiters(ExactText, @Sendable (Int) -> Void)
    /// The result of `ReplicaShell.readCandidates`.
    case candidates(token: UInt64, Candidates)
    case readFailed(token: UInt64, NotAccepted)
}
