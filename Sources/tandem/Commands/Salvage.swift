import ArgumentParser
import Messaging
import Raft
import Storage

/// `tandem salvage`
struct Salvage: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Let a node that is alone go on without messages that its disk lost.",
        discussion: """
            For a cluster of which one node is left. After a loss it serves nothing, and /status shows the problem \
            repairing, or it ends at each start: nobody has copies. Put back a good copy of its data directory, if you \
            have one. Else stop the node, and run this command on its machine, as its user. It reads the whole log and \
            says what is lost; with --accept-loss it makes the log usable without that. All other messages keep their \
            ids. Status 1: nothing was changed.
            """
    )

    @Option(help: ArgumentHelp("The node's data directory.", valueName: "dir"))
    var data: String

    @Flag(help: "Give up what is lost.")
    var acceptLoss = false

    @Flag(help: "The other members of the cluster are gone too, and none of them will ever come back.")
    var alone = false

    func run() throws {
        do {
            let directory = try DataDirectory.openExisting(
                on: try RealDisk(path: data, isMade: false),
                start: .random(in: 1 ... .max)
            )
            let outcome = Result { try salvage(directory) }
            try directory.close()
            try StandardOutput.print(outcome.get())
        } catch let error as StorageError {
            throw CommandFailure(status: .refused, message: "\(error)")
        }
    }

    /// - Returns: what was done.
    private func salvage(_ directory: DataDirectory) throws -> String {
        let loss = try directory.findLoss()
        guard !loss.isEmpty else { return "Everything can be read: there is nothing to give up." }
        let description = Self.description(of: loss)
        guard alone || loss.others.isEmpty else {
            let others = loss.others.map { "\($0.id) at \($0.url)" }.joined(separator: ", ")
            let remedy =
                loss.end == nil
                ? "Start this one while they run, and it gets from them what it lost."
                : "Set this directory aside, and start the node with an empty one, --join and --rejoin."
            throw CommandFailure(
                status: .refused,
                message: "\(description)\nNothing was changed: this node may not be alone. The log names \(others) "
                    + "too. \(remedy) If they are gone for ever, add --alone."
            )
        }
        guard acceptLoss else {
            throw CommandFailure(
                status: .refused,
                message: "\(description)\nNothing was changed. To go on without what is lost, add --accept-loss."
            )
        }
        try directory.discard(loss, directive: Directive.retain(RetentionPolicy()).payload)
        let next = loss.others.isEmpty ? "" : " If it finds no primary then, promote it: tandem promote."
        return "\(description)\nThis was given up. Start the node again.\(next)"
    }

    static func description(of loss: LogLoss) -> String {
        var lines: [String] = []
        if !loss.entries.isEmpty {
            lines.append("What had these ids can't be read: \(loss.entries.map(\.text).joined(separator: ", ")).")
        }
        if let end = loss.end {
            lines.append("The end is missing: new messages get ids from \(end) on, which others may have had.")
        }
        if loss.mayHaveDirective {
            lines.append(
                "How long messages are kept may be lost too: none is removed until you set that, with tandem retention."
            )
        }
        return lines.joined(separator: "\n")
    }
}
