import HTTPClient
import Logging
import Raft
import Replica
import Storage
import Synchronization
import Threads

/// Scans the log for corruption at a limited rate, and repairs it from peers, including corruption that readers report.
/// Runs on its own thread once the node belongs to a cluster.
final class LogScrubber: Sendable {
    private let configuration: NodeConfiguration
    private let directory: DataDirectory
    private let client: HTTPClient
    private let logger: Logger
    private let report: @Sendable (ReplicaInput) -> Void
    private let wakeUp = Semaphore()
    private let isStopping = Atomic(false)
    private let hasStarted = Atomic(false)
    private let thread = WorkerThread(name: "log-keeper")

    /// How many bytes are read at a time.
    private static let stepBytes = 256 << 10

    /// - Parameter report: called when the log's health changes, and when the disk stops working.
    init(
        configuration: NodeConfiguration,
        directory: DataDirectory,
        client: HTTPClient,
        logger: Logger,
        report: @escaping @Sendable (ReplicaInput) -> Void
    ) {
        self.configuration = configuration
        self.directory = directory
        self.client = client
        self.logger = logger
        self.report = report
    }

    func start(cluster: ClusterID) {
        hasStarted.store(true, ordering: .sequentiallyConsistent)
        thread.start { [self] in run(cluster) }
    }

    func stop() {
        guard hasStarted.load(ordering: .sequentiallyConsistent) else { return }
        isStopping.store(true, ordering: .sequentiallyConsistent)
        wakeUp.signal()
        thread.join()
    }

    /// Notes that an entry can't be read. Never waits.
    func reportCorruption() { wakeUp.signal() }

    private var mustStop: Bool { isStopping.load(ordering: .sequentiallyConsistent) }

    private func run(_ cluster: ClusterID) {
        var health = LogHealth()
        var pace = ScrubSchedule(interval: configuration.scrubInterval, now: Clocks.monotonic())
        var scrub = ScrubCursor(directory.log)
        var asking = RepairBackoff()
        do {
            while !mustStop {
                if asking.isDue(directory.log.corruption.lostRanges, now: Clocks.monotonic()) {
                    try runRepair(&health, cluster)
                    asking.asked(left: health.lost, now: Clocks.monotonic())
                }
                let delay =
                    health.isIntact ? try read(&scrub, &pace, &health) : asking.due.since(Clocks.monotonic())
                pause(delay)
            }
        } catch {
            report(.failed("log scrub or repair failed: \(error)"))
        }
    }

    /// - Parameter delay: nil waits until the thread is woken.
    private func pause(_ delay: Duration?) {
        guard let delay else { return wakeUp.wait() }
        _ = wakeUp.wait(atMost: delay)
    }

    /// - Returns: the pause before the next piece is read.
    private func read(
        _ scrub: inout ScrubCursor,
        _ pace: inout ScrubSchedule,
        _ health: inout LogHealth
    ) throws(StorageError) -> Duration? {
        let now = Clocks.monotonic()
        guard let due = pace.due else { return nil }
        guard now >= due else { return due.since(now) }
        let step = try scrub.step(bytesMax: Self.stepBytes)
        pace.read(step, of: directory.log.storedBytes, now: now)
        if step.isRoundComplete {
            health.scrubs += 1
            report(.health(health))
        }
        if !step.corruption.isEmpty { return .zero }
        return pace.due.map { $0.since(now) }
    }

    private func runRepair(_ health: inout LogHealth, _ cluster: ClusterID) throws {
        let lost = directory.log.corruption
        guard !lost.isEmpty || !health.isIntact else { return }
        // A read finds one damaged entry. The rest of its segment is checked at once, so that the damage is reported
        // and counted as a whole.
        if health.isIntact { try directory.log.readCorruptSegments() }
        note(&health, reasons: health.reasons)
        let repair = LogRepair(
            directory: directory,
            sources: try sources(cluster),
            withoutPayloads: configuration.ownKind(in: directory) == .witness,
            mustStop: { [self] in mustStop }
        )
        do throws(StorageError) {
            note(&health, reasons: try repair.run())
        } catch {
            guard !error.isFinal else { throw error }
            note(&health, reasons: [error.description])
        }
    }

    private func note(_ health: inout LogHealth, reasons: [String]) {
        let lost = directory.log.corruption.lostRanges
        let before = health.lost.reduce(0) { $0 + UInt64($1.count) }
        let after = lost.reduce(0) { $0 + UInt64($1.count) }
        if after > before {
            let entries = lost.map(\.text).joined(separator: ", ")
            logger.error("found corrupt log entries", metadata: ["entries": "\(entries)"])
        } else if after < before {
            health.repaired += before - after
            logger.notice("repaired log entries", metadata: ["count": "\(before - after)"])
        }
        if lost.isEmpty { health.reasons = [] } else { health.reasons = reasons }
        health.lost = lost
        report(.health(health))
    }

    /// The members to ask. A witness has no messages to copy.
    private func sources(_ cluster: ClusterID) throws -> [any CopySource] {
        let own = MemberIdentity(id: configuration.id, incarnation: directory.identity.incarnation)
        return try directory.everyKnownMember().filter { $0.id != own.id && $0.kind != .witness }.map {
            RepairClient(peer: $0, cluster: cluster, own: own, client: client)
        }
    }
}
