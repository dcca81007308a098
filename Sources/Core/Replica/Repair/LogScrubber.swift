package import TandemRaft
package import TandemStorage

/// The environment of a `LogScrubber`.
package protocol ScrubberShell: BackgroundShell {
    /// Whether to abandon a repair because the node is shutting down.
    var mustStop: Bool { get }

    func copySource(for peer: Membership.Member, in cluster: ClusterID) -> any CopySource
}

/// Scans the log for corruption at a limited rate, and repairs it from peers, including corruption that readers found.
package struct LogScrubber {
    package private(set) var health = LogHealth()
    private let directory: DataDirectory
    private let isWitness: Bool
    private let stepBytes: Int
    private var cursor: ScrubCursor
    private var schedule = ScrubSchedule(interval: nil, now: .zero)
    /// The last entry of the log at the previous step.
    private var lastIndex: LogIndex
    private var backoff = RepairBackoff()
    /// The corruption that `health` describes. It includes corrupt segments that have lost no entry.
    private var corruption: [Corruption] = []
    /// The details of the last attempt if it failed, so that retries don't repeat them in the log.
    private var loggedFailure: [String: String]?

    /// - Parameter stepBytes: how much of the log one step scans.
    package init(directory: DataDirectory, isWitness: Bool, stepBytes: Int = 256 << 10) {
        self.directory = directory
        self.isWitness = isWitness
        self.stepBytes = stepBytes
        cursor = ScrubCursor(directory.log)
        lastIndex = directory.log.summary.last.index
    }

    /// Sets the time for a full scan. Nil disables scanning, but not repairs.
    ///
    /// - Parameter bytesMax: the most bytes that an idle node scans in that time. A larger log takes longer.
    package mutating func scan(every interval: Duration?, bytesMax: Int = .max, now: Instant) {
        schedule = ScrubSchedule(interval: interval, bytesMax: bytesMax, now: now)
    }

    /// Does the work that is due, blocking on the disk and on peers. An error is fatal.
    ///
    /// - Returns: when to step again if no reader finds corruption first.
    package mutating func step(_ shell: some ScrubberShell) throws(StorageError) -> Instant? {
        if backoff.isDue(directory.log.corruption, now: shell.now) {
            try repair(shell)
            backoff.attempted(left: corruption, now: shell.now)
        }
        guard health.isIntact else { return backoff.due }
        let nextScan = try scanIfDue(shell)
        return [nextScan, backoff.due].compactMap { $0 }.min()
    }

    /// - Returns: when to step again.
    private mutating func scanIfDue(_ shell: some ScrubberShell) throws(StorageError) -> Instant? {
        let now = shell.now
        guard let due = schedule.due, due <= now else { return schedule.due }
        let step = try cursor.step(bytesMax: stepBytes)
        let appended = directory.log.bytes(of: lastIndex.next...LogIndex(.max))
        lastIndex = directory.log.summary.last.index
        schedule.read(step, of: directory.log.storedBytes, appended: appended, now: now)
        if step.isRoundComplete {
            health.scrubs += 1
            shell.report(.health(health))
        }
        return step.corruption.isEmpty ? schedule.due : now
    }

    private mutating func repair(_ shell: some ScrubberShell) throws(StorageError) {
        let isNeeded = !directory.log.corruption.isEmpty || !corruption.isEmpty
        guard isNeeded, let cluster = directory.identity.cluster else { return }
        // A read finds one corrupt entry. Check the rest of its segment, so that all are reported and counted together.
        if health.isIntact { try directory.log.readCorruptSegments() }
        updateHealth(reasons: health.reasons, shell)
        // Skip witnesses, which have no messages to copy.
        let peers = try directory.everyKnownMember().filter { $0.id != directory.identity.node && $0.kind != .witness }
        let sources = peers.map { shell.copySource(for: $0, in: cluster) }
        let repair = LogRepair(directory: directory, sources: sources, withoutPayloads: isWitness) { shell.mustStop }
        let corruptBefore = corruptFiles
        do throws(StorageError) {
            updateHealth(reasons: try repair.run(), shell)
            loggedFailure = nil
        } catch {
            guard !error.isFinal else { throw error }
            updateHealth(reasons: [error.description], shell)
            let failure = ["files": corruptFiles.sorted().joined(separator: ", "), "reason": error.description]
            if failure != loggedFailure { shell.log(.error, "can't repair a corrupt log segment yet", failure) }
            loggedFailure = failure
        }
        for file in corruptBefore.subtracting(corruptFiles).sorted() {
            shell.log(.warning, "repaired a corrupt log segment; check the disk", ["file": file])
        }
    }

    private var corruptFiles: Set<String> { Set(directory.log.corruption.map(\.file)) }

    private mutating func updateHealth(reasons: [String], _ shell: some ScrubberShell) {
        corruption = directory.log.corruption
        let lost = corruption.lostRanges
        let before = health.lost.reduce(0) { $0 + UInt64($1.count) }
        let after = lost.reduce(0) { $0 + UInt64($1.count) }
        if after > before {
            shell.log(.error, "found corrupt log entries", ["entries": lost.map(\.text).joined(separator: ", ")])
        } else if after < before {
            health.repaired += before - after
            shell.log(.notice, "repaired log entries", ["count": "\(before - after)"])
        }
        (health.lost, health.reasons) = (lost, lost.isEmpty ? [] : reasons)
        shell.report(.health(health))
    }
}
