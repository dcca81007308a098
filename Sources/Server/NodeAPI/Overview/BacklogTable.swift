import Consumers
import Messaging

/// The last measured backlogs, so that a request can rank all consumers without counting any messages.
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
        var pass = 0
        /// Growth is measured from `baseline`. `nextBaseline` replaces it once it is `baselineSeconds` old.
        var baseline: Sample
        var nextBaseline: Sample
    }

    static let entriesMax = 50_000
    private static let baselineSeconds: UInt64 = 30

    /// Only consumers that had a backlog.
    private var entries: [ExactText: Entry] = [:]
    private var pass = 0
    private var hasOverflowed = false
    /// Whether the last pass has ended with an entry for every backlog.
    private(set) var isComplete = false

    /// - Parameter ignoringLimit: for the few consumers that have their own metrics, which include the worst backlogs.
    mutating func record(_ backlogs: [Backlog], at now: Timestamp, ignoringLimit: Bool = false) {
        for backlog in backlogs {
            let consumer = backlog.consumer
            guard !backlog.isEmpty else {
                entries[consumer.name] = nil
                continue
            }
            let known = self[consumer]
            guard known != nil || ignoringLimit || entries.count < Self.entriesMax else {
                hasOverflowed = true
                continue
            }
            let sample = Sample(count: backlog.count, time: now)
            var entry = known ?? Entry(created: consumer.created, baseline: sample, nextBaseline: sample)
            let due = entry.nextBaseline.time.millisecondsSinceEpoch + 1000 * Self.baselineSeconds
            if due <= now.millisecondsSinceEpoch { (entry.baseline, entry.nextBaseline) = (entry.nextBaseline, sample) }
            (entry.unread, entry.ageSeconds, entry.pass) = (backlog.unread, backlog.ageSeconds, pass)
            entry.isLowerBound = backlog.isLowerBound
            entries[consumer.name] = entry
        }
    }

    /// Forgets the consumers that the pass has not visited, because they were removed.
    mutating func endPass() {
        entries = entries.filter { $0.value.pass == pass }
        isComplete = !hasOverflowed
        hasOverflowed = false
        pass += 1
    }

    /// The consumer's current open messages, with its last measured unread ones.
    func backlog(of consumer: Consumer, in snapshot: ConsumerSnapshot) -> Backlog {
        var backlog = Backlog(consumer: consumer)
        guard let entry = self[consumer] else { return backlog }
        if snapshot.mayHaveUnread(consumer) {
            backlog.unread = entry.unread
            backlog.isLowerBound = entry.isLowerBound
        }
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
