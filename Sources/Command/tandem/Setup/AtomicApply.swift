import TandemBroker
import TandemClient
import TandemClientCommands
import TandemQueueAPI

/// Applies a plan with one `POST /changes`.
struct AtomicApply {
    private(set) var safety: SetupGuard
    private(set) var preview = SetupPreview()
    /// What the cluster has said about the removal of the spared queues.
    private var reasonsToSpare: [SetupPreview.Notice] = []

    /// Previews the plan. Nil if the server is a gateway, or the plan is too large for one request.
    init?(checkedBy safety: SetupGuard) async throws {
        guard safety.plan.count <= ResourceKind.changesMax else { return nil }
        self.safety = safety
        do throws(TandemError) {
            try await refresh()
        } catch {
            let problem = error.problem
            let isUnsupported = TandemError.refusalNames.contains(problem?.name)
            if problem?.position == nil, isUnsupported || problem?.status == 413 { return nil }
            throw safety.failure(error, among: steps)
        }
    }

    private var steps: [SetupPlan.Step] {
        let plan = safety.plan
        // The server keeps a draining queue that has jobs, but its removal ends any takeover.
        let others = plan.draining + plan.spared + plan.unchanged
        return plan.steps + others.prefix(ResourceKind.changesMax - plan.count)
    }

    /// Previews the plan, and spares the queues that workers still poll.
    private mutating func refresh() async throws(TandemError) {
        while true {
            preview = try await safety.client.preview(Self.writes(of: steps), isAtomic: true, wait: safety.patience)
            // A removal that would lose jobs is refused instead.
            let losing = preview.effects.filter { $0.kind == SetupPreview.Kind.undelivered.rawValue }
            let polled = preview.queues(withNotice: SetupPreview.Notice.workersPolling)
                .subtracting(losing.compactMap(\.consumer).map { ExactText($0) })
                .subtracting(safety.plan.spared.map { ExactText($0.name) })
            guard !safety.isForced, !polled.isEmpty else { return }
            reasonsToSpare += preview.notices.filter { $0.consumer.map { polled.contains(ExactText($0)) } ?? false }
            safety.plan.spare(polled)
        }
    }

    /// Makes these new queues skip the messages that the preview has counted, and previews the plan again.
    mutating func skipStoredMessages(in queues: Set<ExactText>) async throws {
        if let last = preview.lastMessage { safety.plan.start(queues, after: last) }
        do throws(TandemError) {
            try await refresh()
        } catch {
            throw safety.failure(error, among: steps)
        }
    }

    func review() async throws {
        var all = preview
        all.notices += reasonsToSpare
        try await safety.review(all)
    }

    /// Returns the queues that drain.
    func run() async throws -> [String] {
        do throws(TandemError) {
            return try await safety.client.commit(Self.writes(of: steps))
        } catch {
            throw safety.failure(error, among: steps)
        }
    }

    private static func writes(of steps: [SetupPlan.Step]) -> [PlannedWrite] {
        steps.map { step in
            var write = step.write
            write.expected = (step.current ?? .null).json
            return write
        }
    }
}
