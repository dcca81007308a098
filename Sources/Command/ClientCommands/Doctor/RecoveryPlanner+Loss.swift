import TandemAPI
import TandemRaft

// The steps that can lose acknowledged messages.
extension RecoveryPlanner {
    func forcedPromotion(of node: ObservedNode) -> RecoveryStep {
        guard !node.hasEveryCommit else {
            // Such a node skips no ids, because it believes that it lacks nothing.
            return restore(because: "The directory of \(node.name) is old, so a promotion would assign ids again.")
        }
        if let step = freeingOfSpace(among: [node], advice: adviceForFullSurvivor(node)) { return step }
        let safe = node.isInSnapshot ? 0 : node.status?.mayLackAfter ?? node.commitIndex
        let loss = RecoveryStep.Loss(after: safe)
        var lines = warnings
        lines.append(.text("Next: promote \(node.name), which has the most messages. \(Self.sentence(for: loss))"))
        lines.append(.text("Save the survivors first. The promotion needs free space for a copy of the log:"))
        lines += backups(of: evidence.sources)
        lines.append(.command(promoteCommand(for: node) + ["--accept-loss"]))
        lines += [lossDuty, joinListDuty]
        return step(.promote, [node.name], lines, mayLose: loss, next: callAfterPromotion(of: node))
    }

    /// A disk that holds only the data directory may have no space to free.
    private func adviceForFullSurvivor(_ node: ObservedNode) -> [RecoveryStep.Line] {
        let need = "Its promotion needs as much free space as its messages use. Save it on another disk first:"
        let alternative = duty("If you can't free that much, restore that file instead", section: "Restore a cluster")
        return [.text(need)] + backups(of: [node]) + [alternative]
    }

    private var lossDuty: RecoveryStep.Line {
        duty("Afterwards, repeat recent token revocations and message deletions", section: "After a loss")
    }

    /// The step for a damaged node that has the most messages.
    func stepFor(damaged node: ObservedNode) -> RecoveryStep {
        guard let line = node.line else {
            // The scan of a single node prints no line, because there is nothing to compare.
            let isSingle = evidence.members.allSatisfy { $0.name == node.name }
            return isSingle ? salvage(node) : inspect(node)
        }
        let helper = evidence.sources.first { other in
            guard line.fault == .corrupt, other.runsUndamaged, let needed = line.lastCorrupt else { return false }
            let isPrefix = other.lastEntry?.term == node.lastEntry?.term
            return needed <= (isPrefix ? other.lastIndex : other.commitIndex)
        }
        guard let helper else { return salvage(node) }
        let instruction =
            "start \(node.name), which repairs its log from \(helper.name). If it doesn't, check its free space and "
            + "the link between them."
        return start([node.name], instruction)
    }

    private func salvage(_ node: ObservedNode) -> RecoveryStep {
        let present = (evidence.answers + evidence.stopped).filter { $0.line?.fault != .lost }
        let others = present.map(\.name).withoutRepeats.filter { $0 != node.name }.sorted()
        let loss = RecoveryStep.Loss(after: lastSafeID(afterSalvageOf: node), unreadableEntries: true)
        var lines = warnings
        lines.append(.text("Check the disk of \(node.name), and restart it once, because the error may be temporary."))
        lines.append(.text("Next: salvage \(node.name), which has the most messages. \(Self.sentence(for: loss))"))
        let saves = backups(of: evidence.answers)
        if !saves.isEmpty { lines += [.text("Save the other nodes, which may have some of those messages:")] + saves }
        if !others.isEmpty {
            // A salvage need not begin an epoch, so an old member could form a majority with a log that differs.
            lines.append(.text("Stop \(others.inWords), move each data directory aside, and leave them stopped."))
        }
        lines += [
            .text("Stop \(node.name), and salvage its data directory:"),
            .command(["tandem", "salvage", "--data", "DIR", "--accept-loss", "--alone"]),
            .text("Start \(node.name) as before, with the same options and that directory."),
            .template(["tandem", "serve", "--id", node.name, "--data", "DIR"]),
            lossDuty,
        ]
        if evidence.members.count > 1 { lines.append(joinListDuty) }
        if node.url?.isKnownAddress != true {
            lines.append(.text("Add the --url of \(node.name) to the next command."))
        }
        var next = call.asking([node.url])
        next.lost = []
        next.stopped = (others + evidence.lost).withoutRepeats.map { lostLine(for: $0) }
        return step(.salvage, [node.name] + others, lines, mayLose: loss, next: next)
    }

