import TandemAPI
import TandemRaft

// The steps for a cluster without a primary that lose nothing. `RecoveryPlanner+Loss.swift` has the others.
extension RecoveryPlanner {
    var stepWithoutPrimary: RecoveryStep {
        // The log of a backup whose primary can't be reached from here never stops changing.
        if let step = connectionFromThisMachine { return step }
        let isSteady =
            earlier.count == evidence.answers.count
            && evidence.answers.allSatisfy { node in earlier.contains { node.isUnchanged(since: $0) } }
        guard isSteady else {
            // A load balancer may have hidden some of them from the earlier survey, and could do so every time.
            let unseen = evidence.answers.filter { node in !earlier.contains { $0.name == node.name } }
            return wait(for: [], because: "the nodes are still changing", next: call.asking(unseen.map(\.url)))
        }
        if let step = startOfSilentMembers ?? startOfFailedMembers { return step }
        if evidence.answers.contains(where: { $0.reports(.historyDiffers) }) {
            return choose("The nodes have different entries under the same id.")
        }
        if let step = election ?? awaitedRepair { return step }
        if let step = losslessPromotion ?? searchForMembers { return step }
        precondition(evidence.silent.isEmpty, "a step that can lose messages, although \(evidence.silent) are silent")
        guard let best = evidence.best else { return restore(because: "No node can continue the cluster.") }
        return best.isDamaged ? stepFor(damaged: best) : forcedPromotion(of: best)
    }

    /// Their directories show no damage, so they may complete a majority.
    private var startOfFailedMembers: RecoveryStep? {
        let failed = evidence.stopped.filter { $0.line?.fault == .failed && evidence.isMember($0) }.map(\.name)
        guard !failed.isEmpty else { return nil }
        return start(failed, "start \(failed.inWords) again. If a disk fails, copy the data directory to another.")
    }

    /// Applies the rule of an election: a majority of the candidate's voters runs, and none of them has a longer log.
    private var election: RecoveryStep? {
        for candidate in evidence.sources where candidate.runsUndamaged && candidate.kind == .voter {
            let supporters = evidence.running.filter { node in
                node.runsUndamaged && node.epoch == candidate.epoch && node.position <= candidate.position
                    && candidate.voters.contains { node.matches($0) }
            }
            guard supporters.count > candidate.voters.count / 2 else { continue }
            let reason = "Enough voters run for an election, but they don't reach each other."
            return freeingOfSpace(among: supporters) ?? connect(supporters.map(\.name).sorted(), because: reason)
        }
        return nil
    }

    /// This precedes the comparison of logs: another log can be longer only by entries that were never acknowledged.
    private var losslessPromotion: RecoveryStep? {
        let candidates = evidence.sources.filter { $0.runsUndamaged && $0.hasEveryCommit && !isOutdated($0) }
        guard let node = candidates.max(by: { $0.position < $1.position }) else { return nil }
        var lines: [RecoveryStep.Line] = [
            .text("Next: promote \(node.name). Every write needed it, so that loses nothing.")
        ]
        lines += addressWarnings(for: [node])
        lines += [
            .text("Unless its data directory is an old copy, or another node was promoted earlier, run:"),
            .command(promoteCommand(for: node)),
            joinListDuty,
        ]
        return step(.promote, [node.name], lines, next: callAfterPromotion(of: node))
    }

    /// Whether another node proves that the cluster has committed entries without this one, or could have.
    private func isOutdated(_ node: ObservedNode) -> Bool {
        let voters = Set(node.voters.map(\.name))
        return (evidence.running + evidence.sources).contains { other in
            guard other.epoch == node.epoch else { return false }
            let hasOtherVoters = !Set(other.voters.map(\.name)).isSubset(of: voters)
            return other.commitIndex > node.lastIndex || (other.position > node.position && hasOtherVoters)
        }
    }

    func promoteCommand(for node: ObservedNode) -> [String] {
        ["tandem", "promote", "--url", node.url ?? ""] + call.credentials
    }

    /// The promoted node will list neither the witness, nor members that it has never heard of.
    func callAfterPromotion(of node: ObservedNode) -> DoctorCall {
        let witnesses = evidence.running.filter { evidence.isWitness($0) }
        var next = call.asking([node.url] + witnesses.map(\.url))
        let unlisted = call.lost.filter { name in !node.members.contains { $0.name == name && $0.kind != .witness } }
        next = next.forgetting(unlisted)
        next.stopped += unlisted.map { lostLine(for: $0) }
        return next
    }

    func lostLine(for name: String) -> StoppedNode {
        let listed = evidence.member(named: name)
        let node = (evidence.answers + evidence.stopped).first { $0.name == name }
        var line = StoppedNode(name: name, fault: .lost)
        line.url = listed?.url ?? node?.url
        line.kind = listed?.kind ?? node?.kind
        return line
    }
}
