import TandemAPI
import TandemRaft

// The steps for a cluster that has a primary.
extension RecoveryPlanner {
    func stepWith(primary: ObservedNode) -> RecoveryStep {
        // A damaged primary may have the only copy of its other entries, so no node is replaced while it leads.
        guard !primary.isDamaged else { return startOfSilentMembers ?? awaitedRepair ?? stepFor(damaged: primary) }
        // A full disk can keep a node from joining, repairing its log or catching up, but not from starting.
        if let step = freeingOfSpace(among: nodesThatNeedSpaceFirst(under: primary)) {
            return connectionFromThisMachine == nil ? startOfSilentMembers ?? step : step
        }
        let joining = evidence.answers.filter { $0.reports(.joining) && $0.uptimeSeconds < Self.settlingSeconds }
        if let node = joining.first { return wait(for: [node.name], because: "\(node.name) is joining") }
        let present = primary.voters.count { voter in evidence.running.contains { $0.matches(voter) } }
        guard present > primary.voters.count / 2 else {
            return startOfSilentMembers ?? wait(for: [primary.name], because: "\(primary.name) has lost its majority")
        }
        if let step = awaitedRepair { return step }
        if let name = nodesToReplace(under: primary).first { return replace(name, under: primary) }
        if let step = startOfSilentMembers ?? awaitedFollowers { return step }
        guard primary.outage != nil else { return nothingToRecover }
        let text = "Next: remove the cause for which writes fail. tandem status shows the problems of each node."
        return step(.connect, [primary.name], [.text(text)])
    }

    /// The replacement of a voter or the witness is more urgent than a learner, unless that is about to become a voter.
    private func nodesThatNeedSpaceFirst(under primary: ObservedNode) -> [ObservedNode] {
        let lacksVote = nodesToReplace(under: primary).contains { kind(of: $0, under: primary) != .learner }
        guard lacksVote else { return evidence.answers }
        return evidence.answers.filter { !$0.runsUndamaged || kind(of: $0.name, under: primary) != .learner }
    }

    /// A problem that needs no recovery, such as a lack of connections, may still be why the operator asks.
    private var nothingToRecover: RecoveryStep {
        let problems: [RecoveryStep.Line] = evidence.running.flatMap { node in
            (node.status?.problems ?? []).map { .text("\(node.name) reports \($0.name): \($0.detail)") }
        }
        return step(.nothing, [], problems + [.text("There is nothing to recover.")])
    }

    /// The witness comes last, because the cluster admits it only once there are two voters.
    private func nodesToReplace(under primary: ObservedNode) -> [String] {
        let sound = evidence.running.filter { $0.isPrimary || !($0.isDamaged || $0.reports(.historyDiffers)) }
        let unfit = (evidence.answers + evidence.stopped).filter { node in
            guard evidence.member(named: node.name) == nil else { return true }
            // A promotion removes the witness. It can return only to a pair.
            guard node.kind != .witness else { return hasPlaceForWitness(primary) && !node.reports(.joining) }
            return node.runsWithData || (node.line != nil && node.line?.fault != .lost)
        }
        let lostMembers = evidence.lost.filter { evidence.member(named: $0) != nil }
        let names = Set(unfit.map(\.name) + lostMembers).subtracting(sound.map(\.name)).sorted()
        return names.filter { kind(of: $0, under: primary) != .witness }
            + names.filter { kind(of: $0, under: primary) == .witness }
    }

    private func hasPlaceForWitness(_ primary: ObservedNode) -> Bool {
        let kinds = primary.members.map { kind(of: $0.name, under: primary) }
        return kinds.count { $0 == .voter } == 2 && !kinds.contains(.witness)
    }

