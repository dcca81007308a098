import TandemAPI
import TandemBroker
import TandemConsumers
import TandemNodeRuntime
import TandemThreads

/// Finds the queues that changes would remove while workers still poll them. Most workers create a missing queue when
/// they start, and that queue would repeat the stored jobs, unless the cluster remembers the removed one.
struct WorkerWatch {
    private enum Verdict { case polled, idle, unknown }

    /// A queue has no workers if none has called for this long.
    private static let silence: Duration = .seconds(3)
    private static let interval: Duration = .milliseconds(100)
    /// For how long after its last lease request a worker is named.
    private static let namingTime: Duration = .seconds(60)

    private let step: ConsumerAttempt
    private let began: Timestamp
    private(set) var notices: [SetupPreview.Notice] = []
    /// Whether the watch took so long that an earlier snapshot is outdated.
    private(set) var hasWaited = false

    init(_ step: ConsumerAttempt) {
        self.step = step
        began = step.now
    }

    /// A worker that has just called may have exited since. To tell, this waits as far as the request's `wait` allows.
    ///
    /// - Parameter staying: these queues get no new jobs and stay in any case, so a recent call is evidence enough.
    mutating func run(on queues: [Consumer], staying: Set<ExactText>) async throws {
        let deadline = MonotonicInstant.now + min(step.wait, Self.silence + Self.interval)
        var undecided = queues.filter { $0.isWatched && $0.settings.push == nil }
        while true {
            var rest: [Consumer] = []
            for queue in undecided {
                let found = try await verdict(on: queue)
                if found == .polled || (found == .unknown && staying.contains(queue.name)) {
                    notices.append(notice(about: queue))
                } else if found == .unknown {
                    rest.append(queue)
                }
            }
            undecided = rest
            guard !undecided.isEmpty, .now < deadline else { return }
            hasWaited = true
            try await Task.sleep(for: Self.interval)
        }
    }

    private func verdict(on queue: Consumer) async throws -> Verdict {
        let replica = step.replica
        let waiting = try await awaiting { replica.countWaitingLeases(of: queue.name, completion: $0) }
        guard waiting == 0 else { return .polled }
        let now = step.now
        if let lastSeen = step.queues.activity.history(of: queue.name)?.lastSeen(of: queue) {
            if lastSeen > began { return .polled }
            if now.duration(since: lastSeen) < Self.silence { return .unknown }
        }
        // After a failover, the workers of the earlier primary need a moment to find this one.
        guard let timeAsPrimary = replica.status.timeAsPrimary, timeAsPrimary < Self.silence else { return .idle }
        return now.duration(since: queue.created.timestamp) > timeAsPrimary ? .unknown : .idle
    }

    private func notice(about queue: Consumer) -> SetupPreview.Notice {
        let workers = step.queues.activity.history(of: queue.name)?.workers ?? []
        let recent = workers.filter { step.now.duration(since: $0.time) < Self.namingTime }.map(\.name).sorted()
        let names = recent.isEmpty ? "" : " (recently \(recent.joined(separator: ", ")))"
        let detail =
            "Workers still poll the queue \(queue.name.text)\(names). Stop them before it is removed, "
            + "because a worker that creates it again would run its jobs a second time."
        return SetupPreview.Notice(SetupPreview.Notice.workersPolling, detail, consumer: queue.name.text)
    }
}
