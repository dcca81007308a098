import ArgumentParser
import Glibc
import TandemAPI
import TandemClient
import TandemClientCommands
import TandemCommandSupport
import TandemLibC
import TandemNodeRuntime

/// `tandem backup`
struct Backup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Save a running cluster to a backup file.",
        discussion: """
            The file has all messages, queues and revocations that were acknowledged before the command started. \
            It is verified during the download, and only then replaces an earlier backup of that cluster. It is not \
            encrypted, and contains push secrets. Use tandem restore to check or restore it.

            If the cluster has no primary, use --stale to save a surviving voter or learner.
            """
    )

    @Argument(help: "The file to write, or - for standard output.")
    var file: String

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Flag(help: "Save what the node at --url has, without a primary. The latest messages may be missing.")
    var stale = false

    static let missingCarriesWarning: String =
        "The saved node had not finished catching up from a snapshot, so messages with any id may be missing"

    private static let removedNodeAdvice: String =
        "A removed node refuses all tokens, because it can't learn of revocations. To save it, restart it with only "
        + "--id, --data and --listen 127.0.0.1:PORT, and run this command on its machine, without credentials."

    func validate() throws {
        if file.isEmpty || file.hasSuffix("/") { throw ValidationError("Name a file, such as tandem.backup.") }
        if file == "-", isatty(STDOUT_FILENO) == 1 {
            throw ValidationError("A backup is binary. Redirect standard output, or name a file.")
        }
    }

    func run() async throws {
        var output = try BackupOutput(file)
        defer { output.discard() }
        let signals = StopSignals(leavingIgnored: true) { [output] signal in
            output.discard()
            _exit(128 + signal.number)
        }
        defer { withExtendedLifetime(signals) {} }
        var parser = BackupParser()
        // Only a replay shows whether a stale backup has all older messages.
        var replay = stale ? BackupRestorer() : nil
        var progress = BackupProgress()
        do {
            try await cluster.withClient { client in
                defer { progress.clear() }
                do {
                    try await client.backup(consistency: stale ? .stale : .linearizable) { bytes in
                        try parser.read(bytes)
                        try replay?.read(bytes)
                        try output.requireSameCluster(as: parser.header)
                        if stale { try output.requireNoLoss(with: parser.header) }
                        try output.write(bytes)
                        progress.show(parser)
                    }
                } catch let error as TandemError where stale && error.problem?.name == "not-a-member" {
                    var failure = CommandFailure(error)
                    failure.message += "\n\(Self.removedNodeAdvice)"
                    throw failure
                }
            }
            let header = try parser.finish()
            let lacksCarries = try replay?.finish().lacksCarries == true
            if lacksCarries { try requireNewName(for: output) }
            try output.commit()
            var report = "Saved a backup through id \(header.lastIndex) (\(BackupProgress.size(parser.byteCount)))."
            if stale {
                report +=
                    " It has only this node's log: later messages, acks and revocations may be missing, and its last "
                    + "messages may not have been acknowledged."
            }
            if lacksCarries { report += " \(Self.missingCarriesWarning)." }
            if output.isStream { StandardError.write(report) } else { try StandardOutput.print(report) }
        } catch BackupError.truncated(let bytes) {
            let message = "The connection was lost after \(bytes) bytes, so the backup is incomplete. Retry."
            throw CommandFailure(status: .tryAgain, message: message)
        } catch let error as BackupError {
            throw CommandFailure(status: error == .newer ? .refused : .tryAgain, message: "\(error)")
        }
    }

    /// An earlier backup may have the missing messages, although its log is shorter.
    private func requireNewName(for output: BackupOutput) throws {
        guard !output.isStream, try FileLookup.exists(file) else { return }
        let message = "\(Self.missingCarriesWarning). Use another name, so that \(file) is kept."
        throw CommandFailure(status: .refused, message: message)
    }
}
