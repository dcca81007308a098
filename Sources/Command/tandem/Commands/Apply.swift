import ArgumentParser
import HTTPTypes
import TandemClient
import TandemCommandSupport
import TandemNodeAPI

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
    static let commandLineOnly: [String] = ["file", "dry-run", "prune", "force", "update-secrets"]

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
        var draining = plan.draining.map(\.name)
        if plan.count == 0 {
            try StandardOutput.print("No changes.")
        } else {
            draining = try await apply(plan, using: client) ?? draining
        }
        for name in draining {
            let advice = "Once it has no jobs or dead letters, stop its workers, and --prune removes it."
            StandardError.write("The queue \(PlainText.line(name)) is draining. \(advice)")
        }
        if !dryRun { try await InterruptedRun.clear(current.standIns, of: setup, using: client) }
    }

    /// Returns the queues that drain; nil unless the plan was committed atomically.
    private func apply(_ plan: SetupPlan, using client: TandemClient) async throws -> [String]? {
        try await requireAccess(to: plan.changes.filter { $0.current == nil }.map(\.entry), using: client)
        for line in plan.lines { try StandardOutput.print(line) }
        let safety = SetupGuard(plan: plan, client: client, file: file, isForced: force)
        let atomic = try await AtomicApply(checkedBy: safety)
        if atomic == nil { try await StepwiseApply(safety: safety).check() }
        let changes = plan.count == 1 ? "1 change" : "\(plan.count) changes"
        guard !dryRun else {
            try StandardOutput.print("Would apply \(changes).")
            return nil
        }
        if atomic == nil { try await StepwiseApply(safety: safety).run() }
        let draining = try await atomic?.run()
        try StandardOutput.print("Applied \(changes).")
        await warnAboutIneffectiveRules(among: plan.changes.map(\.entry), using: client)
        return draining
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
}
