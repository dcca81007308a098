import Logging
import TandemAPI
import TandemRaft

/// Logs the problems in `/status`: once with the remedy when a problem begins, and once when it ends.
struct ProblemLog: Sendable {
    /// A problem is identified by its name and member, even if its text changes.
    private struct Entry {
        var name: StatusProblemName
        var member: NodeID?
        var since: Instant
        var isLogged = false

        func speaks(of problem: ReplicaStatus.Problem) -> Bool {
            (name, member) == (problem.name, problem.member)
        }

        var isKnownOnlyToPrimary: Bool {
            switch name {
            case .cleaningPaused, .degraded, .memberStalled, .memberUnreachable, .mixedVersions: true
            case .historyDiffers: member != nil
            default: false
            }
        }
    }

    /// Shorter problems, such as an election, are not logged.
    static let durationMin = Duration.seconds(1)

    private var entries: [Entry] = []

    /// Drops the problems that only a primary can see. A former primary no longer reports them, even if they persist.
    mutating func forgetPrimaryProblems() {
        entries.removeAll(where: \.isKnownOnlyToPrimary)
    }

    /// - Returns: the lines to log now.
    mutating func note(_ problems: [ReplicaStatus.Problem], now: Instant) -> [Line] {
        guard !problems.isEmpty || !entries.isEmpty else { return [] }
        var lines: [Line] = []
        entries.removeAll { entry in
            guard !problems.contains(where: entry.speaks(of:)) else { return false }
            if entry.isLogged { lines.append(Line(isOver: true, name: entry.name, member: entry.member)) }
            return true
        }
        for problem in problems {
            guard let place = entries.firstIndex(where: { $0.speaks(of: problem) }) else {
                entries.append(Entry(name: problem.name, member: problem.member, since: now))
                continue
            }
            guard !entries[place].isLogged, now >= entries[place].since + Self.durationMin else { continue }
            entries[place].isLogged = true
            lines.append(Line(isOver: false, name: problem.name, member: problem.member, detail: problem.detail))
        }
        return lines
    }

    struct Line: Hashable, Sendable {
        var isOver: Bool
        var name: StatusProblemName
        var member: NodeID?
        var detail = ""

        func write(to logger: Logger) {
            var metadata: Logger.Metadata = ["problem": "\(name.rawValue)"]
            if let member { metadata["member"] = "\(member)" }
            guard !isOver else { return logger.notice("problem resolved", metadata: metadata) }
            logger.warning("\(detail)", metadata: metadata)
        }
    }
}
