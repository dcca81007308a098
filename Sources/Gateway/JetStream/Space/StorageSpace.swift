import Synchronization
import TandemSharedAPI
import TandemThreads

/// Keeps the end of the storage free. A full NATS server stops its streams, and a job must store its result or its dead
/// letter before it can be acknowledged and removed.
final class StorageSpace: Sendable {
    private struct State {
        var budget: SpaceBudget
        /// What this gateway has allocated since the latest measurement began.
        var allocatedBytes: [Partition: Int] = [:]
        /// The size of the latest new message, if it was refused.
        var refusedBytes: [Partition: Int] = [:]
        var earlyRemovals: [Partition: MonotonicInstant] = [:]
        var setupWarnings: [String] = []
    }

    /// An early removal ends the shortage that caused it, so its report must last longer.
    private static let earlyRemovalReportTime: Duration = .seconds(3600)
    private static let outcomeRefusal: String =
        "NATS has no space for the job's result or dead letter. Retry until stored results expire or handled jobs are "
        + "removed, or add space. /status names the limit."
    private static let unknownAccount: String =
        "NATS has not reported the account's storage, so none of it is reserved for accepted jobs. "
        + "Check that its user may publish to \(AccountUsage.operation)."

    private let account: AccountUsage
    private let partitions: [Partition]
    private let serverBytes: Int
    private let state: Mutex<State>

    init(client: NATSClient, partitions: [Partition], serverBytes: Int) {
        account = AccountUsage(client: client)
        self.partitions = partitions
        self.serverBytes = serverBytes
        let unmeasured = SpaceBudget(placements: partitions.map { _ in nil }, serverBytes: serverBytes, account: nil)
        state = Mutex(State(budget: unmeasured))
    }

    /// Counts the publication as stored, or throws if it does not fit.
    func allocate(_ publication: Publication, as purpose: SpaceBudget.Purpose) throws(Problem) {
        let (bytes, partition) = (publication.storedBytes, publication.partition)
        let shortage = state.withLock { state in
            let shortage = state.budget.shortage(adding: bytes, to: partition, for: purpose)
            if purpose == .newMessage { state.refusedBytes[partition] = shortage == nil ? nil : bytes }
            if shortage == nil {
                state.budget.use(bytes, in: partition)
                state.allocatedBytes[partition, default: 0] += bytes
            }
            return shortage
        }
        guard let shortage else { return }
        throw Problem(.diskFull, purpose == .newMessage ? Self.explanation(of: shortage) : Self.outcomeRefusal)
    }

    /// A retry needs no space, so its refusal does not show that the partition is full.
    func forgetRefusal(of publication: Publication) {
        let (bytes, partition) = (publication.storedBytes, publication.partition)
        state.withLock { if $0.refusedBytes[partition] == bytes { $0.refusedBytes[partition] = nil } }
    }

    /// It considers all servers, because a job's result can belong to any partition.
    func hasSpace(for purpose: SpaceBudget.Purpose) -> Bool {
        state.withLock { $0.budget.hasSpaceEverywhere(for: purpose) }
    }

    func size(of partition: Partition) -> Int? { state.withLock { $0.budget.size(of: partition) } }

    /// Nil unless the account is known to have a limit.
    var accountStatus: GatewayStatus.Account? { state.withLock { $0.budget.account } }

    func isFull(_ partition: Partition) -> Bool { shortage(in: partition) != nil }

    func needsCleanup(_ partition: Partition) -> Bool {
        isFull(partition) || state.withLock { $0.budget.shortage(adding: 0, to: partition, for: .history) != nil }
    }

    func recordEarlyRemoval(in partition: Partition) { state.withLock { $0.earlyRemovals[partition] = .now } }

    /// Whether the partition needs a cleanup, or has recently lost handled jobs to one.
    func isFilling(_ partition: Partition) -> Bool {
        let reportEnd = state.withLock { $0.earlyRemovals[partition] }.map { $0 + Self.earlyRemovalReportTime }
        if let reportEnd, .now < reportEnd { return true }
        return needsCleanup(partition)
    }

    private func shortage(in partition: Partition) -> SpaceBudget.Scope? {
        state.withLock { $0.budget.shortage(adding: $0.refusedBytes[partition] ?? 0, to: partition, for: .newMessage) }
    }

    // MARK: Measurements

    /// Asks for the account's usage. Measurements must not overlap.
    func beginMeasurement(completion: @escaping @Sendable () -> Void) {
        state.withLock { $0.allocatedBytes = [:] }
        account.refresh(completion: completion)
    }

    /// - Parameter streams: the latest known state of each partition.
    func endMeasurement(streams: [StreamInfo?]) {
        let known = streams.compactMap { $0 }
        let replicas = known.map(\.config.numReplicas).reduce(3, max)
        let usage = account.latest(replicas: replicas)
        let placements = streams.map { info in
            info.map { SpaceBudget.Placement(bytes: Int(clamping: $0.state.bytes), servers: $0.servers) }
        }
        let budget = SpaceBudget(placements: placements, serverBytes: serverBytes, account: usage)
        state.withLock { state in
            state.budget = budget
            for (partition, bytes) in state.allocatedBytes { state.budget.use(bytes, in: partition) }
            state.setupWarnings = account.isKnown ? [] : [Self.unknownAccount]
        }
    }

    // MARK: Reports

    var problems: [String] {
        let shortages = Set(partitions.compactMap(shortage)).map(Self.explanation).sorted()
        guard !hasSpace(for: .firstAttempt) else { return shortages }
        let waiting =
            "Jobs that want a result are waiting, because NATS has no space for it. Add space, or wait until stored "
            + "results expire."
        return shortages + [waiting]
    }

    var warnings: [String] {
        let setup = state.withLock { $0.setupWarnings }
        let filling = partitions.filter(isFilling).map(\.stream).joined(separator: ", ")
        guard !filling.isEmpty else { return setup }
        return setup + ["Handled jobs are removed early in \(filling). Add space, or shorten removeHandled."]
    }

    private static func explanation(of shortage: SpaceBudget.Scope) -> String {
        let (subject, remedy) =
            switch shortage {
            case .partition(let partition): ("The partition \(partition.stream)", "add or enlarge NATS servers")
            case .server(let name): ("The NATS server \(name)", "add or enlarge NATS servers")
            case .account:
                ("The NATS account", "raise the account's max_file. A lost server counts until it is removed")
            }
        return "\(subject) is nearly full, so it refuses new messages. Messages without a queue, such as a chat's "
            + "history, stay until they expire: send them with expires, or set max_age on a stream without queues. "
            + "Handled jobs are freed by removeHandled, after about two minutes at the earliest: run workers, shorten "
            + "it, or check /status for a job that keeps handled ones. To store more, \(remedy)."
    }
}
