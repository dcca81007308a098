public import Foundation

extension ThrowawayCluster {
    /// Starts a cluster that requires TLS and tokens. The parameters are those of `start`.
    ///
    /// ```swift
    /// let cluster = try await ThrowawayCluster.startSecured(nodes: 1)
    /// let admin = cluster.client()
    /// let bob = cluster.client(token: try await cluster.token(for: "bob", scopes: ["receive:bob"]))
    /// ```
    public static func startSecured(
        nodes: Int = 3,
        witness: Bool = false,
        flags: [String] = [],
        in directory: URL = FileManager.default.temporaryDirectory,
        within time: Duration = .seconds(30)
    ) async throws -> ThrowawayCluster {
        try await start(
            nodes: nodes,
            witness: witness,
            secured: true,
            flags: flags,
            places: [:],
            in: directory,
            within: time
        )
    }

    /// Creates a token with the issuer `tandem`.
    ///
    /// - Parameters:
    ///   - subject: The user or service.
    ///   - scopes: The permissions, such as `send:bob` and `receive:bob`.
    ///   - flags: Additional `tandem token new` flags, such as `["--valid", "2s"]`. The token can send to every
    ///     recipient, unless they include `--to`, `--to-prefix` or `--prefix`.
    public func token(for subject: String, scopes: [String], flags: [String] = []) async throws -> String {
        let namesSender = scopes.contains {
            ["send:", "send-prefix:", "post:", "append:"].contains(where: $0.hasPrefix)
        }
        let choosesRecipients = flags.contains { $0.hasPrefix("--to") || $0.hasPrefix("--prefix") }
        let recipients = namesSender && !choosesRecipients ? ["--to-any"] : []
        return try await runTokenCommand(["new"] + scopes.map { "--scope=\($0)" } + flags + recipients, name: subject)
    }

    /// Returns the HS256 key with which an application signs its own tokens.
    public func applicationKey(issuer: String) async throws -> String {
        try await runTokenCommand(["key"], name: issuer)
    }

    private func runTokenCommand(_ arguments: [String], name: String) async throws -> String {
        try requireOwnNodes(to: "create tokens or keys")
        guard let secretFile else {
            throw ThrowawayClusterError(.misuse, "This cluster has no secret. Start it with startSecured.")
        }
        return try await run(["token"] + arguments + ["--secret", secretFile, "--", name])
    }

    /// Runs a subcommand and returns its last line. Using the binary keeps GnuTLS out of this library.
    func run(_ arguments: [String]) async throws -> String {
        let file = directory.appendingPathComponent("command-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: file) }
        // Unset TANDEM_ variables, because some, such as TANDEM_TO, would change the token.
        let unset = ProcessInfo.processInfo.environment.keys.filter { $0.hasPrefix("TANDEM_") }.flatMap { ["-u", $0] }
        let process = try await NodeProcess.start(["env"] + unset + [binary] + arguments, log: file.path)
        defer { process.send(SIGKILL) }
        let name = "tandem \(arguments.prefix(2).joined(separator: " "))"
        guard let end = try await Deadline.poll(within: .seconds(30), { process.ended }) else {
            throw ThrowawayClusterError(.timedOut, "\(name) did not exit within 30 seconds.")
        }
        let output = try String(contentsOf: file, encoding: .utf8)
        guard end == .exited(0), let line = output.split(separator: "\n").last else {
            throw ThrowawayClusterError(.misuse, "\(name) failed: \(output)")
        }
        return String(line)
    }
}
