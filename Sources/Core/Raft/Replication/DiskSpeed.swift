import DequeModule

/// Times this node's writes. This is the only definition of a slow disk: its writes take 100 ms on average, in addition
/// to the time for their bytes.
struct DiskSpeed {
    private struct Slowness {
        let since: Instant
        let average: Duration
    }

    private var times = WriteTimes()
    private var unfinished: Deque<(token: PersistToken, bytes: Int)> = []
    /// When the disk began the write in progress. The time that a write waits for earlier ones does not count.
    private var writeStart = Instant.zero
    private var lastWriteEnd = Instant.zero
    private var slowness: Slowness?

    private static let slowAverageMin = Duration.milliseconds(100)
    private static let bytesPerMillisecondMin = 20_000
    /// An idle node can't tell whether its disk has recovered, so the disk stops counting as slow after this time.
    private static let idleMax = Duration.seconds(60)

    mutating func begin(_ write: Persist, at now: Instant) {
        if unfinished.isEmpty { writeStart = now }
        let entryBytes = write.entries.indices.reduce(0) { $0 + write.entries[$1].payload.count }
        unfinished.append((write.token, entryBytes + (write.install?.state.count ?? 0)))
    }

    /// Records that the writes up to this token have finished together.
    mutating func end(through token: PersistToken, at now: Instant) {
        guard let first = unfinished.first, first.token <= token else { return }
        var bytes = 0
        while let next = unfinished.first, next.token <= token { bytes += unfinished.removeFirst().bytes }
        let time = max(.zero, now.since(writeStart) - .milliseconds(bytes / Self.bytesPerMillisecondMin))
        let isFast = time < Self.slowAverageMin
        let hasRecoveredWhileIdle = isFast && writeStart.since(lastWriteEnd) >= Self.idleMax
        if hasRecoveredWhileIdle { times = WriteTimes() }
        times.record(time)
        writeStart = now
        lastWriteEnd = now
        // Spare a healthy disk the cost of the average.
        guard !isFast || slowness != nil else { return }
        let average = times.average
        slowness = average < Self.slowAverageMin ? nil : Slowness(since: slowness?.since ?? now, average: average)
    }

    /// The average time of a write; nil unless the disk is slow.
    func slowAverage(at now: Instant) -> Duration? {
        let isIdle = unfinished.isEmpty && now.since(lastWriteEnd) >= Self.idleMax
        return isIdle ? nil : slowness?.average
    }

    /// How long the disk had been slow when it finished its last write.
    var slowPeriod: Duration { slowness.map { lastWriteEnd.since($0.since) } ?? .zero }
}

extension RaftNode {
    /// The average time of this node's writes; nil unless its disk is slow.
    package var slowDiskAverage: Duration? { diskSpeed.slowAverage(at: now) }
}
