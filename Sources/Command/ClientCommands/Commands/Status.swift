import ArgumentParser
import Glibc
import TandemClient
import TandemCommandSupport
import TandemSharedAPI

/// `tandem status`
struct Status: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show the status of each node in a cluster.",
        discussion: """
            Queries the given nodes and their peers, or the given gateways. Exit status 75: no reachable node reports \
            a primary, or no gateway has all its partitions. With --check, anything but the health ok gives that \
            status.
            """
    )

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Flag(help: "Refresh every second until interrupted.")
    var watch = false

    @Flag(help: "Print a JSON array with each node's URL and its status or error.")
    var json = false

    @Flag(help: "Fail unless the health is ok, and every member or gateway in --url responds.")
    var check = false

    func validate() throws {
        if check, watch { throw ValidationError("--check can't be combined with --watch.") }
    }

    func run() async throws {
        let survey = try cluster.survey()
        guard watch else {
            let reports = await survey.reports(within: min(cluster.timeout, .seconds(2)))
            try StandardOutput.print(try text(of: reports))
            let isSilent = reports.allSatisfy { $0.status == nil && $0.gateway == nil && $0.denial == nil }
            if isSilent, cluster.url.isEmpty {
                let advice = "Set --url or TANDEM_URL to the address on which a node listens (its TANDEM_LISTEN)."
                throw CommandFailure(status: .tryAgain, message: "no node is reachable on 127.0.0.1. \(advice)")
            }
            if let failure = Self.failure(in: reports) { throw failure }
            if check, let failure = HealthCheck(survey: survey, reports: reports).failure { throw failure }
            return
        }
        // Moves the cursor to the top left, and clears everything below.
        let start = !json && isatty(STDOUT_FILENO) == 1 ? "\u{1B}[H\u{1B}[J" : ""
        while true {
            let next = ContinuousClock.now + Self.interval
            let reports = await survey.reports(within: min(cluster.timeout, Self.interval * 0.9))
            try StandardOutput.print(start + (try text(of: reports)))
            try await Task.sleep(until: next, clock: .continuous)
        }
    }

    private static let interval = Duration.seconds(1)

    private func text(of reports: [NodeReport]) throws -> String {
        if json { return try JSONLine.text(of: reports) }
        let areGateways = reports.contains { $0.gateway != nil } && reports.allSatisfy { $0.status == nil }
        return areGateways ? GatewayTable(reports: reports).text : StatusTable(reports).text
    }

    /// The failure if no node has responded.
    static func unreachability(in reports: [NodeReport]) -> CommandFailure? {
        guard reports.allSatisfy({ $0.status == nil }) else { return nil }
        if let denial = reports.compactMap(\.denial).first { return CommandFailure(denial) }
        return CommandFailure(status: .tryAgain, message: "no node is reachable")
    }

    private static func failure(in reports: [NodeReport]) -> CommandFailure? {
        let gateways = reports.compactMap(\.gateway)
        guard gateways.isEmpty else {
            let isServed = gateways.contains { $0.partitions.allSatisfy(\.available) }
            return isServed ? nil : CommandFailure(status: .tryAgain, message: "some partitions are unavailable")
        }
        if let failure = unreachability(in: reports) { return failure }
        let statuses = reports.compactMap(\.status)
        if statuses.allSatisfy({ $0.leader == nil }) {
            let message = "no node reports a primary. For the next step, run tandem doctor."
            return CommandFailure(status: .tryAgain, message: message)
        }
        return nil
    }
}
