import Dispatch
import Logging
import Synchronization
import TandemBroker
import TandemConsumers
import TandemSharedAPI
import TandemThreads

/// Applies `removeHandled`: it purges a recipient's messages up to the first one that is too young, or that any
/// consumer needs.
///
/// Every gateway does this, one partition at a time. A purge is idempotent, so they need no coordination.
struct QueueCleaner {
    /// When a recipient can next have something to remove.
    private enum Wait {
        case untilHandled(beyond: UInt64)
        case until(Timestamp)
    }

    private static let interval: Duration = .seconds(5)
    /// The interval for a partition in which no consumer has the setting.
    private static let unusedInterval: Duration = .seconds(30)
    /// NATS blocks the stream during a purge, so each covers at most this many sequence numbers.
    private static let purgeMax: UInt64 = 50_000
    /// The purges for one recipient before the others get their turn.
    private static let stepsMax: Int = 100
    /// A lack of space shortens `removeHandled` only up to its default. A longer one means that the jobs matter.
    private static let shortenedAgeMax: Duration = .seconds(86400)

    private let log: JetStreamLog
    private let directory: QueueDirectory
    private var due: [Partition: MonotonicInstant] = [:]
    /// They spare idle queues all reads.
    private var waits: [Partition: [Mailbox: Wait]] = [:]

    private init(log: JetStreamLog) {
        self.log = log
        directory = QueueDirectory(log: log)
    }

    static func start(for log: JetStreamLog) {
        Task {
            var cleaner = QueueCleaner(log: log)
            while !log.isLeaving.load(ordering: .acquiring) {
                await NATSClient.pause(.milliseconds(500))
                await cleaner.cleanNextPartition()
            }
        }
    }

    private mutating func cleanNextPartition() async {
        let now = MonotonicInstant.now
        let candidates = log.streams.filter { stream in
            guard let info = stream.knownInfo, stream.divergence == nil else { return false }
            return info.state.messages > 0 && info.state.consumerCount != 0 && due[stream.partition] ?? now <= now
        }
        guard let stream = candidates.randomElement() else { return }
        let partition = stream.partition
        due[partition] = now + Self.unusedInterval
        await attempt(in: partition) { cleaner throws(Problem) in try await cleaner.clean(stream) }
    }

    private mutating func clean(_ stream: StreamReader) async throws(Problem) {
        let partition = stream.partition
        let (consumers, removed) = try await directory.consumers(in: partition)
        // Otherwise, /status would warn that the limits delete their jobs.
        if stream.knownInfo?.config.hasLimits == true {
            for queue in removed { try await directory.delete(queue) }
        }
        let queues = consumers.compactMap { Queue($0, partitions: log.streams.count) }
        let cleaning = Dictionary(grouping: queues.filter { $0.settings.removeHandled != nil }, by: \.mailbox)
        let previous = waits.removeValue(forKey: partition) ?? [:]
        var blockers: [RemovalBlockers.Blocker] = []
        defer { log.blockers.record(blockers, in: partition) }
        guard !cleaning.isEmpty else { return }
        defer { due[partition] = .now + Self.interval }
        let info = try await stream.info()
        for (mailbox, queues) in cleaning {
            let readers = consumers.filter { $0.config.mayInclude(mailbox) }
            let slowest = readers.min { $0.handledThrough < $1.handledThrough }
            let handled = slowest?.handledThrough ?? 0
            if let slowest, log.space.needsCleanup(partition) {
                await attempt(in: partition) { cleaner throws(Problem) in
                    let blocker = try await cleaner.log.removalBlocker(in: mailbox, of: queues, slowest: slowest)
                    if let blocker { blockers.append(blocker) }
                }
            }
            waits[partition, default: [:]][mailbox] = previous[mailbox]
            switch previous[mailbox] {
            case .untilHandled(let sequence)? where handled <= sequence: continue
            case .until(let time)? where info.time < time && !log.space.needsCleanup(partition): continue
            default: break
            }
            await attempt(in: partition) { cleaner throws(Problem) in
                let wait = try await cleaner.clean(mailbox, of: queues, through: handled, info)
                cleaner.waits[partition, default: [:]][mailbox] = wait
            }
        }
    }

