import Dispatch
import FoundationEssentials
import Synchronization
import TandemMessageQueries
import TandemSharedAPI
import TandemThreads

/// Reads one partition's stream from its leader.
///
/// NATS's faster ways to read are not authoritative. Any replica or mirror may answer a direct get, with or without a
/// batch, and an ephemeral consumer reads from any replica. A mirror can lack messages, and a replica can diverge.
final class StreamReader: Sendable {
    typealias Completion<Value> = @Sendable (Result<Value, ReadFailure>) -> Void

    enum Selector {
        case sequence(UInt64)
        case next(from: UInt64, subject: String)
        case last(subject: String)

        var body: [UInt8] {
            switch self {
            case .sequence(let sequence): Array(#"{"seq":\#(sequence)}"#.utf8)
            case .next(let sequence, let subject): Array(#"{"seq":\#(sequence),"next_by_subj":"\#(subject)"}"#.utf8)
            case .last(let subject): Array(#"{"last_by_subj":"\#(subject)"}"#.utf8)
            }
        }
    }

    private struct State {
        /// The latest reply.
        var info: StreamInfo?
        var isAvailable = false
        /// Why the stream is unsafe to use, according to the latest reply.
        var fault: String?
        var divergence: Divergence?
        var marks = RemovalMarks()
        /// The callers that arrived after the current request started, and so wait for the next one. Nil if no request
        /// is in flight.
        var waiting: [Completion<StreamInfo>]?
    }

    private struct Divergence {
        /// The leader when it was found. The messages of this server are those that readers have seen.
        let leader: String
        /// The comparisons since the last difference.
        var agreements = 0
    }

    /// After this many agreements in a row, diverged replicas count as repaired.
    private static let agreementsMin = 30
    /// The timeout for one reply, after which the request is retried.
    static let replyTimeout = Duration.seconds(2)
    /// Decodes large replies and runs their callers. On the thread that delivers all replies, that would delay the
    /// acknowledgements of writes. The permits bound its backlog.
    private static let largeReplyQueue = DispatchQueue(label: "tandem.large-replies")

    let partition: Partition
    private let wanted: StreamConfiguration
    let client: NATSClient
    /// Shared by all streams. It can mistake a slow server for a stuck one, so each stream also has a strict limit.
    let largeReplies: LargeReplyLimit
    private let ownLargeReplies = LargeReplyLimit(reclaims: false)
    let hold: Duration
    let proofs = Mutex(Proofs())
    private let state = Mutex(State())

    /// - Parameter hold: for how long a request is retried.
    init(_ partition: Partition, of count: Int, client: NATSClient, largeReplies: LargeReplyLimit, hold: Duration) {
        self.partition = partition
        wanted = StreamConfiguration(partition, of: count)
        self.client = client
        self.largeReplies = largeReplies
        self.hold = hold
    }

    /// The latest known state, unless the leader has failed to respond since, or the stream is unsafe.
    var knownInfo: StreamInfo? { state.withLock { $0.isAvailable && $0.fault == nil ? $0.info : nil } }

    /// The latest known state, also during an election.
    var latestInfo: StreamInfo? { state.withLock { $0.info } }

    /// The value of a removal mark that the stream needs, because its limits were removed.
    var unstoredMark: UInt64? { state.withLock { $0.marks.unstored } }

    /// Why the stream must not be used now.
    var fault: String? { state.withLock { $0.fault } }

    /// Set while the replicas are known to differ, even if the leader can still be used.
    var divergence: String? { state.withLock { $0.divergence == nil ? nil : divergenceText } }

    private var divergenceText: String {
        "The replicas of \(partition.stream) have diverged. Move its leader to the server with the right messages, "
            + "then lower the stream to one replica and raise it to three again."
    }

    var unavailability: String {
        guard client.isConnected else { return client.disconnection }
        return "The stream \(partition.stream) has no leader, or does not respond. Retry, or check /status."
    }

    /// Gets the stream's state from its leader. Concurrent callers share requests.
    func info(completion: @escaping Completion<StreamInfo>) {
        let isFirst = state.withLock { state in
            state.waiting?.append(completion)
            guard state.waiting == nil else { return false }
            state.waiting = []
            return true
        }
        if isFirst { requestInfo(for: [completion]) }
    }

    private func requestInfo(for callers: [Completion<StreamInfo>]) {
        markedInfo { [self] result in
            // A stream that was created again, or has lost its end, assigns the same sequence numbers again.
            if case .success(let info) = result, let previous = latestInfo,
                info.created != previous.created || info.state.lastSeq < previous.state.lastSeq
            {
                proofs.withLock { $0 = Proofs() }
            }
            let (next, fault) = state.withLock { state in
                let info = try? result.get()
                let next = state.waiting ?? []
                (state.info, state.isAvailable) = (info ?? state.info, info != nil)
                if let info { state.fault = self.fault(in: info, divergence: state.divergence) }
                state.waiting = next.isEmpty || info == nil ? nil : []
                return (next, state.fault)
            }
            let checked = result.flatMap { info in fault.map { .failure(.unavailable($0)) } ?? .success(info) }
            for caller in callers { caller(checked) }
            // On failure, also fail the callers that arrived meanwhile, so that they don't wait for a second timeout.
            guard case .success = result else { return next.forEach { $0(result) } }
            if !next.isEmpty { requestInfo(for: next) }
        }
    }

    /// Gets the stream's state, and its removal mark if messages are missing.
    private func markedInfo(completion: @escaping Completion<StreamInfo>) {
        askLeader("INFO", [], until: .now + hold, parse: \.info) { [self] result in
            guard case .success(let info) = result else { return completion(result) }
            guard state.withLock({ $0.marks.needsSearch(in: info) }) else {
                return completion(.success(state.withLock { $0.marks.apply(to: info) }))
            }
            lastMessage(of: partition.removalMark) { [self] result in
                let marked = result.map { stored in
                    state.withLock { state in
                        state.marks.record(stored.flatMap { RemovalMarks.Mark($0) }, in: info)
                        return state.marks.apply(to: info)
                    }
                }
                completion(marked)
            }
        }
    }

    private func fault(in info: StreamInfo, divergence: Divergence?) -> String? {
        do { try info.config.check(against: wanted) } catch {
            return "The partition is unsafe to use, because \(error)."
        }
        return divergence.flatMap { $0.leader == info.leader ? nil : divergenceText }
    }

    /// Compares the leader's last message with that of a random replica. A difference moves all later messages, so
    /// the last one reveals it.
    func compareReplicas() {
        guard let info = state.withLock({ $0.isAvailable ? $0.info : nil }), info.state.messages > 0 else { return }
        directGet(info.state.lastSeq) { [self] copy in
            guard let copy else { return }
            message(copy.sequence) { [self] result in
                guard let original = try? result.get() else { return }
                state.withLock { state in
                    guard original.stamp == copy.stamp else {
                        state.divergence = Divergence(leader: state.divergence?.leader ?? info.leader)
                        return
                    }
                    state.divergence?.agreements += 1
                    if state.divergence?.agreements == Self.agreementsMin { state.divergence = nil }
                }
            }
        }
    }

    /// Sends one `MSG.GET`. Its nil result can be an error of NATS: see `confirmNone`.
    ///
    /// - Parameter deadline: includes the wait for a permit, so that the read fails before its HTTP request times out.
    func get(_ selector: Selector, until deadline: MonotonicInstant, completion: @escaping Completion<StoredMessage?>) {
        // A mark is small, and the stream's state must not wait behind large reads.
        if case .last(let subject) = selector, subject == partition.removalMark {
            return leaderGet(selector, until: deadline, completion: completion)
        }
        acquirePermit { [self] release in
            guard let release else { return completion(.failure(.overloaded)) }
            leaderGet(selector, until: deadline) { result in
                let bytes = (try? result.get())?.data.count ?? 0
                // Release the permit asynchronously. Without a connection, each waiting read fails at once and releases
                // its own permit, so the calls would recurse.
                if case .failure = result { DispatchQueue.global().async { release(0) } } else { release(bytes) }
                completion(result)
            }
        }
    }

    /// Calls `start` with a permit for a large reply, or with nil if none becomes free in time.
    func acquirePermit(_ start: @escaping @Sendable (LargeReplyLimit.Release?) -> Void) {
        let deadline: MonotonicInstant = .now + max(hold, Self.replyTimeout)
        ownLargeReplies.acquire(until: deadline) { [self] own in
            guard let own else { return start(nil) }
            largeReplies.acquire(until: deadline) { shared in
                guard let shared else {
                    own(0)
                    return start(nil)
                }
                start { bytes in
                    shared(bytes)
                    own(bytes)
                }
            }
        }
    }

    /// Gets a message that was just stored with this data. Any replica will do if it has the same data.
    func readBack(_ sequence: UInt64, data: [UInt8], completion: @escaping Completion<StoredMessage?>) {
        guard data.count < LargeReplyLimit.largeBytes else { return message(sequence, completion: completion) }
        directGet(sequence) { [self] copy in
            if copy?.data == data { return completion(.success(copy)) }
            // A small message needs no permit, so a send does not wait behind large reads.
            leaderGet(.sequence(sequence), until: .now + hold, completion: completion)
        }
    }

    private func leaderGet(
        _ selector: Selector,
        until deadline: MonotonicInstant,
        completion: @escaping Completion<StoredMessage?>
    ) {
        askLeader("MSG.GET", selector.body, until: deadline, parse: \.stored, completion: completion)
    }

    private func directGet(_ sequence: UInt64, completion: @escaping @Sendable (StoredMessage?) -> Void) {
        let body = Selector.sequence(sequence).body
        client.request(partition.directGet, body, until: .now + Self.replyTimeout / 4) { [self] in
            completion((try? $0.get()).flatMap { StoredMessage(direct: $0, of: partition) })
        }
    }

    func askLeader<Value: Sendable>(
        _ operation: String,
        _ body: [UInt8],
        until deadline: MonotonicInstant,
        parse: @escaping @Sendable (APIReply) -> Value?,
        completion: @escaping Completion<Value>
    ) {
        let finish: @Sendable ([UInt8]?) -> Void = { [self] reply in
            if let value = reply.flatMap(APIReply.init(apiJSON:)).flatMap(parse) { return completion(.success(value)) }
            guard .now < deadline else { return completion(.failure(.unavailable(unavailability))) }
            DispatchQueue.global().asyncAfter(deadline: .now() + NATSClient.retryPause) { [self] in
                askLeader(operation, body, until: deadline, parse: parse, completion: completion)
            }
        }
        client.request("$JS.API.STREAM.\(operation).\(partition.stream)", body, until: .now + Self.replyTimeout) {
            if case .failure(.overloaded) = $0 { return completion(.failure(.overloaded)) }
            let reply = try? $0.get().data
            guard (reply?.count ?? 0) >= LargeReplyLimit.largeBytes else { return finish(reply) }
            // Shed the reads that would time out anyway, so that their callers get 503 and later ones succeed.
            let latestStart = deadline + Self.replyTimeout / 2
            Self.largeReplyQueue.async { .now < latestStart ? finish(reply) : completion(.failure(.overloaded)) }
        }
    }
}

extension StreamReader {
    var unavailable: Problem { Problem(.engineUnavailable, fault ?? unavailability) }

    func info() async throws(Problem) -> StreamInfo { try await value { info(completion: $0) } }

    func message(_ sequence: UInt64, orNextOf subject: String? = nil) async throws(Problem) -> StoredMessage? {
        try await value { message(sequence, orNextOf: subject, completion: $0) }
    }

    func messageCount(of mailbox: Mailbox) async throws(Problem) -> UInt64 {
        do { return try await count(of: mailbox.subject, until: .now).count } catch { throw problem(for: error) }
    }

    func lastMessage(of subject: String) async throws(Problem) -> StoredMessage? {
        try await value { lastMessage(of: subject, completion: $0) }
    }

    /// A new leader reports unapplied messages as missing, so this trusts only one that has applied the message.
    func messageUnlessDeleted(_ sequence: UInt64) async throws(Problem) -> StoredMessage? {
        if let stored = try await message(sequence) { return stored }
        let before = try await info()
        if let stored = try await message(sequence) { return stored }
        let after = try await info()
        guard sequence <= before.state.lastSeq, before.leader == after.leader else { throw unavailable }
        return nil
    }

    private func value<Value: Sendable>(of read: (@escaping Completion<Value>) -> Void) async throws(Problem) -> Value {
        try await result(of: read).mapError(problem(for:)).get()
    }

    func result<Value: Sendable>(of read: (@escaping Completion<Value>) -> Void) async -> Result<Value, ReadFailure> {
        await withCheckedContinuation { continuation in read { continuation.resume(returning: $0) } }
    }

    private func problem(for failure: ReadFailure) -> Problem {
        guard case .unavailable(let reason) = failure else { return unavailable }
        return Problem(.engineUnavailable, reason)
    }
}