    /// The kind that a node is meant to have. A promotion makes the other voters learners until they return.
    private func kind(of name: String, under primary: ObservedNode) -> Membership.Member.Kind {
        let own = (evidence.stopped + evidence.answers).first { $0.name == name }
        guard let listed = evidence.member(named: name) else { return own?.kind == .witness ? .witness : .voter }
        guard listed.kind == .learner else { return listed.kind }
        let awaitsVote = (primary.status?.notices ?? []).contains { notice in
            notice.name == StatusProblemName.learnerWaiting.rawValue && notice.detail.hasPrefix("\(name) ")
        }
        let wasVoter = own?.kind == .voter && (own?.line != nil || own?.cluster != nil)
        return awaitsVote || wasVoter ? .voter : .learner
    }

    private func replace(_ name: String, under primary: ObservedNode) -> RecoveryStep {
        let node = (evidence.stopped + evidence.answers).first { $0.name == name }
        let listed = evidence.member(named: name)
        let url = listed?.url ?? node?.status?.node.url ?? node?.url
        let primaryURL = primary.status?.node.url ?? ""
        var options = ["--join", primaryURL, "--rejoin"]
        switch kind(of: name, under: primary) {
        case .voter: break
        case .learner: options.append("--learner")
        case .witness: options += ["--witness", "\(name)=\(url ?? "URL")"]
        }
        var lines: [RecoveryStep.Line] = []
        if let advice = node.flatMap({ alternativeToReplacing($0) }) { lines.append(.text(advice)) }
        lines += [
            .text("Next: replace \(name). That loses nothing that the primary has acknowledged."),
            .text("Stop it, and move its data directory aside."),
            .text("Start it as before, but without any --voter, --witness, --learner and --join that it had."),
            .text("Add \(RecoveryStep.shellLine(options)) instead."),
            .template(["tandem", "serve", "--id", name] + options + ["--data", "DIR"]),
            duty("Once it has caught up, remove --rejoin", section: "Replace a node"),
        ]
        let wasPromoted = primary.epoch != 0
        let mayBeOfAnotherEpoch = node?.line?.fault == .unreadable || (wasPromoted && node?.epoch != primary.epoch)
        if mayBeOfAnotherEpoch {
            lines.append(
                .text("Keep the old directory. After a promotion, it can have messages that no other node has.")
            )
        }
        if listed != nil { lines.append(.text("To continue without \(name) instead, use tandem member remove.")) }
        // The replaced node may have been the last one to list them, and `--lost` accepts only known names.
        let formerMembers = call.lost.filter { evidence.member(named: $0) == nil }
        let next = call.forgetting([name] + formerMembers).asking([primary.url, node?.url ?? url])
        return step(.replace, [name], lines, next: next)
    }

    private func alternativeToReplacing(_ node: ObservedNode) -> String? {
        if node.runsWithData, !evidence.isMember(node) {
            return "\(node.name) is no longer a member. If you don't need it, just stop it."
        }
        if let joining = node.status?.problems.first(where: { $0.name == StatusProblemName.joining.rawValue }) {
            return "\(node.name) can't join: \(joining.detail)"
        }
        if node.status != nil, !node.runsWithData {
            return "\(node.name) has no data. If its volume is not mounted, mount it and restart the node instead."
        }
        guard node.isDamaged, node.line?.fault != .lost else { return nil }
        return "Check the disk of \(node.name), and restart it once, because the error may be temporary."
    }

    private var awaitedFollowers: RecoveryStep? {
        let cutOff = evidence.running.filter { $0.reports(.noPrimary) }.map(\.name)
        guard cutOff.isEmpty else { return connect(cutOff, because: cutOff.with("knows", "know") + " no primary.") }
        let behind = evidence.running.filter { $0.status?.leader == nil || $0.status?.catchUp != nil }.map(\.name)
        guard !behind.isEmpty else { return nil }
        return wait(for: behind, because: behind.with("is", "are") + " catching up")
    }

    /// - Parameter reason: a sentence.
    func connect(_ names: [String], because reason: String) -> RecoveryStep {
        let text =
            "Next: check the links, addresses, secrets and disks of \(names.inWords). tandem status shows the "
            + "problems that they report. That loses nothing."
        return step(.connect, names, [.text(reason), .text(text)])
    }
}
