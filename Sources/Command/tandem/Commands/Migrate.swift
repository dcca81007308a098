import ArgumentParser
import TandemClient
import TandemClientCommands
import TandemCommandSupport
import TandemSharedAPI

/// `tandem migrate`
struct Migrate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Copy a cluster's queues, messages, dead letters and schedules to a gateway for NATS JetStream.",
        discussion: """
              tandem migrate --url old.example.com:12345 --gateway new.example.com:12345 --dry-run

            Stop the senders and workers first. The cluster is not changed. If a gateway lacks something that the \
            cluster uses, or the space for it, the command says so and copies nothing. \
            Exit status 3: only a part was copied.
            """
    )

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Option(
        help: ArgumentHelp("URL of a gateway. It must accept the cluster's credentials.", valueName: "url"),
        transform: BaseURL.init(parsing:)
    )
    var gateway: BaseURL

    @Flag(help: "Only print the plan, the space that it needs, and what changes or can't move.")
    var dryRun = false

    @Flag(help: "Copy the rest even if something can't move. Revocations need --secret-rotated instead.")
    var force = false

    @Flag(help: "Confirm that the gateways accept no revoked token, because you have rotated the secret.")
    var secretRotated = false

    func run() async throws {
        let url = try cluster.credentials.url(for: gateway)
        var configuration = try cluster.credentials.configuration(timeout: cluster.timeout)
        // A slow batch is no faster when it is repeated, so a longer --timeout must also lengthen each attempt.
        configuration.attemptTimeout = max(configuration.attemptTimeout, configuration.timeout / 2)
        try await cluster.withClient { source in
            try await ClientOptions.withClient(urls: [url], configuration: configuration) { target in
                guard let status: GatewayStatus = try await target.gatewayStatus(of: url) else {
                    throw CommandFailure(status: .refused, message: "\(url) is not a gateway; check --gateway")
                }
                guard status.partitions.allSatisfy(\.available) else {
                    throw CommandFailure(status: .tryAgain, message: "the gateway is not ready; check tandem status")
                }
                try await move(status, from: source, to: target)
            }
        }
    }

    private func move(_ status: GatewayStatus, from source: TandemClient, to target: TandemClient) async throws {
        let record = try await MigrationRecord(of: source, in: target)
        try await record.requireAbsent()
        let plan = try await MigrationPlan(from: source, to: target, status, isSecretRotated: secretRotated)
        let found = plan.obstacles + [plan.revocationObstacle].compactMap { $0 }
        try Self.print(plan.queues.map(\.summary) + found.map { "Can't move: \($0)" })
        let (size, forecast, repeats) = try await Migration.measure(plan, from: source, on: status)
        if repeats > 0 {
            let obstacle =
                "the record that \(repeats) jobs are handled, so they would run again. Queues that share a recipient "
                + "must first finish their jobs."
            try Self.print(["Can't move: \(obstacle)"])
        }
        try Self.print(forecast.map { "Forecast: \($0)" } + MigrationPlan.notes.map { "Note: \($0)" })
        try Self.print([size.summary] + size.shortages.map { "Doesn't fit: \($0)" })
        guard size.shortages.isEmpty else {
            let message = "nothing was copied, because it doesn't fit. Raise the limits, or delete messages first."
            throw CommandFailure(status: .refused, message: message)
        }
        guard plan.revocationObstacle == nil else {
            let message = "nothing was copied. Rotate the secret, and confirm that with --secret-rotated."
            throw CommandFailure(status: .refused, message: message)
        }
        guard plan.obstacles.isEmpty && repeats == 0 || force else {
            let message = "nothing was copied. Remove or change what can't move, or leave it behind with --force."
            throw CommandFailure(status: .refused, message: message)
        }
        guard !dryRun else { return }
        try await record.store()
        var migration = Migration(plan: plan, source: source) { batch throws(TandemError) in
            try await target.storeCopies(batch)
        }
        do {
            try await migration.copyMessages()
            try await migration.createQueues(in: target)
        } catch let error as TandemError {
            let advice = "Only a part was copied. \(MigrationRecord.remedy)"
            throw CommandFailure(status: .uncertain, message: "\(error.message)\n\(advice)")
        }
        try Self.print(migration.report)
    }

    private static func print(_ lines: [String]) throws {
        for line in lines { try StandardOutput.print(PlainText.line(line)) }
    }
}
