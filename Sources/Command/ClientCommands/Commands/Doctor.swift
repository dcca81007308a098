import ArgumentParser
import Dispatch
import Glibc
import TandemClient
import TandemCommandSupport
import TandemHTTPClient

/// `tandem doctor`
struct Doctor: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show the next step of a recovery, and what it can lose.",
        discussion: """
            Use this when a cluster has no primary, refuses writes, or has lost data. It compares the nodes, and \
            changes nothing. Run it again after each step. It suggests no step that can lose a message until every \
            member responds, or is named in --lost or --stopped.

            Exit status 0: there is nothing to recover. 75: wait, and run it again. 1: follow the step.
            """
    )

    static let commandLineOnly: Set<String> = ["lost", "stopped"]

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Option("A member that is gone for good, and that no client reaches; repeatable.")
    var lost: [NodeName] = []

    @Option("What a node printed when it exited, or what tandem salvage printed; repeatable.")
    var stopped: [StoppedNode] = []

    @Flag(help: "Print a JSON object with action, nodes, mayLose, commands and summary.")
    var json = false

    /// The time between two surveys, in which an election usually ends.
    private static let pause = Duration.seconds(2)

    func validate() throws {
        let names = lost.map(\.text).withoutRepeats + stopped.map(\.name)
        if let repeated = names.first(where: { name in names.count { $0 == name } > 1 }) {
            throw ValidationError("Name \(repeated) only once in --lost and --stopped.")
        }
    }

    func run() async throws {
        let given = try cluster.urls()
        // A data directory stores its members' URLs without the scheme that the cluster uses.
        let isSecure = given.contains { $0.hasPrefix("https://") }
        let found = stopped.flatMap(\.urls).map { isSecure ? $0.replacing("http://", with: "https://") : $0 }
        let survey = try cluster.survey(of: given + found)
        let timeout = cluster.givenTimeout ?? .seconds(2)
        let first = await survey.everyReport(within: timeout)
        let urls = survey.areGuesses ? first.filter { $0.status != nil }.map(\.url).filter(given.contains) : given
        let call = DoctorCall(urls: urls, credentials: credentialFiles, lost: lost.map(\.text), stopped: stopped)
        var planner = RecoveryPlanner(reports: first, earlier: first, call: call)
        if planner.nextStep.action != .nothing {
            async let probes = Self.listeningURLs(among: first, within: timeout)
            try await Task.sleep(for: Self.pause)
            // The probes precede the second survey, so that a node that has just begun to listen does not seem to hang.
            let listening = await probes
            let second = await Self.repetition(of: survey, after: first).everyReport(within: timeout)
            planner = RecoveryPlanner(reports: second, earlier: first, listening: listening, call: call)
        }
        try requireKnownNames(in: planner.evidence)
        try report(planner.nextStep)
    }

    /// Also asks each node's own address, because a load balancer may choose a node that lists no members next time.
    private static func repetition(of survey: ClusterSurvey, after reports: [NodeReport]) -> ClusterSurvey {
        let found = reports.compactMap(\.status?.node.url)
        // The client sends the token unencrypted only if it is given such a URL.
        let isSecure = survey.urls.allSatisfy { $0.hasPrefix("https://") }
        let urls = survey.urls + found.filter { !isSecure || $0.hasPrefix("https://") }
        return ClusterSurvey(urls: urls, areGuesses: survey.areGuesses, configuration: survey.configuration)
    }

    /// The URLs that timed out, although their ports accept connections.
    private static func listeningURLs(among reports: [NodeReport], within timeout: Duration) async -> Set<String> {
        await withTaskGroup(of: String?.self) { group in
            for report in reports where FailedRequest(report)?.kind == .timedOut {
                group.addTask { await isListening(report.url, within: timeout) ? report.url : nil }
            }
            var urls: Set<String> = []
            for await case let url? in group { urls.insert(url) }
            return urls
        }
    }

    private static func isListening(_ url: String, within timeout: Duration) async -> Bool {
        await withCheckedContinuation { continuation in
            // The probe blocks its thread.
            DispatchQueue.global().async {
                continuation.resume(returning: PortProbe.probe(url: url, timeout: timeout) == .connected)
            }
        }
    }

    private var credentialFiles: [String] {
        let options = cluster.credentials
        let files = [("--token-file", options.tokenFile), ("--ca", options.ca), ("--secret", options.secret)]
        return files.flatMap { option, path in path.map { [option, $0] } ?? [] }
    }

    private func requireKnownNames(in evidence: ClusterEvidence) throws {
        guard let known = evidence.knownNames, let unknown = lost.first(where: { !known.contains($0.text) }) else {
            return
        }
        let members = PlainText.line(evidence.members.map(\.name).inWords)
        throw CommandFailure(status: .usage, message: "--lost \(unknown.text) is not a member. They are \(members).")
    }

    private func report(_ step: RecoveryStep) throws {
        try StandardOutput.print(json ? try JSONLine.text(of: step) : step.text)
        guard step.action != .nothing else { return }
        let hasToken = cluster.credentials.token != nil || cluster.credentials.tokenFile != nil
        if hasToken, step.needsAdmin { StandardError.write("These commands need a token with the scope admin.") }
        // An error would end the output with a message, and the step has said everything.
        try StandardOutput.close()
        let status: ExitStatus = step.action == .wait ? .tryAgain : .refused
        Glibc.exit(status.rawValue)
    }
}
