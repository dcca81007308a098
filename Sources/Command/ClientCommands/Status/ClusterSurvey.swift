import TandemClient
import TandemSharedAPI

/// The status of a node or a gateway, or why it did not respond.
struct NodeReport: Encodable, Sendable {
    var url: String
    var status: ClusterStatus?
    var gateway: GatewayStatus?
    var error: String?
    /// The error, if its cause is the token or a certificate.
    var denial: TandemError?

    private enum CodingKeys: CodingKey { case url, status, gateway, error }
}

/// Queries the given nodes and their peers concurrently, so that the timeouts of unreachable nodes overlap.
struct ClusterSurvey {
    let urls: [String]
    /// Whether the URLs are defaults. If so, a URL that does not respond is omitted when other nodes list the members.
    let areGuesses: Bool
    let configuration: TandemClient.Configuration

    /// The reports in the order of the URLs, followed by the discovered peers.
    ///
    /// - Parameter timeout: the timeout for each node.
    func reports(within timeout: Duration) async -> [NodeReport] {
        let answers = await ask(within: timeout)
        let known = urls.withoutRepeats
        let named = known.flatMap { answers[$0]?.membersURLs ?? [] }.withoutRepeats
        // Remove duplicates: a node may be queried under both a given URL and its advertised one.
        var seen: Set<String> = []
        var silent: Set<String> = []
        return (known + named.filter { !known.contains($0) }).compactMap { answers[$0] }.filter { report in
            if let node = report.status?.node { return seen.insert(node.url).inserted }
            let isWrongGuess = areGuesses && !named.isEmpty && !named.contains(report.url)
            guard !isWrongGuess else { return false }
            return report.error == nil || silent.insert(Self.normalized(report.url)).inserted
        }
    }

    /// The report of every URL that was asked, with the given ones first. A node can appear more than once.
    func everyReport(within timeout: Duration) async -> [NodeReport] {
        let answers = await ask(within: timeout)
        return (urls + answers.keys.sorted()).withoutRepeats.compactMap { answers[$0] }
    }

    /// The form in which to compare URLs. A node that does not respond can be identified only by its URL.
    static func normalized(_ url: String) -> String {
        url.replacing("://localhost:", with: "://127.0.0.1:")
    }

    /// The reports of all URLs, and of the members that their responses list.
    private func ask(within timeout: Duration) async -> [String: NodeReport] {
        await withTaskGroup(of: NodeReport.self) { group in
            var asked: Set<String> = []
            func ask(_ urls: [String]) {
                for url in urls where asked.insert(url).inserted {
                    group.addTask { await self.ask(url, within: timeout) }
                }
            }
            ask(urls)
            var answers: [String: NodeReport] = [:]
            for await report in group {
                answers[report.url] = report
                ask(report.membersURLs)
            }
            return answers
        }
    }

    private func ask(_ url: String, within timeout: Duration) async -> NodeReport {
        var configuration = configuration
        configuration.timeout = timeout
        configuration.connectTimeout = timeout
        // Use the given URLs, because their scheme decides whether the token may be sent unencrypted.
        let client = TandemClient(urls: urls, configuration: configuration)
        defer { client.close() }
        do {
            // No retries: the report shows whether the node responds right now.
            return NodeReport(url: url, status: try await client.status(of: url))
        } catch {
            let mayBeGateway = error.code == .rejected && error.problem == nil
            if mayBeGateway, let gateway: GatewayStatus = try? await client.gatewayStatus(of: url) {
                return NodeReport(url: url, gateway: gateway)
            }
            return NodeReport(url: url, error: error.message, denial: error.isAccessFailure ? error : nil)
        }
    }
}

extension NodeReport {
    fileprivate var membersURLs: [String] { status?.members.map(\.url) ?? [] }
}
