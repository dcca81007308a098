import ArgumentParser
import HTTPTypes
import TandemBroker
import TandemClient
import TandemClientCommands
import TandemCommandSupport
import TandemQueueAPI
import TandemSharedAPI

/// `tandem apply`
struct Apply: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Give the cluster the queues, retention, hooks and recurring messages of a file.",
        discussion: """
              tandem apply -f tandem.yaml --dry-run
              tandem apply -f tandem.yaml

            The file is YAML or JSON, as tandem export writes it. Positions, pauses and stored secrets stay as they \
            are. All changes take effect together, and senders need not stop.
            """
    )

    /// Options that are never read from the environment.
    static let commandLineOnly: [String] = [
        "file", "dry-run", "prune", "force", "skip-stored", "yes", "update-secrets",
    ]

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Option(name: .shortAndLong, help: "The set-up, or - for standard input.")
    var file: String

    @Flag(help: "Check the file and print the difference, but change nothing.")
    var dryRun = false

    @Flag(help: "Remove the queues, rules, hooks and recurring messages that the file lacks.")
    var prune = false

    @Flag(help: "Apply the file even if that loses messages or repeats jobs.")
    var force = false

    @Flag(help: "Start new queues after the stored messages, unless they continue a removed queue.")
    var skipStored = false

    @Flag(help: "On a terminal, don't ask whether a new queue should get the stored messages.")
    var yes = false

    @Flag(help: "Replace the stored secrets with those that the file refers to.")
    var updateSecrets = false

    func run() async throws {
        do {
            let setup = try SetupFile(path: file)
            try await cluster.withClient { client in
                do {
                    try await apply(setup, using: client)
                } catch let outdated as OutdatedPlan {
                    // An earlier attempt or another command may have made the same changes.
                    let latest = try await ClusterSetup(reading: client)
                    let rest = try SetupPlan(setup, cluster: latest, prunes: prune, updatesSecrets: updateSecrets)
                    guard rest.steps.allSatisfy({ $0.removesQueue && $0.current?.isDraining == true }) else {
                        throw outdated.failure
                    }
                    try StandardOutput.print("The cluster has the file's set-up.")
                }
            }
        } catch let errors as SetupErrors {
            throw errors.failure(in: file)
        }
    }

    private func apply(_ setup: SetupFile, using client: TandemClient) async throws {
        let current = try await ClusterSetup(reading: client)
        let plan = try SetupPlan(setup, cluster: current, prunes: prune, updatesSecrets: updateSecrets)
        if !updateSecrets { warnAboutUnsentSecrets(in: setup, current) }
        if let mistake = try MisspelledRemoval(in: setup, plan, cluster: current) {
            StandardError.write("Warning: \(mistake.warning)")
            try SetupGuard(plan: plan, client: client, file: file, isForced: force).refuse(mistake.remedy)
        }
        var remaining = plan.draining.map(\.name)
        var spared: [SetupPlan.Step] = []
        if plan.count == 0 {
            try StandardOutput.print("No changes.")
        } else {
            (remaining, spared) = try await apply(plan, using: client)
        }
        let removal = prune ? "--prune removes it" : "the next apply removes it"
        let draining = remaining + spared.filter { $0.current?.isDraining == true }.map(\.name)
        // If the policy is unknown, advise to apply the file again, which always works.
        let removesDrained = current[.policy, ""].map { $0["eraseWithin"] == nil } ?? false
        for name in draining {
            let leavesByItself = removesDrained && current[.consumer, name]?["removeHandled"] != nil
            let end = leavesByItself ? "it disappears an hour later" : removal
            let advice = "Once it has no jobs or dead letters, stop its workers, and \(end)."
            StandardError.write("The queue \(PlainText.line(name)) is draining. \(advice)")
        }
        for step in spared where step.current?.isDraining != true {
            StandardError.write("The queue \(PlainText.line(step.name)) stays. Stop its workers, and \(removal).")
        }
        warnAboutPauses(in: current, besides: plan, of: setup)
    }

    private func apply(_ wanted: SetupPlan, using client: TandemClient) async throws
        -> (draining: [String], spared: [SetupPlan.Step])
    {
        try await requireAccess(to: wanted.changes.filter { $0.current == nil }.map(\.entry), using: client)
        let safety = SetupGuard(plan: wanted, client: client, file: file, isForced: force)
        var atomic = try await AtomicApply(checkedBy: safety)
        let createsQueue = wanted.changes.contains { $0.entry.kind == .consumer && $0.current == nil }
        if skipStored, createsQueue, atomic == nil { throw Self.cannotSkip }
        if let preview = atomic?.preview, let skipping = try queuesThatSkipStoredMessages(in: preview) {
            try await atomic?.skipStoredMessages(in: skipping)
        }
        let plan = atomic?.safety.plan ?? wanted
        for line in plan.lines { try StandardOutput.print(line) }
        if let atomic { try await atomic.review() } else { try await StepwiseApply(safety: safety).check() }
        if let preview = atomic?.preview { offerToSkipStoredMessages(in: preview) }
        var draining = plan.draining.map(\.name)
        let changes = plan.count == 1 ? "1 change" : "\(plan.count) changes"
        if plan.count == 0 {
            try StandardOutput.print("No changes.")
        } else if dryRun {
            try StandardOutput.print("Would apply \(changes).")
        } else {
            if let atomic { draining = try await atomic.run() } else { try await StepwiseApply(safety: safety).run() }
            try StandardOutput.print("Applied \(changes).")
            await warnAboutIneffectiveRules(among: plan.changes.map(\.entry), using: client)
        }
        return (draining, plan.spared)
    }

    // MARK: Stored messages

    private static var cannotSkip: CommandFailure {
        let cause = "--skip-stored needs a cluster, not a gateway, and at most \(ResourceKind.changesMax) changes."
        let remedy = "Create the queue first, with tandem queue create, --after latest and --remove-handled."
        return CommandFailure(status: .refused, message: "\(cause)\n\(remedy)")
    }

    private var asks: Bool { !skipStored && !yes && !force && !dryRun && StandardInput.isInteractive }

    /// Nil if there is nothing to decide.
    private func queuesThatSkipStoredMessages(in preview: SetupPreview) throws -> Set<ExactText>? {
        let notices = preview.notices.filter { $0.name == SetupPreview.Notice.storedMessages }
        guard !notices.isEmpty, skipStored || asks else { return nil }
        var queues: Set<ExactText> = []
        for notice in notices {
            guard let queue = notice.consumer else { continue }
            if try skipStored || StandardInput.confirms("\(PlainText.line(notice.detail))\nSkip them?") {
                queues.insert(ExactText(queue))
            }
        }
        return queues
    }

    private func offerToSkipStoredMessages(in preview: SetupPreview) {
        guard !asks, !preview.queues(withNotice: SetupPreview.Notice.storedMessages).isEmpty else { return }
        let remedy = dryRun ? "add --skip-stored" : "run tandem queue seek NAME ID --skip before its workers start"
        StandardError.write("To start a new queue after its stored messages, \(remedy).")
    }

    // MARK: Warnings

    /// A file has no pauses, so a cluster that matches it may still do nothing, for example after a restore.
    private func warnAboutPauses(in current: ClusterSetup, besides plan: SetupPlan, of setup: SetupFile) {
        let commands: [(kind: ResourceKind, command: String, options: String)] = [
            (.consumer, "queue set", " --paused false"), (.rule, "retention rule resume", ""),
            (.recurring, "recurring resume", ""),
        ]
        for (kind, command, options) in commands {
            let listed = Set(setup.entries.filter { $0.kind == kind }.map { ExactText($0.name) })
            let ending = plan.steps.filter { $0.kind == kind && ($0.method == .delete || $0.body?["paused"] != nil) }
            let unpaused = Set(ending.map { ExactText($0.name) })
            for name in current.paused[kind] ?? [] where !unpaused.contains(name) {
                guard kind == .rule || listed.contains(name) else { continue }
                let remedy = "tandem \(command) \(name.text.shellWord)\(options)"
                StandardError.write("Warning: \(kind.title(name.text)) is paused. To resume it, run: \(remedy)")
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
                try await client.retentionRule(entry.name).warnIfIneffective()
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
}