    /// Nil if no member can have had an acknowledged entry beyond the node's log.
    private func lastSafeID(afterSalvageOf node: ObservedNode) -> UInt64? {
        // The end of a running node's damaged log is not verified.
        let complete = evidence.sources.filter { $0.runsUndamaged || $0.line?.fault == .corrupt }
        let unknown = evidence.members.filter { member in !complete.contains { $0.name == member.name } }
        let hasWholeEnd = node.line?.fault == .corrupt
        let isBehindSnapshot = evidence.sources.contains { $0.position > node.position }
        if hasWholeEnd, !isBehindSnapshot, unknown.allSatisfy({ $0.kind == .witness }) { return nil }
        // Compaction moves old messages to the end of the log.
        let oldestIndex = node.line?.oldestIndex ?? node.status?.storage.oldestIndex ?? 1
        guard oldestIndex <= 1, !isBehindSnapshot else { return 0 }
        // A majority of other voters may have replaced the node's last entries.
        let voters = evidence.members.count { $0.kind != .learner }
        let mayBeOverruled = unknown.count { $0.name != node.name && $0.kind != .learner } > voters / 2
        return mayBeOverruled ? min(node.lastIndex, complete.map(\.commitIndex).max() ?? 0) : node.lastIndex
    }

    func restore(because reason: String) -> RecoveryStep {
        var lines = warnings
        let search = "for a data directory on a detached volume, and start a node on it."
        // Without a member list, the URLs may be those of the lost nodes of a healthy cluster.
        if evidence.members.isEmpty {
            lines += [
                .text("The members are unknown, and only \(reports.map(\.url).with("was", "were")) tried."),
                .text("Next: ask again with a --url for every other node of the cluster. Also look \(search)"),
            ]
        } else {
            lines.append(.text("\(reason) Look \(search)"))
        }
        let saves = backups(of: evidence.answers)
        if !saves.isEmpty { lines += [.text("Save the running nodes, which may be newer than your files:")] + saves }
        let condition = evidence.members.isEmpty ? "Only if the cluster has no other node," : "Next: otherwise"
        lines += [
            .text("\(condition) restore the newest backup file. That loses everything since that file."),
            .text("Keep all data directories, and follow \"Restore a cluster\" in \(Self.manual):"),
            .command(["tandem", "restore", "FILE", "--id", "NAME", "--data", "DIR"]),
            lossDuty,
            joinListDuty,
        ]
        let next = DoctorCall(urls: call.urls, credentials: call.credentials)
        return step(.restore, [], lines, mayLose: RecoveryStep.Loss(after: 0), next: next)
    }

    /// Names the directories that may have the messages that a step loses.
    private var warnings: [RecoveryStep.Line] {
        evidence.stopped.filter { !evidence.isWitness($0) }.compactMap { node in
            switch node.line?.fault {
            case .unreadable:
                .text(
                    "No command can open the data directory of \(node.name), but it may have the only copy of the "
                        + "latest messages. Keep that directory."
                )
            case .stale: .text("The directory of \(node.name) is an old copy. If you have the newest, start that.")
            default: nil
            }
        }
    }

    private static func sentence(for loss: RecoveryStep.Loss) -> String {
        let entries = "That loses the entries that tandem salvage lists as unreadable"
        guard let after = loss.after else { return entries + "." }
        let ids = "can lose acknowledged messages with " + (after == 0 ? "any id." : "ids above \(after).")
        return loss.unreadableEntries ? "\(entries), and \(ids)" : "That \(ids)"
    }
}
