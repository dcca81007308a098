import ArgumentParser
import CommandSupport
import HTTPTypes
import Messaging
import NodeAPI
import TandemClient

/// `tandem apply`
struct Apply: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Give the cluster the queues, retention, hooks and recurring messages of a file.",
        discussion: """
              tandem apply -f tandem.yaml --dry-run
              tandem apply -f tandem.yaml

            The file is YAML or JSON, as tandem export writes it. Positions, pauses and stored secrets stay as they \
            are. An interrupted run can be repeated.
            """
    )

    /// Options that are never read from the environment.
    static let commandLineOnly: [String] = ["file", "dry-run", "prune", "force", "update-secrets"]

    private static let pauseWarning: String =
        "Warning: queues may stay paused until tandem apply succeeds. tandem queue list shows them."

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Option(name: .shortAndLong, help: "The set-up, or - for standard input.")
    var file: String

    @Flag(help: "Check the file and print the difference, but change nothing.")
    var dryRun = false

    @Flag(help: "Remove the queues, rules, hooks and recurring messages that the file lacks.")
    var prune = false

    @Flag(help: "Apply the file even if that loses messages or repeats jobs.")
    var force = false

    @Flag(help: "Replace the stored secrets with those that the file refers to.")
    var updateSecrets = false

    func run() async throws {
        do {
            let setup = try SetupFile(path: file)
            try await cluster.withClient { try await apply(setup, using: $0) }
        } catch let errors as SetupErrors {
            throw errors.failure(in: file)
        }
    }

    private func apply(_ setup: SetupFile, using client: TandemClient) async throws {
        let current = try await ClusterSetup(reading: client)
        let plan = try SetupPlan(setup, cluster: current, prunes: prune, updatesSecrets: updateSecrets)
        if !updateSecrets { warnAboutUnsentSecrets(in: setup, current) }
        guard plan.count > 0 || plan.resumesEarlierRun else { return try StandardOutput.print("No changes.") }
        try await requireAccess(to: plan.changes.filter { $0.current == nil }.map(\.entry), using: client)
        for line in plan.lines { try StandardOutput.print(line) }
        let safety = SetupGuard(plan: plan, client: client, isForced: force)
        let canPreview = try await check(with: safety)
        let changes = plan.count == 1 ? "1 change" : "\(plan.count) changes"
        guard !dryRun else { return try StandardOutput.print("Would apply \(changes).") }
        let running: Set<ExactText> = canPreview ? plan.handingOver.filter { !current.isPaused($0) } : []
        let pauses = plan.resumesEarlierRun || (canPreview && !plan.handingOver.isEmpty)
        if pauses { try await beginHandover(pausing: running, with: safety) }
        let steps = pauses ? plan.steps(resuming: plan.interrupted.union(running)) : plan.steps
        for (index, step) in steps.enumerated() {
            do {
                try await safety.requireNoBacklog(for: step, canPreview: canPreview)
                try await perform(step, using: client)
            } catch let error as TandemError where step.isObsolete(after: error) {
                continue
            } catch {
                if pauses { StandardError.write(Self.pauseWarning) }
                throw failure(error, at: step, isFirst: index == 0 && !pauses)
            }
        }
        try StandardOutput.print("Applied \(changes).")
        await warnAboutIneffectiveRules(among: plan.changes.map(\.entry), using: client)
    }

    /// Prints what the plan would do to messages, and refuses a harmful one. Returns whether the cluster can count.
    private func check(with safety: SetupGuard) async throws -> Bool {
        let preview: SetupPreview?
        do {
            preview = try await safety.preview()
        } catch let error as TandemError {
            let steps = safety.plan.previewedSteps
            guard let position = error.problem?.position, steps.indices.contains(position - 1) else { throw error }
            throw failure(error, at: steps[position - 1], isFirst: true)
        }
        preview?.writeWarnings()
        if let preview, let objection = safety.objection(to: preview) { throw objection }
        // A resumed handover has a backlog, which its new queue has already taken over.
        if preview == nil || (preview?.isLowerBound == true && safety.plan.interrupted.isEmpty) {
            for step in safety.plan.removals { try await safety.requireNoBacklog(for: step, canPreview: false) }
        }
        return preview != nil
    }

    /// Stops the queues' positions, and then checks the plan again, because workers may have moved them.
    private func beginHandover(pausing queues: Set<ExactText>, with safety: SetupGuard) async throws {
        let (client, standIns) = (safety.client, safety.plan.standIns)
        do {
            for step in SetupPlan.steps(settingPaused: true, of: queues) { try await perform(step, using: client) }
            if let preview = try await safety.preview(), let objection = safety.objection(to: preview) {
                preview.writeWarnings()
                throw objection
            }
            for standIn in standIns { try await create(standIn, using: client) }
        } catch {
            await undo(SetupPlan.steps(settingPaused: false, of: queues) + standIns.flatMap(\.removal), using: client)
            throw error
        }
    }

    private func create(_ standIn: StandIn, using client: TandemClient) async throws {
        do {
            try await perform(standIn.creation, using: client)
        } catch let error as TandemError where error.code == .rejected {
            guard !force else { return }
            let cause = "can't create a temporary queue that protects the moving jobs: \(error.message)"
            let remedy = "Nothing was changed. To move them without that protection, add --force."
            throw CommandFailure(status: .refused, message: "\(cause)\n\(remedy)")
        }
    }

    private func undo(_ steps: [SetupPlan.Step], using client: TandemClient) async {
        for step in steps {
            do {
                try await perform(step, using: client)
            } catch let error as TandemError where step.isObsolete(after: error) {
                continue
            } catch {
                return StandardError.write(Self.pauseWarning)
            }
        }
    }

    private func warnAboutUnsentSecrets(in setup: SetupFile, _ current: ClusterSetup) {
        for entry in setup.entries {
            guard let secrets = entry.source["push"]?["secrets"]?.items else { continue }
            guard let stored = current.pushCredentials(of: entry.name), stored.secrets < secrets.count else { continue }
            StandardError.write("Warning: \(entry.title) has a new signing secret. To store it, add --update-secrets.")
        }
    }

    /// The changes are already applied, so a failure here does not fail the command.
    private func warnAboutIneffectiveRules(among entries: [SetupEntry], using client: TandemClient) async {
        do throws(TandemError) {
            for entry in entries where entry.kind == .rule && entry.settings["untilHandled"]?.literal == "true" {
                Retention.Rule.warnIfIneffective(try await client.retentionRule(entry.name))
            }
        } catch {
            StandardError.write("Warning: can't check the state of the rules: \(error.message)")
        }
    }

    /// A confined token's lists omit the names outside its prefix, but reading such a name is refused.
    private func requireAccess(to entries: [SetupEntry], using client: TandemClient) async throws {
        var errors = SetupErrors()
        for entry in entries {
            do throws(TandemError) {
                _ = try await client.json(.get, entry.kind.path, name: entry.name)
            } catch {
                if error.problem?.status == 404 { continue }
                guard let problem = error.problem, problem.status == 403 else { throw error }
                errors.add(entry.error(problem.detail ?? problem.title))
            }
        }
        try errors.requireNone()
    }

    private func perform(_ step: SetupPlan.Step, using client: TandemClient) async throws {
        _ = try await client.json(step.method, step.kind.path, name: step.pathName, body: step.body?.json ?? [])
    }

    private func failure(_ error: any Error, at step: SetupPlan.Step, isFirst: Bool) -> any Error {
        let cause = error as? TandemError
        guard var failure = cause.map({ CommandFailure($0, look: "--dry-run") }) ?? error as? CommandFailure else {
            return error
        }
        let place = step.source.map { "\(file):\($0.line(of: cause?.problem?.field)): " } ?? ""
        failure.message = "\(place)\(step.kind.title(step.name)): \(failure.message)"
        guard !isFirst else { return failure }
        let advice = "Only some changes were applied. Remove the cause, and repeat the command."
        return CommandFailure(status: .uncertain, message: "\(failure.message)\n\(advice)")
    }
}
