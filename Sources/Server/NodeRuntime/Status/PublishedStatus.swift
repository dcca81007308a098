import Logging
import Synchronization
import TandemAPI
import TandemBroker
import TandemMessageIndex
import TandemRaft
import TandemReplica
import TandemSecurity
import TandemStorage

/// The latest status of the replica. Any thread can read it without waiting for a turn.
final class PublishedStatus: Sendable {
    private struct State {
        var status: ReplicaStatus
        var leaderContact: Instant?
        var primarySince: Instant?
        var healthHeader: String?
        var problems = ProblemLog()
    }

    let revocations = PublishedRevocations()
    let disk = DiskMonitor()
    /// When the running turn of the replica began, in nanoseconds; zero between turns.
    private let turnStart = Atomic<UInt64>(0)
    private let state: Mutex<State>
    private let estimator = Mutex(CatchUpEstimator())
    private let erasures = Mutex(ErasureProgress())
    private let indexer: BackgroundIndexer?
    private let credentials: Credentials
    private let copiesMin: Int
    private let logger: Logger

    /// A turn that takes this long is blocked, usually in a read from the disk.
    private static let turnMax = Duration.seconds(5)

    /// - Parameter indexer: nil if the node has no message index.
    init(
        configuration: NodeConfiguration,
        kind: Membership.Member.Kind,
        incarnation: Incarnation,
        isRestarting: Bool,
        indexer: BackgroundIndexer?,
        logger: Logger
    ) {
        self.indexer = indexer
        credentials = configuration.credentials
        copiesMin = configuration.copiesMin
        var status = ReplicaStatus(
            nodeID: configuration.id,
            url: configuration.url,
            kind: kind,
            role: .forming
        )
        status.incarnation = incarnation
        status.isRestarting = isRestarting
        state = Mutex(State(status: status))
        self.logger = logger
    }

    var leader: Primary? { state.withLock { $0.status.leader } }

    var readStatus: ReadStatus { state.withLock { ReadStatus($0.status) } }
    /// The header with `ReplicaStatus.verdictForPeers`.
    var healthHeader: String? { state.withLock { $0.healthHeader } }

    func beginTurn(at now: Instant) { turnStart.store(now.nanoseconds, ordering: .relaxed) }

    func endTurn() { turnStart.store(0, ordering: .relaxed) }

    func update(_ change: (inout ReplicaStatus) -> Void) {
        alter { change(&$0.status) }
    }

    func publish(_ status: ReplicaStatus, leaderContact: Instant?) {
        var status = status
        status.copiesMin = copiesMin
        status.warnAgainstPromotionIfIncomplete()
        for index in status.memberNotices.indices {
            status.memberNotices[index].detail = credentials.showingScheme(in: status.memberNotices[index].detail)
        }
        alter { state in
            state.healthHeader = status.verdictForPeers?.fieldValue
            state.primarySince = status.role == .leader ? state.primarySince ?? Clocks.monotonic() : nil
            state.status = status
            state.leaderContact = leaderContact
        }
        erasures.withLock { $0.record(eraseThrough: status.compaction.eraseThrough) }
        if let goal = status.catchUpGoal { indexer?.catchUp(through: LogIndex(goal)) }
        // Measure the rate here too, so that the first request for the status already gets an estimate.
        if case .building = indexer?.condition { status.isIndexing = true }
        _ = measureCatchUp(of: status)
    }

    private func measureCatchUp(of status: ReplicaStatus) -> ClusterStatus.CatchUp? {
        let indexed = indexer?.recordedPosition.rawValue
        let now = Clocks.monotonic()
        return estimator.withLock { $0.update(status, indexed: indexed, now: now) }
    }

    private func alter(_ body: (inout State) -> Void) {
        let lines = state.withLock { state in
            body(&state)
            for index in state.status.problems.indices {
                state.status.problems[index].detail = credentials.showingScheme(in: state.status.problems[index].detail)
            }
            if state.status.role != .leader { state.problems.forgetPrimaryProblems() }
            return state.problems.note(state.status.problems, now: Clocks.monotonic())
        }
        for line in lines { line.write(to: logger) }
    }

    /// The current status.
    func status() -> ReplicaStatus {
        var (status, leaderContact, primarySince) = state.withLock { ($0.status, $0.leaderContact, $0.primarySince) }
        status.timeAsPrimary = primarySince.map { Clocks.monotonic().since($0) }
        if status.role == .leader {
            status.sinceLeaderContactMilliseconds = 0
        } else if let leaderContact {
            let elapsed = Clocks.sinceBoot().since(leaderContact)
            status.sinceLeaderContactMilliseconds = Int(elapsed.wholeNanoseconds / 1_000_000)
        }
        addStall(to: &status)
        switch indexer?.condition {
        case .near, nil: break
        case .building:
            status.isIndexing = true
            status.problems.append(.indexing)
        case .stuck(let reason): status.problems.append(.notIndexing(reason))
        }
        return status
    }

    private func addStall(to status: inout ReplicaStatus) {
        // A blocked replica publishes nothing, so the reader of the status must notice it.
        let start = Instant(nanoseconds: turnStart.load(ordering: .relaxed))
        if start != .zero, Clocks.monotonic().since(start) >= Self.turnMax {
            status.stall = ReplicaStatus.Stall(start: start, isBlocked: true)
            status.problems.append(.blocked(status.nodeID))
        }
        guard let stall = status.stall else { return }
        status.isReady = false
        let age = Int(Clocks.monotonic().since(stall.start) / .milliseconds(1))
        status.sinceLeaderContactMilliseconds = status.sinceLeaderContactMilliseconds.map { max($0, age) }
    }

    /// The status plus the values that are slower to collect.
    func measuredStatus(directory: DataDirectory) -> ReplicaStatus {
        var status = status()
        status.catchUp = measureCatchUp(of: status)
        if status.kind != .witness { status.erasedThrough = measureErasure(in: directory) }
        status.indexCorruptions = indexer?.store.corruptionCount ?? 0
        status.kernelClock = KernelClock.read()
        if directory.lacksReserve { status.problems.append(.noReserve) }
        status.syncs = directory.syncLatencies.counts
        status.fsyncMillisecondsP99 = directory.syncLatencies.quantile(0.99).map { Double($0.wholeNanoseconds) / 1e6 }
        return status
    }

    private func measureErasure(in directory: DataDirectory) -> UInt64 {
        erasures.withLock { progress in
            progress.advance { last in
                let index = LogIndex(last)
                return directory.hasErased(through: index) && indexer?.store.hasErased(through: index) != false
            }
        }
    }
}

extension ReplicaStatus.Problem {
    fileprivate static let indexing = Self(
        name: .indexing,
        detail: "The message index is being built. Reads filtered by sender or recipient are rejected until it is "
            + "ready."
    )

    fileprivate static func notIndexing(_ reason: String) -> Self {
        Self(
            name: .indexing,
            detail: "The message index can't be built, so filtered reads are slow and need more pages. The node keeps "
                + "retrying. \(reason)"
        )
    }

    fileprivate static func blocked(_ node: NodeID) -> Self {
        Self(name: .diskStalled, detail: "Node \(node) is blocked, probably in a read from its disk. Check the volume.")
    }

    fileprivate static let noReserve = Self(
        name: .noReserve,
        detail: "There was no space for the reserve file. If the disk fills up, this node may be unable to reclaim "
            + "space. Free disk space or inodes, and the node recreates the file."
    )
}
