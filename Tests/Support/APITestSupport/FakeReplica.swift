import Synchronization
import TandemConsumers
package import TandemMessageQueries
import TandemQueueAPI
package import TandemRaft
package import TandemReplica
package import TandemRetention

@testable package import TandemBroker
@testable package import TandemNodeRuntime

/// A replica whose outcomes a test sets. It completes requests immediately, on the caller's thread.
package final class FakeReplica: QueueReplica {
    package struct Proposal: Equatable {
        package var payloads: [[UInt8]]
        package var key: IdempotencyKey?
        package var copies: Int

        package init(payloads: [[UInt8]], key: IdempotencyKey? = nil, copies: Int) {
            self.payloads = payloads
            self.key = key
            self.copies = copies
        }
    }

    package struct State {
        package var status = ReplicaStatus(nodeID: "a", url: "http://127.0.0.1:12345", kind: .voter, role: .leader)
        /// The stored messages, in order. `propose` appends to them.
        package var messages: [Message] = []
        /// The outcomes of the next writes. Later ones are committed.
        package var writeOutcomes: [WriteOutcome] = []
        /// The outcomes of the next reads. Later ones are readable through the applied index.
        package var readOutcomes: [ReadOutcome] = []
        /// The results of the next calls to `awaitPrimary`. Later ones find no primary.
        package var primaries: [Primary?] = []
        /// The outcomes of the next leadership transfers. Later ones succeed, with the target or else `b`.
        package var transferOutcomes: [TransferOutcome] = []
        /// The outcomes of the next promotions. Later ones succeed without loss.
        package var promotionOutcomes: [PromotionOutcome] = []
        /// The outcomes of the next membership changes. Later ones succeed.
        package var membershipOutcomes: [MembershipOutcome] = []
        /// The outcomes of the next retention changes and revocations. Later ones succeed.
        package var directiveOutcomes: [DirectiveOutcome] = []
        /// With nil, `backup` never completes.
        package var backupOutcome: BackupOutcome? = .busy
        /// The position of the message index; nil if it has every applied entry.
        package var indexedThrough: UInt64?
        /// If true, `propose` never completes.
        package var isSilent = false
        /// Replaces the wall clock.
        package var time: Timestamp?
        /// What `time` becomes after each of the next counts.
        package var timesAfterCounts: [Timestamp] = []
        /// What `messages` becomes after each of the next counts.
        package var messagesAfterCounts: [[Message]] = []
        package var readFailure: ReadFailure?
        package var pageReadings: [MessageQuery] = []
        /// If set, replaces the page that would be built from `messages`.
        package var page: QueryResult?
        /// If set, `page` adds its completion here instead of calling it.
        package var heldPages: [@Sendable (Result<QueryResult, ReadFailure>) -> Void]?
        /// How many ids one count checks.
        package var countBudget: UInt64?
        /// If true, a count finds a message at every id, without reading any.
        package var countsEveryID = false
        package var peerResponse = PeerHTTPResponse.answer(Array("{}".utf8), sender: "b")

        package var consumers = FakeConsumers()
        package var proposals: [Proposal] = []
        package var awaited: [NodeID?] = []
        package var transfers: [NodeID?] = []
        package var promotions: [Promotion] = []
        package var changes: [MembershipChange] = []
        package var retentions: [RetentionPolicy] = []
        package var revocations = KnownRevocations(isComplete: true)
        package var refusals: [NodeID] = []
        package var ended: [NodeID] = []
        package var peerRequests: [String] = []
        /// The ids stored under each key.
        package var keys: [IdempotencyKey: ClosedRange<UInt64>] = [:]
        package var subscribers: [Int: (filter: MessageFilter, receive: @Sendable (FeedEvent) -> Void)] = [:]
        package var lastSubscriber = 0
        fileprivate var notified: UInt64 = 0

        /// Stands in for the index, so that measuring many mailboxes does not judge every message for each.
        func candidates(for query: MessageQuery) -> [Message] {
            guard let name = query.filter.recipient?.text, !query.allowsEncoded else { return messages }
            return query.filter == MessageFilter(recipient: name) ? messages.filter { $0.recipient == name } : messages
        }
    }

    let state: Mutex<State>

    package init() {
        var state = State()
        state.status.leader = Primary(id: "a", url: "http://127.0.0.1:12345")
        state.status.isReady = true
        state.status.sinceLeaderContactMilliseconds = 0
        state.status.members = ["a", "b"].map { id in
            ReplicaStatus.Member(id: NodeID(id), incarnation: 7, url: "http://\(id):1", kind: .voter)
        }
        self.state = Mutex(state)
    }

    package var time: Timestamp { read(\.time) ?? Timestamp(millisecondsSinceEpoch: Clocks.wallMilliseconds()) }

    package func update(_ change: (inout State) -> Void) { state.withLock { change(&$0) } }

    package func read<Value: Sendable>(_ read: (State) -> Value) -> Value { state.withLock { read($0) } }

    /// Makes this node a backup of `primary`.
    package func follow(_ primary: Primary) {
        update { state in
            state.status.role = .follower
            state.status.leader = primary
        }
    }

    /// Stores a message under the next id.
    package func store(from sender: String = "alice", to recipient: String = "bob", _ content: String) {
        let message = state.withLock { state in
            let id = (state.messages.last?.id ?? 0) + 1
            let message = Message(
                id: id,
                sender: sender,
                recipient: recipient,
                content: content,
                hlc: Self.stamp(of: id)
            )
            state.messages.append(message)
            state.status.appliedIndex = id
            return message
        }
        var groups = MessageFeed.Groups()
        for (number, (filter, receive)) in read(\.subscribers) {
            let subscriber = MessageFeed.Subscriber(id: UInt64(number), filter: filter, from: 0, since: .zero) {
                receive(filter.since.map($0.droppingMessages) ?? $0)
            }
            groups.add(subscriber)
        }
        _ = groups.tell([message], through: message.id, at: time)
        update { $0.notified = message.id }
    }

    /// Sends an event to all subscribers.
    package func tell(_ news: FeedEvent) {
        for (_, receive) in read(\.subscribers).values { receive(news) }
    }

    /// 2023-11-14T22:13:20.000Z plus `id` milliseconds.
    package static func stamp(of id: UInt64) -> HybridTimestamp {
        HybridTimestamp(rawValue: (1_700_000_000_000 + id) << 16)
    }

    // MARK: ReplicaService

    package var status: ReplicaStatus { read(\.status) }
    package var readStatus: ReadStatus { ReadStatus(status) }
    package var indexedThrough: UInt64 { read { $0.indexedThrough ?? $0.status.appliedIndex } }

    package func measuredStatus() -> ReplicaStatus { status }

    package func backup(hold: Duration, isStale: Bool, completion: @escaping @Sendable (BackupOutcome) -> Void) {
        if let outcome = state.withLock({ $0.backupOutcome }) { completion(outcome) }
    }

    package func read(hold: Duration, completion: @escaping @Sendable (ReadOutcome) -> Void) {
        completion(
            state.withLock { state in
                state.readOutcomes.isEmpty
                    ? .readable(through: state.status.appliedIndex) : state.readOutcomes.removeFirst()
            }
        )
    }

    package func whenApplied(_ index: UInt64, within limit: Duration, completion: @escaping @Sendable (Bool) -> Void) {
        completion(read { $0.status.appliedIndex >= index })
    }

    package func awaitPrimary(
        otherThan former: NodeID?,
        within limit: Duration,
        completion: @escaping @Sendable (Primary?) -> Void
    ) {
        completion(
            state.withLock { state in
                state.awaited.append(former)
                return state.primaries.isEmpty ? nil : state.primaries.removeFirst()
            }
        )
    }

    package func transferLeadership(
        to target: NodeID?,
        completion: @escaping @Sendable (TransferOutcome) -> Void
    ) {
        completion(
            state.withLock { state in
                state.transfers.append(target)
                return state.transferOutcomes.isEmpty
                    ? .transferred(to: target ?? "b") : state.transferOutcomes.removeFirst()
            }
        )
    }

    package func promote(
        in epoch: UInt64,
        acceptsLoss: Bool,
        completion: @escaping @Sendable (PromotionOutcome) -> Void
    ) {
        completion(
            state.withLock { state in
                state.promotions.append(Promotion(epoch: epoch, id: 0, acceptsLoss: acceptsLoss))
                return state.promotionOutcomes.isEmpty
                    ? .promoted(epoch: epoch + 1, mayLackAfter: nil) : state.promotionOutcomes.removeFirst()
            }
        )
    }

    package func changeMembership(
        _ change: MembershipChange,
        completion: @escaping @Sendable (MembershipOutcome) -> Void
    ) {
        completion(
            state.withLock { state in
                state.changes.append(change)
                return state.membershipOutcomes.isEmpty
                    ? .changed(index: 9) : state.membershipOutcomes.removeFirst()
            }
        )
    }

    package func stub(at id: UInt64, completion: @escaping @Sendable (Result<KeyStub?, ReadFailure>) -> Void) {
        completion(.success(nil))
    }

    package func retain(_ change: RetentionChange, completion: @escaping @Sendable (DirectiveOutcome) -> Void) {
        completion(
            state.withLock { state in
                guard state.directiveOutcomes.isEmpty else { return state.directiveOutcomes.removeFirst() }
                switch change {
                case .policy(let policy, let options):
                    state.retentions.append(policy)
                    state.status.retention = policy
                    state.status.compaction.apply(options)
                case .updatePolicy(let options, let update):
                    state.status.retention = update(state.status.retention)
                    state.retentions.append(state.status.retention)
                    state.status.compaction.apply(options)
                case .setRule(let rule): state.status.compaction.set(rule, at: 0)
                case .updateRule(let name, let update):
                    do {
                        state.status.compaction.set(try update(state.status.compaction.rules[name]), at: 0)
                    } catch {
                        return .refused(.rejected(UpdateRejection(error)))
                    }
                case .removeRule(let name): state.status.compaction.removeRule(name, at: 0)
                }
                return .set
            }
        )
    }

    package var revocations: KnownRevocations { read(\.revocations) }

    package func revoke(_ revocation: Revocation, completion: @escaping @Sendable (DirectiveOutcome) -> Void) {
        completion(
            state.withLock { state in
                guard state.directiveOutcomes.isEmpty else { return state.directiveOutcomes.removeFirst() }
                state.revocations.list.add(revocation)
                return .set
            }
        )
    }

    package func connectionEnded(with peer: NodeID) { update { $0.ended.append(peer) } }

    package func connectionRefused(by peer: NodeID) { update { $0.refusals.append(peer) } }

    package func message(id: UInt64, completion: @escaping @Sendable (Result<Message?, ReadFailure>) -> Void) {
        let (failure, message) = read { state in (state.readFailure, state.messages.first { $0.id == id }) }
        completion(failure.map { .failure($0) } ?? .success(message))
    }

    package func subscribe(
        to filter: MessageFilter,
        _ receive: @escaping @Sendable (FeedEvent) -> Void
    ) -> MessageSubscription {
        let (number, applied) = state.withLock { state in
            state.lastSubscriber += 1
            state.subscribers[state.lastSubscriber] = (filter, receive)
            return (state.lastSubscriber, state.status.appliedIndex)
        }
        receive(.stored(through: applied))
        return MessageSubscription { [self] in
            read(\.notified)
        } end: { [self] in
            update { $0.subscribers[number] = nil }
        }
    }

    package func place(
        before moment: Timestamp,
        through index: UInt64,
        completion: @escaping @Sendable (Result<UInt64, ReadFailure>) -> Void
    ) {
        completion(.success(read { $0.messages.last { $0.timestamp < moment && $0.id <= index }?.id ?? 0 }))
    }

    package func page(_ query: MessageQuery, completion: @escaping @Sendable (Result<QueryResult, ReadFailure>) -> Void)
    {
        let now = query.time ?? time
        let result = state.withLock { state -> Result<QueryResult, ReadFailure>? in
            state.pageReadings.append(query)
            state.heldPages?.append(completion)
            guard state.heldPages == nil else { return nil }
            if let failure = state.readFailure { return .failure(failure) }
            if let page = state.page { return .success(page) }
            let messages = state.candidates(for: query)
            return Result { try Self.page(query, of: messages, at: now) }.mapError { .storage("\($0)") }
        }
        if let result { completion(result) }
    }

    /// Offers encoded payloads as a node does, so that the tests take the same shortcuts in matching.
    private static func page(_ query: MessageQuery, of messages: [Message], at now: Timestamp) throws -> QueryResult {
        var page = PageBuilder(query: query, now: now)
        let isAscending = query.order == .ascending
        for message in isAscending ? messages : messages.reversed() {
            guard !page.isDone, page.remaining?.contains(message.id) == true else { continue }
            var draft = Draft(copying: message)
            draft.extras = message.extras
            let payload = Command.message(draft, hlc: message.hlc).payload
            _ = try page.offer(payload, id: message.id)
        }
        if !page.isDone { page.skip(to: isAscending ? query.through : query.after) }
        return page.page
    }

    /// The only conversation is that of the latest matching message.
    package func conversations(
        _ query: ConversationQuery,
        completion: @escaping @Sendable (Result<ConversationResult?, ReadFailure>) -> Void
    ) {
        if let failure = read({ $0.readFailure }) { return completion(.failure(failure)) }
        var result = ConversationResult(position: query.through)
        if let latest = read({ $0.messages.last { query.filter.matches($0) } }) {
            result.conversations = [.init(name: ExactText(latest.sender), latest: latest, seen: 0)]
        }
        completion(.success(result))
    }

    package func handleRPC(
        path: String,
        body: [UInt8],
        digest: String?,
        respond: @escaping @Sendable (PeerHTTPResponse) -> Void
    ) {
        respond(
            state.withLock { state in
                state.peerRequests.append(path)
                return state.peerResponse
            }
        )
    }
}