    private func clean(_ mailbox: Mailbox, of queues: [Queue], through handled: UInt64, _ info: StreamInfo)
        async throws(Problem) -> Wait?
    {
        let (partition, stream) = (mailbox.partition, log.streams[mailbox.partition.number])
        guard var oldest = try await stream.message(1, orNextOf: mailbox.subject), oldest.sequence <= handled else {
            return .untilHandled(beyond: handled)
        }
        // The setting may change meanwhile, so no wait is longer than this.
        let soon = Expiry.after(.seconds(60)).moment(since: info.time)
        guard queues.contains(where: { $0.info.start <= oldest.sequence }) else {
            let details: Logger.Metadata = ["consumer": "\(queues[0].address)"]
            log.logger.warning(
                "removeHandled has no effect; purge the messages that the queue skipped",
                metadata: details
            )
            return .until(soon)
        }
        let setting = queues.compactMap(\.settings.removeHandled).reduce(Duration.zero, max)
        let isShortened = log.space.needsCleanup(partition) && setting <= Self.shortenedAgeMax
        // Each round removes the older half, so that recent jobs stay if that frees enough.
        let kept = isShortened ? min(setting, info.time.duration(since: oldest.stamp.timestamp) / 2) : setting
        // A restarted server finds the idempotency keys in its messages, so these stay for as long as the keys last.
        let age = max(kept, info.config.keyWindow)
        // A purge can delay a retry that is due, so wait until it frees a tenth of the time.
        let worthwhile = Expiry.after(age + age / 10).moment(since: oldest.stamp.timestamp)
        guard worthwhile <= info.time else { return .until(min(worthwhile, soon)) }
        let limit = Timestamp(millisecondsSinceEpoch: info.time.millisecondsSinceEpoch - UInt64(age / .milliseconds(1)))
        let place = await withCheckedContinuation { continuation in
            log.search(stream, for: limit, in: oldest.sequence...handled) { continuation.resume(returning: $0) }
        }
        guard case .success(let id) = place else { throw stream.unavailable }
        if age < setting {
            let details: Logger.Metadata = ["consumer": "\(queues[0].address)"]
            log.space.recordEarlyRemoval(in: partition)
            log.logger.warning("removing handled jobs early; add space to NATS", metadata: details)
        }
        let last = partition.sequence(through: id)
        try await log.unlessFull("mark the removal of handled jobs, so readers may get a gap") { () throws(Problem) in
            try await log.markRemovals(in: stream)
        }
        for _ in 0..<Self.stepsMax {
            let end = min(last, oldest.sequence + Self.purgeMax)
            try await purge(mailbox, through: end)
            guard end < last, let next = try await stream.message(end + 1, orNextOf: mailbox.subject) else { break }
            guard next.sequence <= last else { break }
            oldest = next
        }
        return nil
    }

    private func purge(_ mailbox: Mailbox, through sequence: UInt64) async throws(Problem) {
        let body: [UInt8] = .object { json in
            json.add("filter", mailbox.subject)
            json.add("seq", sequence + 1)
        }
        let operation = "$JS.API.STREAM.PURGE.\(mailbox.partition.stream)"
        guard case .success(let data) = await log.client.data(from: operation, body, until: .now + .seconds(30)) else {
            throw Problem(.engineUnavailable, "NATS did not respond. Check that its user may publish to \(operation).")
        }
        if let error = APIReply(apiJSON: data)?.error {
            throw Problem(.engineUnavailable, "NATS rejected the purge: \(error.description ?? "no reason").")
        }
    }

    private mutating func attempt(in partition: Partition, _ step: (inout Self) async throws(Problem) -> Void) async {
        do { try await step(&self) } catch {
            let details: Logger.Metadata = ["stream": "\(partition.stream)", "reason": "\(error.detail)"]
            log.logger.warning("failed to check for handled jobs to remove; retrying later", metadata: details)
        }
    }
}
