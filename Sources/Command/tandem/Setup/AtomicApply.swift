import TandemClient
import TandemNodeAPI

/// Applies a plan with one `POST /changes`.
struct AtomicApply {
    private let safety: SetupGuard
    private let steps: [SetupPlan.Step]

    /// Checks the plan. Nil if the server has no atomic changes, or the plan is too large for one.
    init?(checkedBy safety: SetupGuard) async throws {
        let plan = safety.plan
        guard plan.count <= ResourceKind.changesMax else { return nil }
        self.safety = safety
        // The server keeps a draining queue that has jobs, but its removal ends any takeover.
        steps = plan.steps + (plan.draining + plan.unchanged).prefix(ResourceKind.changesMax - plan.count)
        let preview: SetupPreview
        do throws(TandemError) {
            preview = try await safety.client.preview(Self.writes(of: steps), isAtomic: true, wait: safety.patience)
        } catch {
            let problem = error.problem
            let isUnsupported = ClusterSetup.refusalNames.contains(problem?.name) || problem?.field == "atomic"
            if problem?.position == nil, isUnsupported || problem?.status == 413 { return nil }
            throw safety.failure(error, among: steps)
        }
        try await safety.review(preview)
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
