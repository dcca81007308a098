package import ArgumentParser
package import TandemClient
package import TandemCommandSupport

/// The cluster that a client command uses.
package struct ClientOptions: ParsableArguments {
    private static let usualAddresses = ["127.0.0.1:12345", "127.0.0.1:12346"]
    private static let usualURLs = usualAddresses.map { "http://\($0)" }

    @Option(
        """
        URL of any node in the cluster; repeatable. (default: \(usualURLs.joined(separator: " and ")))
        """
    )
    var url: [BaseURL] = []

    @Option(name: .customLong("timeout"), "Timeout for each request, including the wait for a primary.", default: "15s")
    var givenTimeout: Duration?

    @OptionGroup package var credentials: CredentialOptions

    package init() {}

    package var timeout: Duration { givenTimeout ?? .seconds(15) }

    func urls() throws -> [String] {
        try (url.isEmpty ? Self.usualAddresses.map(BaseURL.init(parsing:)) : url).map(credentials.url(for:))
    }

    /// - Parameter nodes: the URLs to query; by default those of the options.
    func survey(of nodes: [String]? = nil) throws -> ClusterSurvey {
        let configuration = try credentials.configuration(timeout: timeout)
        return ClusterSurvey(urls: try nodes ?? urls(), areGuesses: url.isEmpty, configuration: configuration)
    }

    package func validate() throws {
        if timeout <= .zero { throw ValidationError("--timeout must be greater than zero.") }
    }

    /// Runs `body` with a client and then closes the client. Its errors become a message and an exit status.
    ///
    /// - Parameter look: the commands with which the user can check a change whose outcome is unknown.
    package func withClient(
        look: String = CommandFailure.usualLook,
        check: (any WriteCheck)? = nil,
        notice: WaitNotice = WaitNotice(),
        _ body: (TandemClient) async throws -> Void
    ) async throws {
        let configuration = try credentials.configuration(timeout: timeout)
        try await Self.withClient(
            urls: urls(),
            configuration: configuration,
            look: look,
            check: check,
            notice: notice,
            body
        )
    }

    package static func withClient(
        urls: [String],
        configuration: TandemClient.Configuration,
        look: String = CommandFailure.usualLook,
        check: (any WriteCheck)? = nil,
        notice: WaitNotice = WaitNotice(),
        _ body: (TandemClient) async throws -> Void
    ) async throws {
        let client = TandemClient(urls: urls, configuration: configuration, writeCheck: check) { notice.note($0) }
        let watch = Task { await notice.watch() }
        defer {
            watch.cancel()
            client.close()
        }
        do {
            try await body(client)
        } catch let error as TandemError {
            throw CommandFailure(error, look: look)
        }
    }
}

extension CommandFailure {
    static let usualLook = "tandem status and tandem member list"

    /// Status 75 is only for commands that certainly had no effect and may succeed later, so a script can safely retry
    /// them.
    ///
    /// - Parameter look: the commands with which the user can check a change whose outcome is unknown.
    package init(_ error: TandemError, look: String = usualLook) {
        switch error.code {
        case .unavailable: self.init(status: .tryAgain, message: "\(error.message)")
        case .outcomeUnknown:
            let advice = "The operation may have succeeded. Before you retry, check with \(look)."
            self.init(status: .uncertain, message: "\(error.message)\n\(advice)")
        case .rejected where ["token-missing", "tls-required"].contains(error.problem?.name):
            let advice = "Pass --token or --token-file, and --ca. On a node, --secret FILE replaces both."
            self.init(status: .refused, message: "\(error.message)\n\(advice)")
        default: self.init(status: .refused, message: "\(error.message)")
        }
    }
}
