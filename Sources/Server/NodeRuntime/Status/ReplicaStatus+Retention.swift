import TandemAPI
import TandemBroker
package import TandemRetention

// What `/status` reports about compaction, erasure and retention.
extension ReplicaStatus {
    /// The cleaner's status on the primary. Nil on other nodes, whose measurements date from an earlier term.
    package var cleaningAsPrimary: CleaningStatus? { role == .leader ? cleaning : nil }

    var retentionProblems: [Problem] {
        var found: [Problem] = []
        if let obstacle = cleaningAsPrimary?.obstacle {
            found.append(Problem(name: .cleaningPaused, detail: "Compaction is paused, because \(obstacle.advice)"))
        }
        if isErasureOverdue {
            let detail =
                "The entries before \(compaction.erasureIndex) were due to be erased by \(compaction.erasureDeadline), "
                + "but this node's log starts at \(oldestIndex). Check the primary for cleaning-paused, let running "
                + "backups finish, or raise the time with tandem retention set --erase-within."
            found.append(Problem(name: .erasureOverdue, detail: detail))
        }
        return found
    }

    /// Conditions that an operator should know, although the node is healthy.
    package var notices: [Problem] {
        var found = consumerNotices + memberNotices
        if let formatNotice { found.append(formatNotice) }
        // Only an administrator may read the rules' names.
        if case let paused = compaction.rules.sorted.count(where: \.isPaused), paused > 0 {
            let detail =
                "Paused retention rules remove and refuse nothing (\(paused) now). A restore pauses all rules. "
                + "Check them with tandem retention rule list, and run tandem retention rule resume --all."
            found.append(Problem(name: .rulesPaused, detail: detail))
        }
        let isUndecided = compaction.options.keepsPerMessage == nil
        if role == .leader, keepHoldsLog, isUndecided {
            let detail =
                "One unhandled message of a consumer with keep suspends retention for all later messages. "
                + "To protect only each consumer's own messages, run tandem retention set --keep messages. "
                + "To continue as before, use --keep log."
            found.append(Problem(name: .keepHoldsLog, detail: detail))
        }
        if let faultToleranceNotice { found.append(faultToleranceNotice) }
        return found
    }
}

extension CleaningStatus.Obstacle {
    /// The cause as the end of a sentence, and the remedy.
    fileprivate var advice: String {
        switch self {
        case .degradedPair:
            "the pair is degraded, and the messages that it moves would have only one copy. Start the backup, or free "
                + "space on its disk. Without --min-copies 2, compaction also resumes when the primary's disk fills up."
        case .trimDelayed:
            "a running backup or a lagging member still needs the old entries. Let the backup finish, and repair or "
                + "remove the member."
        case .diskFull:
            "the disks have no space for the messages that it must move. Free disk space or lower the retention limits."
        }
    }
}
