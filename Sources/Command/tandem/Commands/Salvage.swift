import ArgumentParser
import TandemClientCommands
import TandemCommandSupport
import TandemMessageIndex
import TandemNodeRuntime
import TandemRaft
import TandemStorage

/// `tandem salvage`
struct Salvage: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Recover the last remaining node by discarding corrupt log entries.",
        discussion: """
            Use this when a node's log is corrupt and no other node has a copy: /status keeps reporting the problem \
            repairing, or the node exits at startup. First check the disk and restart the node, because a read error \
            can be temporary. If you have a recent backup, consider tandem restore instead. Otherwise, stop the node \
            and run this command on its machine, as its user. The command scans the log and reports the lost \
            entries; --accept-loss discards them. All other messages keep their ids. If the end of the log is lost, \
            new ids start far above it. Without --accept-loss, the command changes no message, but it counts as a \
            start of the directory. Exit status 1: the command refused, or a disk error interrupted it. You can \
            safely run it again.
            """
    )

    @Option(help: ArgumentHelp("The node's data directory.", valueName: "dir"))
    var data: String

    @Flag(help: "Discard the unreadable entries.")
    var acceptLoss = false

    @Flag(help: "Confirm that all other members of the cluster are lost, or stopped and will return empty.")
    var alone = false

    private var consent: LossConsent {
        guard acceptLoss else { return .refused }
        return alone ? .accepted : .acceptedIfAlone
    }

    func run() throws {
        do {
            let directory = try DataDirectory.openExisting(
                on: try RealDisk(path: data, isMade: false),
                start: .random(in: 1 ... .max),
                consent: consent
            )
            let outcome = Result { try salvage(directory) }
            // A fatal error makes the close fail too, but only the outcome describes the loss.
            let closed = Result { try directory.close() }
            try StandardOutput.print(outcome.get())
            try closed.get()
        } catch let error as StorageError {
            let message = "\(error)".referringToDoctor(about: error.report(ofDirectoryAt: data))
            throw CommandFailure(status: .refused, message: message)
        }
    }

    /// - Returns: what was done.
    private func salvage(_ directory: DataDirectory) throws -> String {
        try directory.checkIndex(path: "\(data)/view.db")
        let loss = try findLoss(in: directory)
        guard !loss.isEmpty else {
            let repairs = directory.recovered.corruption.map { "Repaired the file \($0.file).\n" }
            return repairs.joined() + "The log is intact: there is nothing to discard."
        }
        let description = Self.description(of: loss, carriedIDs: try directory.carriedIDs(in: loss))
        guard alone || loss.others.isEmpty else {
            let others = loss.others.map { "\($0.id) at \($0.url)" }.joined(separator: ", ")
            let message =
                "\(description)\nNothing was changed, because the log lists other members: \(others). They may have "
                + "the lost entries, so add --alone only if tandem doctor says so."
            throw CommandFailure(status: .refused, message: message.referringToDoctor(about: try directory.report()))
        }
        guard acceptLoss else {
            throw CommandFailure(
                status: .refused,
                message: "\(description)\nNothing was changed. To discard the lost entries, add --accept-loss."
            )
        }
        let pause = loss.mayHaveDirective ? try RetentionPause(salvaging: directory, despite: loss) : nil
        var lines = [description] + (pause?.instructions ?? [])
        let membership = try directory.replacementMembership(for: loss)
        do {
            try directory.discard(loss, directives: pause?.directives ?? [], membership: membership) {
                guard let end = loss.end else { return }
                lines.append(NewIDs.notice(skippedThrough: try Self.skipIDs(from: end, in: directory)))
            }
        } catch let error as StorageError {
            lines.append("\(error)")
            lines.append("The lost entries may be discarded already. Check the disk, and run this command again.")
            throw CommandFailure(status: .refused, message: lines.joined(separator: "\n"))
        }
        let isSoleVoter = loss.others.isEmpty && membership == nil
        let next = isSoleVoter ? "" : " If it finds no primary, run tandem promote."
        lines.append("Discarded the lost entries. Restart the node.\(next)")
        return lines.joined(separator: "\n")
    }

    private func findLoss(in directory: DataDirectory) throws -> LogLoss {
        do throws(StorageError) {
            return try directory.findLoss()
        } catch {
            let message = "\(error)".referringToDoctor(about: try directory.report())
            throw CommandFailure(status: .refused, message: message)
        }
    }

    private static func skipIDs(from firstLost: LogIndex, in directory: DataDirectory) throws -> UInt64? {
        do {
            return try directory.skipIDsOfLostTail(from: firstLost)
        } catch let error as StorageError where error.code == .diskFull {
            let message =
                "\(error)\nSkipping the ids of the lost entries needs as much free disk space as the stored messages "
                + "use. Free that space, or move the directory to a larger disk, and run this command again."
            throw CommandFailure(status: .tryAgain, message: message)
        }
    }

    private static func description(of loss: LogLoss, carriedIDs: [ClosedRange<UInt64>]) -> String {
        var lines: [String] = []
        if !loss.entries.isEmpty {
            lines.append(
                "The entries with these ids can't be read: \(loss.entries.map(\.text).joined(separator: ", "))."
            )
        }
        if let end = loss.end {
            lines.append("The end of the log is missing, from id \(end) on.")
        }
        if loss.mayHaveDirective {
            lines.append(
                "Changes to the retention limits and rules may be lost too, so --accept-loss pauses retention. Check "
                    + "tandem retention rule list before you resume it."
            )
            lines.append("Token revocations may be lost too. Check GET /revocations and repeat any that are missing.")
        }
        if loss.mayHaveRecord {
            lines.append(olderMessages(bytes: loss.recordBytes, ids: carriedIDs))
            lines.append(
                "Changes to queues, schedules and deletions may be lost too, so a queue may skip or repeat "
                    + "messages. Check tandem queue list, and use tandem queue seek to go back."
            )
        }
        return lines.joined(separator: "\n")
    }

    private static func olderMessages(bytes: Int?, ids: [ClosedRange<UInt64>]) -> String {
        let amount =
            bytes.map { "The lost entries can hold up to \($0) bytes" } ?? "Each lost entry can hold about 128 KiB"
        let ranges = ids.map { (LogIndex($0.lowerBound)...LogIndex($0.upperBound)).text }.joined(separator: ", ")
        let which = ids.isEmpty ? "so lower ids can be lost too" : "probably those with the ids \(ranges)"
        return "\(amount) of older messages that compaction or a recovery has moved, \(which). A backup file has "
            + "those that were sent before it was saved."
    }
}
