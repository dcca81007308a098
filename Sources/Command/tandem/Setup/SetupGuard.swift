import CommandSupport
import HTTPTypes
import Messaging
import NodeAPI
import TandemClient

/// Keeps `tandem apply` from losing or repeating jobs.
struct SetupGuard {
    /// How long the cluster may search a large log for affected messages.
    private static let patience: Duration = .seconds(30)

    let plan: SetupPlan
    let client: TandemClient
    let isForced: Bool

    /// Nil if the cluster can't count. The `position` of a problem refers to `plan.previewedSteps`.
    func preview() async throws -> SetupPreview? {
        let writes = plan.previewedSteps.map(\.write)
        guard !writes.isEmpty else { return SetupPreview() }
        return try await SetupPreview.ifAvailable(of: writes, wait: isForced ? .zero : Self.patience, using: client)
    }

    /// The error with which to refuse the plan, if any.
    func objection(to preview: SetupPreview) -> CommandFailure? {
        // An interrupted run has already given some jobs to their new queue, which the preview takes for fan-out.
        let isHandedOver = preview.effects.allSatisfy { effect in
            effect.is(.unprotected)
                || (effect.is(.undelivered) && effect.other != nil
                    && plan.interrupted.contains(ExactText(effect.consumer ?? "")))
        }
        let isResumed = isHandedOver && preview.undelivered > 0 && preview.unprotected <= preview.undelivered
        let isInDoubt = preview.isLowerBound && plan.needsCount
        guard !isForced, !isResumed, isInDoubt || !preview.effects.isEmpty else { return nil }
        let steps = safeSteps(for: preview).enumerated().map { "  \($0.offset + 1). \($0.element)" }
        let summary = "the file could lose or repeat messages, so nothing was changed. To apply it safely:"
        let lines = [summary] + steps + ["To accept the consequences instead, add --force."]
        return CommandFailure(status: .refused, message: lines.joined(separator: "\n"))
    }

    private func safeSteps(for preview: SetupPreview) -> [String] {
        let repeats = preview.effects.filter { $0.is(.repeated) }
        let takers = Set(repeats.compactMap(\.consumer))
        let new = Set(plan.changes.filter { $0.entry.kind == .consumer && $0.current == nil }.map(\.entry.name))
        let involved = Set(preview.effects.compactMap(\.consumer) + repeats.compactMap(\.other)).subtracting(new)
        var steps: [String] = []
        if !involved.isEmpty {
            steps.append("Stop sending to these queues: \(PlainText.line(involved.sorted().joined(separator: ", ")))")
            steps.append("Let their workers finish all jobs, including scheduled ones and dead letters.")
        } else if preview.unprotected > 0 {
            steps.append("Put a rule that keeps those messages in the file. tandem export prints the current rules.")
        } else {
            steps.append("Let the queues finish their backlogs, or make fewer changes at a time.")
        }
        for name in plan.interrupted.sorted().map(\.text) where involved.contains(name) {
            steps.insert("Run: tandem queue set \(PlainText.shellWord(name)) --paused false", at: 1)
        }
        for name in takers.sorted() {
            let word = PlainText.shellWord(name)
            let command = new.contains(name) ? "create \(word) --after latest" : "seek \(word) latest"
            steps.append("Run: tandem queue \(command)")
        }
        return steps + ["Repeat this command."]
    }

    /// Checks a queue just before its removal, because jobs may have arrived during the other changes.
    ///
    /// - Parameter canPreview: without a preview, any backlog prevents the removal.
    func requireNoBacklog(for step: SetupPlan.Step, canPreview: Bool) async throws {
        guard !isForced, step.removesQueue else { return }
        let status = try await client.consumer(step.name).status()
        guard status.unhandled > 0 || status.unreadIsLowerBound == true else { return }
        if canPreview {
            let lost = try await client.preview([step.write]).effects.filter { $0.is(.undelivered) }
            if lost.allSatisfy({ $0.other != nil && !plan.handingOver.isEmpty }) { return }
        }
        let cause = "--prune would remove \(PlainText.line(step.name)), which has unhandled messages."
        let remedy = "Add it to the file, let workers finish them, or pass --force."
        throw CommandFailure(status: .refused, message: "\(cause)\n\(remedy)")
    }
}

extension SetupPreview.Effect {
    fileprivate func `is`(_ wanted: SetupPreview.Kind) -> Bool { kind == wanted.rawValue }
}
