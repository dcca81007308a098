import ArgumentParser
import Glibc
import TandemAPI
import TandemBroker
import TandemClientCommands
import TandemCommandSupport
import TandemFormat
import TandemNodeRuntime
import TandemRaft
import TandemStorage

/// `tandem restore`
struct Restore: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Create a new cluster's data directory from a backup file.",
        discussion: """
            Messages keep their ids and timestamps, and new ids start far above them. Idempotency keys, queues, \
            schedules and revocations are restored too. Retention limits are removed, and retention rules and push \
            consumers are paused. Restore on only one machine. Start that node with tandem serve, then add other \
            nodes with --join.
            """
    )

    @Argument(help: "A file from tandem backup, or - for standard input.")
    var file: String

    @Option("The data directory to create. It must be empty or missing.", valueName: "dir")
    var data: String?

    @Option("The restored node's name.", default: NodeName.first.text)
    var id = NodeName.first

    @Option(
        help: ArgumentHelp(
            "The restored node's URL. If it starts with another one, it updates the membership itself.",
            valueName: "url"
        ),
        transform: BaseURL.init(parsingReachable:)
    )
    var advertise: BaseURL?

    @Option(
        "Use at most this data format, so that an earlier version can open the directory. Give tandem serve the same.",
        default: "no limit"
    )
    var maxFormat: FormatLimit?

    @Flag(help: "Only verify the file and describe its contents.")
    var check = false

    func validate() throws {
        if !check, data?.isEmpty != false {
            throw ValidationError("Use --data DIR to restore the backup, or --check to verify it.")
        }
        if file == "-", StandardInput.isTerminal { throw ValidationError("Redirect standard input, or name a file.") }
    }

    func run() throws {
        do {
            try restore()
        } catch let error where error is BackupError || error is StorageError {
            throw CommandFailure(status: .refused, message: "\(error)")
        }
    }

    private func restore() throws {
        let source = file == "-" ? STDIN_FILENO : open(file, O_RDONLY | O_CLOEXEC)
        guard source >= 0 else {
            throw CommandFailure(status: .refused, message: "can't read \(file): \(String(cString: strerror(errno)))")
        }
        guard let data, !check else {
            return try StandardOutput.print("Verified \(Self.describe(try read(source, into: nil))).")
        }
        let summary = try RestoreTarget.fill(data, as: NodeID(id.text)) { try read(source, into: $0) }
        var lines = ["Restored \(Self.describe(summary)).", NewIDs.notice(skippedThrough: summary.skippedThrough)]
        lines += summary.retention.instructions
        if summary.pushes > 0 {
            lines.append("Paused \(Self.count(summary.pushes, "push consumer")). Resume each with tandem queue set.")
        }
        lines.append("Start the node with --id \(id.text) and this --data, then add empty nodes with --join.")
        lines.append("If you add nodes, give every node, including this one, a --join for each address.")
        try StandardOutput.print(lines.joined(separator: "\n"))
    }

    private func read(_ source: Int32, into directory: DataDirectory?) throws -> BackupSummary {
        var restorer = BackupRestorer(
            into: directory,
            url: advertise?.memberURL ?? SocketAddress.usual.url,
            formatMax: maxFormat?.format ?? .latest
        )
        var progress = BackupProgress()
        defer { progress.clear() }
        while case let bytes = try StandardInput.read(from: source, named: file), !bytes.isEmpty {
            try restorer.read(bytes)
            progress.show(restorer.parser)
        }
        return try restorer.finish()
    }

    private static func describe(_ summary: BackupSummary) -> String {
        let header = summary.header
        return "the backup of cluster \(header.clusterID) from \(Timestamp(millisecondsSinceEpoch: header.createdAt)), "
            + "through id \(header.lastIndex): \(count(summary.messages, "message")), "
            + "\(count(summary.consumers, "consumer")), \(summary.scheduled) scheduled"
            + (summary.recurring > 0 ? ", \(summary.recurring) recurring" : "")
            + (summary.hooks > 0 ? ", \(count(summary.hooks, "hook"))" : "")
            + (summary.lacksCarries ? ". \(Backup.missingCarriesWarning)" : "")
    }

    private static func count(_ number: Int, _ noun: String) -> String { "\(number) \(noun)\(number == 1 ? "" : "s")" }
}
