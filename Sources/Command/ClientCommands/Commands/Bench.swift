import ArgumentParser
import TandemClient
import TandemCommandSupport

/// `tandem bench`
struct Bench: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Measure the write throughput and latency of a cluster.",
        discussion: """
              tandem bench --clients 64 --duration 10s

            Each client sends one request at a time to the primary, or to one of the given gateways. The \
            benchmark writes real messages to the recipient tandem-bench, and unfiltered subscribers receive them. \
            They expire after a minute.
            """
    )

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Option("Number of concurrent clients, up to 1000.", valueName: "count")
    var clients = 64

    @Option("Length of the run, up to 10m.", default: "10s")
    var duration = Duration.seconds(10)

    @Option("Content size of each message.", default: "100")
    var size = ByteCount(bytes: 100)

    @Option("Number of messages per request.", valueName: "count")
    var batch = 1

    @Flag(help: "Print a JSON object.")
    var json = false

    /// Larger than any request that a node accepts.
    private var requestBytesMax: Int { 256 << 20 }

    func validate() throws {
        if !(1...1000 ~= clients) { throw ValidationError("--clients must be between 1 and 1000.") }
        if batch < 1 { throw ValidationError("--batch must be at least 1.") }
        if duration <= .zero || duration > .seconds(600) {
            throw ValidationError("--duration must be greater than zero and at most 10m.")
        }
        if batch > requestBytesMax / max(1, size.bytes) {
            throw ValidationError("--size multiplied by --batch must not exceed 256MiB.")
        }
    }

    /// The given URLs at which a gateway responds.
    private func gateways(_ configuration: TandemClient.Configuration) async throws -> [String] {
        let survey = ClusterSurvey(urls: try cluster.urls(), areGuesses: false, configuration: configuration)
        return await survey.reports(within: min(cluster.timeout, .seconds(2))).filter { $0.gateway != nil }.map(\.url)
    }

    func run() async throws {
        try await cluster.withClient(look: "tandem receive --last 10 --to tandem-bench") { client in
            var load = BenchLoad(finder: client, size: size.bytes, batch: batch, timeout: cluster.timeout)
            // Make trial calls first. The benchmark only counts failures, but these report the cause, such as a missing
            // scope.
            do throws(TandemError) {
                _ = try await client.status()
            } catch {
                if error.code == .rejected { load.gateways = try await gateways(client.configuration) }
                if load.gateways.isEmpty { throw error }
            }
            _ = try await client.send(load.first)
            let figures = await load.run(clients: clients, for: duration)
            guard figures.requests > 0 else {
                throw CommandFailure(status: .uncertain, message: "no request succeeded: \(figures.reasons)")
            }
            let report = BenchReport(figures, clients: clients, batch: batch)
            try StandardOutput.print(json ? try JSONLine.text(of: report) : report.text)
            if !BuildMode.isOptimized {
                StandardError.write("This build is not optimized, so these figures are too low: \(BuildMode.remedy).")
            }
        }
    }
}
