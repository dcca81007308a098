import TandemBroker
import TandemClient
import TandemClientCommands
import TandemCommandSupport

/// Keeps `tandem apply` from losing or repeating jobs.
struct SetupGuard {
    var plan: SetupPlan
    let client: TandemClient
    let file: String
    let isForced: Bool

    /// How long the cluster may search a large log for affected messages.
    var patience: Duration { isForced ? .zero : .seconds(30) }

    /// Prints what the plan would do to messages, and refuses a harmful one.
    func review(_ preview: SetupPreview) async throws {
        try requireChosenCleanups(of: preview.queues(withNotice: SetupPreview.Notice.oldMessages))
        preview.writeWarnings()
        if preview.notices.contains(where: { $0.name == "incomplete-rollback" }) {
            try refuse(
                "To roll back, add --prune, or list the replacement under removed in the file. "
                    + "To run the jobs in both queues, list both under queues."
            )
        } else if preview.undelivered > 0 {
            try refuse("Keep a queue for those jobs in the file, or let workers finish them first.")
        } else if preview.repeated > 0 {
            try refuse(Self.remedy(forRepetitionsIn: preview))
        } else if preview.unprotected > 0 {
            try refuse(remedy(forUnprotectedIn: preview))
        } else if preview.isLowerBound {
            if plan.needsCount { try refuse("Let the queues finish their backlogs, or make fewer changes at a time.") }
            for step in plan.removals { try await requireNoBacklog(for: step) }
        }
        if preview.notices.contains(where: { $0.name == SetupPreview.Notice.orderedBacklog }) {
            try refuse(
                "Let the backlog drain, and apply again. If the senders can't stop, pause the receiving queue first, "
                    + "and resume it when the other one has finished its jobs.",
                because: "could run a group's jobs out of order"
            )
        }
    }

    /// Even `--force` does not say whether old messages are jobs or a history.
    private func requireChosenCleanups(of queues: Set<ExactText>) throws {
        var errors = SetupErrors()
        for entry in plan.changes.map(\.entry) where entry.hasDefaultCleanup && queues.contains(ExactText(entry.name)) {
            errors.add(entry.missingCleanup(policy: plan.policy))
        }
        try errors.requireNone()
    }

    /// Without a preview, this checks each queue that gets the default cleanup, or keeps it under another filter.
    func requireChosenCleanupsByListing() async throws {
        var queues: Set<ExactText> = []
        for change in plan.changes where change.entry.hasDefaultCleanup {
            guard change.changesFilter || change.body["removeHandled"] != nil else { continue }
            let filter = ReadFilter(try change.entry.settings.queueFilter())
            if try await client.mayHaveOldMessage(matching: filter, after: 0) {
                queues.insert(ExactText(change.entry.name))
            }
        }
        try requireChosenCleanups(of: queues)
    }

    /// Setting a limit separately accepts its loss, but unlike `--force`, it leaves the other checks on.
    private func remedy(forUnprotectedIn preview: SetupPreview) -> String {
        let recipients = preview.effects.compactMap(\.recipient)
        let intended = plan.changes.compactMap { change in
            change.command(limiting: recipients).map {
                "If the limit of the \(change.entry.title) is intended, run this first, and apply again: \($0)"
            }
        }
        let keeping = "Put a rule that keeps those messages in the file. tandem export prints the current rules."
        return ([keeping] + intended).joined(separator: "\n")
    }

    /// A seek also skips the receiving queue's own jobs, so it comes last.
    private static func remedy(forRepetitionsIn preview: SetupPreview) -> String {
        let position = preview.lastMessage.map { String($0) } ?? "ID"
        let creation = preview.lastMessage == nil ? "create it with --after" : "add --skip-stored"
        return "If the receiving queue is new, \(creation). Otherwise, let it finish its own jobs, and apply again. "
            + "If that is refused too, move it past those jobs with tandem queue seek NAME \(position) --skip."
    }

    func refuse(_ remedy: String, because risk: String = "could lose or repeat messages") throws {
        guard !isForced else { return }
        let summary = "the file \(risk), so nothing was changed."
        throw CommandFailure(
            status: .refused,
            message: "\(summary)\n\(remedy)\nTo accept the consequences instead, add --force."
        )
    }

    func requireNoBacklog(for step: SetupPlan.Step) async throws {
        guard !isForced, step.removesQueue else { return }
        let status = try await client.consumer(step.name).status()
        guard status.unhandled > 0 || status.unreadIsLowerBound == true else { return }
        let cause = "this would remove \(PlainText.line(step.name)), which has unhandled messages."
        let remedy = "Add it to the file, let workers finish them, or pass --force."
        throw CommandFailure(status: .refused, message: "\(cause)\n\(remedy)")
    }

    /// Names the entry of the file at which the cluster has refused a list of steps.
    func failure(_ error: TandemError, among steps: [SetupPlan.Step]) -> any Error {
        guard let position = error.problem?.position, steps.indices.contains(position - 1) else { return error }
        let failure = steps[position - 1].failure(error, in: file)
        return error.problem?.status == 412 ? OutdatedPlan(failure: failure) : failure
    }
}

extension ReadFilter {
    /// - Parameter filter: that of a queue.
    fileprivate init(_ filter: MessageFilter) {
        self.init(
            recipients: filter.recipientNames.isEmpty ? nil : filter.recipientNames.map(\.text),
            recipientPrefix: filter.recipientPrefix?.text,
            sender: filter.sender?.text
        )
        for (name, values) in filter.match { match[name.text] = values.map(\.text) }
    }
}

/// A definition has changed since the plan read it.
struct OutdatedPlan: Error {
    let failure: CommandFailure
}
