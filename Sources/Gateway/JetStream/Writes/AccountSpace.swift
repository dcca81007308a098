import Consumers
import HTTPAPI
import Messaging
import Synchronization
import TandemThreads

/// Keeps the end of the NATS account's storage free, because a job must store its result or its dead letter before it
/// can be acknowledged and removed.
final class AccountSpace: Sendable {
    /// The raw value is the percentage of the account up to which there is space for it.
    enum Purpose: Int {
        /// Keeping handled jobs for all of `removeHandled`.
        case history = 85
        case newMessage = 90
        /// Starting a job that wants a result. The margin up to `outcome` is for the jobs that are running.
        case firstAttempt = 95
        /// Retries go first, because the oldest open jobs are among them.
        case retry = 96
        /// A result or a dead letter.
        case outcome = 97
        /// The outcome of a queue's oldest open job, which holds back the removal of all later ones.
        case oldestOutcome = 100
    }

    /// The reply to `$JS.API.INFO`, or one of its tiers.
    private struct Account: Decodable {
        struct Limits: Decodable {
            let maxStorage: Int
        }

        let storage: Int
        let limits: Limits
        let tiers: [String: Account]?
        let error: APIReply.Failure?
    }

    /// Sizes count every replica, as NATS does.
    private struct State {
        /// Nil until NATS has responded, and not positive if there is none.
        var limit: Int?
        var replicas = 3
        var accountBytes = 0
        var measuredBytes = 0
        /// What this gateway has admitted since the latest complete measurement began.
        var admittedBytes = 0
        /// The size of the latest new message, if it was refused.
        var refusedBytes = 0
        var nextRequest = MonotonicInstant.now
        var backoff: Duration = .seconds(1)

        func fits(_ bytes: Int, _ purpose: Purpose) -> Bool {
            guard let limit, limit > 0 else { return true }
            return measuredBytes + admittedBytes + bytes <= limit / 100 * purpose.rawValue
        }
    }

    static let shortage = Problem(
        .diskFull,
        "The NATS account is nearly full, and the rest is reserved for the results and dead letters of accepted jobs. "
            + "Run workers, shorten removeHandled, or raise the account's max_file."
    )
    private static let operation: String = "$JS.API.INFO"
    private static let backoffMax: Duration = .seconds(600)

    private let client: NATSClient
    private let state = Mutex(State())

    init(client: NATSClient) { self.client = client }

    /// Counts the publication as stored, if it fits.
    func admit(_ publication: Publication, as purpose: Purpose) -> Bool {
        let size = publication.storedBytes
        return state.withLock { state in
            let bytes = size * state.replicas
            let fits = state.fits(bytes, purpose)
            if fits { state.admittedBytes += bytes }
            if purpose == .newMessage { state.refusedBytes = fits ? 0 : bytes }
            return fits
        }
    }

    func hasSpace(for purpose: Purpose) -> Bool { state.withLock { $0.fits(0, purpose) } }

    var needsCleanup: Bool { !hasSpace(for: .history) || problem != nil }

    var problem: String? { state.withLock { $0.fits($0.refusedBytes, .newMessage) } ? nil : Self.shortage.detail }

    var warning: String? {
        guard let limit = state.withLock({ $0.limit }) else {
            return "NATS has not reported the account's storage, so no space is reserved for accepted jobs. "
                + "Check that its user may publish to \(Self.operation)."
        }
        guard limit <= 0 else { return nil }
        return "The NATS account has no storage limit, so a server stops JetStream once its disk or max_file_store is "
            + "full. Set max_file for the account."
    }

    /// Asks for the account's usage. Measurements must not overlap.
    ///
    /// - Returns: the admitted bytes that this measurement will include.
    func beginMeasurement(completion: @escaping @Sendable () -> Void) -> Int {
        let (admitted, nextRequest) = state.withLock { ($0.admittedBytes, $0.nextRequest) }
        guard nextRequest <= .now else {
            completion()
            return admitted
        }
        client.request(Self.operation, until: .now + StreamReader.replyTimeout) { [self] result in
            record((try? result.get()).flatMap { Account(apiJSON: $0.data) })
            completion()
        }
        return admitted
    }

    /// The servers share an account's usage with a delay, whereas the streams' leaders know their sizes exactly.
    func endMeasurement(including admitted: Int, streams: [StreamInfo]) {
        let streamBytes = streams.reduce(0) { $0 + Int(clamping: $1.state.bytes) * $1.config.numReplicas }
        state.withLock { state in
            state.replicas = streams.first?.config.numReplicas ?? state.replicas
            state.measuredBytes = max(state.accountBytes, streamBytes)
            state.admittedBytes -= admitted
        }
    }

    private func record(_ account: Account?) {
        state.withLock { state in
            guard let account, account.error == nil else {
                // The user may lack the permission, and NATS logs an error for each such request.
                if state.limit == nil { state.backoff = min(state.backoff * 2, Self.backoffMax) }
                state.nextRequest = .now + state.backoff
                // An outdated figure would keep senders out after a cleanup.
                state.accountBytes = 0
                return
            }
            // Unlike the limit of a whole account, that of a tier is for one replica.
            let tier = account.tiers?["R\(state.replicas)"]
            let tierLimit = tier.map { min($0.limits.maxStorage, .max / state.replicas) * state.replicas }
            state.limit = tierLimit ?? account.limits.maxStorage
            state.accountBytes = (tier ?? account).storage
            state.backoff = .seconds(1)
        }
    }
}

extension JetStreamLog {
    /// Admits the result or the dead letter of a job to the reserve.
    func requireSpace(for outcome: Publication, ofJob id: UInt64, in name: ExactText) async throws(Problem) {
        if space.admit(outcome, as: .outcome) { return }
        let isOldest = try await oldestOpenJob(in: name) == id
        guard isOldest, space.admit(outcome, as: .oldestOutcome) else { throw AccountSpace.shortage }
    }

    /// The jobs that must not start yet, because their results may not fit.
    ///
    /// A worker waits until it can store a result. If all workers did, none would retry the queue's oldest job, and so
    /// no space would ever be freed.
    func jobsWithoutSpace(among jobs: [LeasedMessage], in name: ExactText) async -> Set<Lease> {
        // Without that stream, giving a job back would cost it an attempt.
        guard !space.hasSpace(for: .firstAttempt), hasAttemptStream else { return [] }
        let allowsRetries = space.hasSpace(for: .retry)
        let candidates = jobs.filter { job in
            job.message.attributes[JobResult.requestAttribute] != nil && (job.attempt == 1 || !allowsRetries)
        }
        guard !candidates.isEmpty else { return [] }
        // If NATS does not name the oldest job, it waits for the next request too.
        let oldest = try? await oldestOpenJob(in: name)
        return Set(candidates.filter { $0.message.id != oldest }.map(\.lease))
    }

    private func oldestOpenJob(in name: ExactText) async throws(Problem) -> UInt64? {
        guard let queue = try await QueueDirectory(log: self).current(name) else { return nil }
        let partition = queue.mailbox.partition
        let stream = streams[partition.number]
        let oldest = try await stream.message(queue.info.handledThrough + 1, orNextOf: queue.mailbox.subject)
        return oldest.map { partition.id(of: $0.sequence) }
    }
}
