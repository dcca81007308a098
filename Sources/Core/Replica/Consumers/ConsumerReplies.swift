import DequeModule
import TandemConsumers
import TandemRaft

/// Delays each reply until the state on which it is based is committed.
struct ConsumerReplies {
    typealias Decided = (call: ConsumerCall, result: Result<ConsumerResult, ConsumerError>)

    let leases: LeaseReplies
    private let requests: RequestCoordinator
    /// Replies to requests that changed nothing. Each has the last proposed index at the time of its decision.
    private var unconfirmed: Deque<(decided: Decided, index: UInt64)> = []

    init(_ requests: RequestCoordinator, leases: LeaseReplies) {
        self.requests = requests
        self.leases = leases
    }

    var count: Int { unconfirmed.count }
    var unconfirmedCalls: [ConsumerCall] { unconfirmed.map(\.decided.call) }

    mutating func hold(_ replies: [Decided], until index: UInt64) { unconfirmed += replies.map { ($0, index) } }

    /// Starts a read barrier for the replies whose entries are applied, to prove that this node is still the primary.
    mutating func confirm(applied: UInt64) {
        var ready: [Decided] = []
        while let first = unconfirmed.first, first.index <= applied { ready.append(unconfirmed.removeFirst().decided) }
        if !ready.isEmpty { requests.context.step(.read(ticket(for: ready))) }
    }

    /// Replies to a retried request, whose idempotency key already belongs to these entries.
    func replay(_ ids: ClosedRange<UInt64>, to call: ConsumerCall) {
        let indexes = LogIndex(ids.lowerBound)...LogIndex(ids.upperBound)
        requests.awaitCopies(of: indexes, (call, .success(.repeated(ids: ids))), leases)
    }

    /// The ticket for the proposal or read barrier that the replies wait for.
    func ticket(for replies: [Decided]) -> Ticket {
        for case (let call, .success(let result)) in replies { leases.add(result, for: call) }
        return requests.register(
            .callback { [unowned requests, weak leases] outcome in
                for reply in replies { requests.complete(reply, after: outcome, leases) }
            }
        )
    }
}

extension RequestCoordinator {
    /// - Parameter leases: nil once the session has ended, which has withdrawn its replies with leases.
    fileprivate func complete(_ reply: ConsumerReplies.Decided, after result: RequestResult, _ leases: LeaseReplies?) {
        let call = reply.call
        let outcome: ConsumerOutcome
        switch (result, reply.result) {
        case (.rejected(_, let rejection), _): outcome = .notAccepted(NotAccepted(rejection) ?? notPrimary)
        case (.overwritten, _), (.transferred, _): outcome = .notAccepted(.overwritten)
        case (_, .failure(let error)): outcome = .failure(error)
        case (.committed(_, let indexes, let copies), .success(let value)):
            guard copies >= call.copies else { return awaitCopies(of: indexes, reply, leases) }
            outcome = .success(value, copies: copies)
        case (.readable(_, let index), .success(let value)):
            guard call.copies <= 1 else { return awaitCopies(of: index...index, reply, leases) }
            outcome = .success(value, copies: 1)
        }
        guard case .success(let value) = reply.result, value.endOfLeases != nil else { return call.completion(outcome) }
        leases?.complete(call.id, with: outcome)
    }

    /// Each request waits separately for extra copies, so that it does not delay the others in its batch.
    fileprivate func awaitCopies(
        of indexes: ClosedRange<LogIndex>,
        _ reply: ConsumerReplies.Decided,
        _ leases: LeaseReplies?
    ) {
        // Don't reply on a former primary. It can't count copies, so the outcome stays unknown.
        guard context.node.role == .leader else { return }
        let ticket = register(.callback { [unowned self, weak leases] in complete(reply, after: $0, leases) })
        context.step(.confirm(ticket, indexes, copies: reply.call.copies))
        needsTurn = true
    }
}
