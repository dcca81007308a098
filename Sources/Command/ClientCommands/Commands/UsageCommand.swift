import ArgumentParser
import TandemAPI
import TandemClient
import TandemCommandSupport

/// `tandem usage`
struct UsageCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "usage",
        abstract: "Show which subjects use the most of a resource.",
        discussion: "Each node reports its own clients of the last one to two hours. Unlimited tokens are not counted."
    )

    private struct Row: Encodable {
        let node: String
        let usage: SubjectUsage
    }

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Option(
        "Rank by requests (the default), rejections, storedBytes, keys, schedules, deletions, responseBytes or "
            + "memoryBytes."
    )
    var by: SubjectUsage.Resource?

    @Option("How many rows to print, up to 1000.", valueName: "count")
    var limit: Int = 20

    @Flag(help: "Print a JSON array with each row's node and usage.")
    var json = false

    func validate() throws {
        if !(1...1000).contains(limit) { throw ValidationError("--limit must be from 1 to 1000.") }
    }

    func run() async throws {
        let resource = by ?? .requests
        let survey = try cluster.survey(of: cluster.urls())
        let reports = await survey.reports(within: min(cluster.timeout, .seconds(2)))
        guard reports.allSatisfy({ $0.gateway == nil }) else {
            throw CommandFailure(status: .refused, message: "a gateway to NATS JetStream does not count usage")
        }
        if let failure = Status.unreachability(in: reports) { throw failure }
        try await cluster.withClient { client in
            var rows: [Row] = []
            for report in reports {
                guard let node = report.status?.node.id else {
                    StandardError.write("Skipping \(report.url): \(report.error ?? "no response")")
                    continue
                }
                let users = try await client.usage(of: report.url, by: resource, limit: limit)
                rows += users.map { Row(node: node, usage: $0) }
            }
            let largest = Array(rows.sorted { $0.usage[resource] > $1.usage[resource] }.prefix(limit))
            try StandardOutput.print(json ? try JSONLine.text(of: largest) : Self.text(of: largest))
        }
    }

    private static func text(of rows: [Row]) -> String {
        var table: [[String]] = [
            [
                "ISSUER", "SUBJECT", "NODE", "REQUESTS", "REJECTED", "KEYS", "SCHEDULES", "DELETIONS", "STORED",
                "RESPONSES", "MEMORY",
            ]
        ]
        for row in rows {
            let usage = row.usage
            let names = [usage.issuer, usage.subject, row.node].map { PlainText.line($0) }
            let bytes = [usage.storedBytes, usage.responseBytes, usage.memoryBytes]
            let sizes = bytes.map { StatusTable.bytes(UInt64(clamping: $0)) }
            let counts = [usage.requests, usage.rejections, usage.keys, usage.schedules, usage.deletions]
            table.append(names + counts.map(\.description) + sizes)
        }
        return StatusTable.aligned(table)
    }
}
