import TandemBroker
import TandemConsumers

/// The last measured backlogs. `/metrics` and `/backlogs` read them here, so that neither counts any messages.
///
/// It stores only what takes a read of the index. Settings and open messages come from the reader's snapshot.
struct BacklogTable: Sendable {
    private struct Sample {
        let count: Int
        let time: Timestamp
    }

    private struct Entry {
        let created: HybridTimestamp
        var unread = 0
        var isLowerBound = false
        var ageSeconds: UInt64 = 0
        var expired: UInt64 = 0
        var pass = 0
        /// Growth is measured from `baseline`. `nextBaseline` replaces it once it is `baselineSeconds` old.
        var baseline: Sample
        var nextBaseline: Sample
    }

    private static let entriesMax = 50_000
    private static let baselineSeconds: UInt64 = 30

    /// Only consumers that had a backlog, even if it has expired.
    private var entries: [ExactText: Entry] = [:]
    var series = BacklogSeries()

    // The current pass over all consumers.
    private var pass = 0
    /// The last consumer that the pass has visited.
    private(set) var cursor: ExactText?
    private var partialTotals = BacklogTotals()
    private var hasOverflowed = false

    // The last complete pass.
    private(set) var totals: BacklogTotals?
    /// Whether it has left an entry for every backlog.
    private(set) var isComplete = false

    mutating func record(_ backlogs: [Backlog], at now: Timestamp) {
        for backlog in backlogs {
            let consumer = backlog.consumer
            guard !backlog.isEmpty || backlog.expired > 0 else {
                entries[consumer.name] = nil
                continue
            }
            let known = self[consumer]
            // The limit does not apply to the few consumers with series, because they include the worst backlogs.
            guard known != nil || entries.count < Self.entriesMax || series.contains(consumer.name) else {
                hasOverflowed = true
                continue
            }
            let sample = Sample(count: backlog.count, time: now)
            var entry = known ?? Entry(created: consumer.created, baseline: sample, nextBaseline: sample)
            let due = entry.nextBaseline.time.millisecondsSinceEpoch + 1000 * Self.baselineSeconds
            if due <= now.millisecondsSinceEpoch { (entry.baseline, entry.nextBaseline) = (entry.nextBaseline, sample) }
            (entry.unread, entry.ageSeconds, entry.pass) = (backlog.unread, backlog.ageSeconds, pass)
            entry.isLowerBound = backlog.isLowerBound
            entry.expired = backlog.expired
            entries[consumer.name] = entry
        }
    }

    /// - Parameter cursor: nil if this page completes the pass.
    mutating func addToPass(_ page: [Backlog], nextAfter cursor: ExactText?, at now: Timestamp) {
        record(page, at: now)
        for backlog in page { partialTotals.add(backlog) }
        self.cursor = cursor
        guard cursor == nil else { return }
        // The consumers that the pass has not visited were removed.
        entries = entries.filter { $0.value.pass == pass }
        totals = partialTotals
        isComplete = !hasOverflowed
        partialTotals = BacklogTotals()
        hasOverflowed = false
        pass += 1
    }

    /// Skips the consumers that were removed.
    func backlogs(of names: some Sequence<ExactText>, in snapshot: ConsumerSnapshot) -> [Backlog] {
        names.compactMap { snapshot[$0] }.map { backlog(of: $0, in: snapshot) }
    }

    /// The consumer's current open messages, with its last measured unread ones.
    func backlog(of consumer: Consumer, in snapshot: ConsumerSnapshot) -> Backlog {
        var backlog = Backlog(consumer: consumer)
        guard let entry = self[consumer] else { return backlog }
        if snapshot.mayHaveUnread(consumer) {
            backlog.unread = entry.unread
            backlog.isLowerBound = entry.isLowerBound
        }
        backlog.expired = entry.expired
        if !backlog.isEmpty { backlog.ageSeconds = entry.ageSeconds }
        return backlog
    }

    /// Whether a backlog has grown by more than a tenth, and is too old to be a burst that workers are handling.
    func isGrowing(_ backlog: Backlog) -> Bool {
        guard backlog.ageSeconds >= Self.baselineSeconds, let entry = self[backlog.consumer] else { return false }
        return 10 * backlog.count > 11 * entry.baseline.count
    }

    private subscript(consumer: Consumer) -> Entry? {
        entries[consumer.name].flatMap { $0.created == consumer.created ? $0 : nil }
    }
}

struct BacklogTotals: Sendable {
    var consumers = 0
    var consumersWithBacklog = 0
    var backlog = 0
    var leased = 0
    var waiting = 0
    var dead = 0

    mutating func add(_ measured: Backlog) {
        consumers += 1
        consumersWithBacklog += measured.isEmpty ? 0 : 1
        backlog += measured.count
        leased += measured.consumer.counts.leased
        waiting += measured.consumer.counts.waiting
        dead += measured.consumer.counts.dead
    }
}
