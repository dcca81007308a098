import HTTPTypes
import TandemBroker
import TandemClient
import TandemClientCommands
import TandemCommandSupport
import TandemQueueAPI

/// Applies a plan one request at a time, where `AtomicApply` can't.
struct StepwiseApply {
    let safety: SetupGuard

    private var plan: SetupPlan { safety.plan }

    func check() async throws {
        let steps = plan.steps.filter { ![.hook, .recurring].contains($0.kind) }
        guard !steps.isEmpty else { return }
        if try plan.needsCutover() {
            let limit = ResourceKind.changesMax
            try safety.refuse("Moving jobs needs a cluster, not a gateway, and at most \(limit) changes at a time.")
        }
        do {
            let writes = steps.map(\.write)
            let preview = try await SetupPreview.ifAvailable(of: writes, wait: safety.patience, using: safety.client)
            if preview?.isFromCluster != true { try await safety.requireChosenCleanupsByListing() }
            if let preview { try await safety.review(preview) }
        } catch let error as TandemError {
            throw safety.failure(error, among: steps)
        }
        for step in plan.removals { try await safety.requireNoBacklog(for: step) }
    }

    func run() async throws {
        let skipping = try queuesThatMaySkip()
        for (index, step) in plan.separateSteps.enumerated() {
            let maySkip = step.kind == .consumer && step.method == .patch && skipping.contains(ExactText(step.name))
            let failure: CommandFailure
            do {
                // Jobs may have arrived during the other changes.
                try await safety.requireNoBacklog(for: step)
                _ = try await safety.client.json(
                    step.method,
                    step.kind.path,
                    name: step.pathName,
                    query: maySkip ? ["skip": "true"] : [:],
                    body: step.body?.json ?? []
                )
                continue
            } catch let error as TandemError {
                if step.method == .delete, error.problem?.status == 404 { continue }
                failure = step.failure(error, in: safety.file)
            } catch let refusal as CommandFailure {
                failure = refusal
            }
            let advice = "Only some changes were applied. Remove the cause, and repeat the command."
            throw index == 0 ? failure : CommandFailure(status: .uncertain, message: "\(failure.message)\n\(advice)")
        }
    }

    /// A single request does not show that a new queue takes over the jobs, but the preview of the whole plan has.
    private func queuesThatMaySkip() throws -> Set<ExactText> {
        let routes = try plan.changedRoutes()
        return safety.isForced ? Set(routes.map(\.name)) : Moves(routes).sources
    }
}

extension SetupPlan {
    fileprivate func changedRoutes() throws -> [Moves.Route] {
        try changes.filter(\.changesFilter).map {
            try (ExactText($0.entry.name), $0.current?.queueFilter(), $0.entry.settings.queueFilter())
        }
    }

    /// Whether an existing queue gains messages from another one. It may already be past some of them, unlike a new
    /// queue, which starts at the oldest.
    func needsCutover() throws -> Bool {
        if changes.contains(where: { $0.current?.isDraining == true }) { return true }
        let changed = try changedRoutes().filter { $0.old != nil }
        let removed: [Moves.Route] = try removals.filter(\.removesQueue).map {
            try (ExactText($0.name), $0.current?.queueFilter(), nil)
        }
        return !Moves(changed + removed).destinations.isEmpty
    }

    /// The steps with each cleanup postponed to the end. Until the other queues and the rules exist, it would remove
    /// messages that they are meant to keep.
    var separateSteps: [Step] {
        var all = steps
        for (index, change) in changes.enumerated() where change.changesFilter || change.body["removeHandled"] != nil {
            guard change.entry.settings["removeHandled"] != nil else { continue }
            all[index].body?["removeHandled"] = SetupValue(.text(ResourceKind.removeHandledMax))
            let body = change.entry.settings.selecting(["removeHandled"])
            all.append(
                Step(method: .patch, kind: .consumer, name: change.entry.name, body: body, source: change.entry.source)
            )
        }
        return all
    }
}
