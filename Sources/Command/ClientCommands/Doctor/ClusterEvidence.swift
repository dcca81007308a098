import TandemAPI
import TandemRaft

/// The answers of the nodes and the operator's statements, combined into one view of the cluster.
struct ClusterEvidence: Sendable {
    /// One entry for each process that responded.
    let answers: [ObservedNode]
    /// The lines of `--stopped`, except those of nodes that run with their data again.
    let stopped: [ObservedNode]
    /// The names that the operator has declared lost.
    let lost: [String]
    /// The highest known epoch. Log positions can't be compared across epochs, because a promotion can skip ids.
    let epoch: UInt64?
    /// The entries of the newest member lists. A name can appear more than once.
    private let listed: [ListedNode]

    /// Two answers with the same address come from one process if their uptimes differ by no more than this.
    private static let uptimeToleranceSeconds: UInt64 = 5

    init(reports: [NodeReport], call: DoctorCall) {
        let answers = Self.processes(in: reports)
        let lines = call.stopped.filter { line in
            let isBack = answers.contains { node in
                node.runsWithData && node.name == line.name && (line.cluster == nil || line.cluster == node.cluster)
            }
            return !isBack
        }
        let stopped = lines.map { ObservedNode($0) }
        let nodes = answers + stopped
        let epoch = nodes.compactMap(\.epoch).max()
        self.answers = answers
        self.stopped = stopped
        self.epoch = epoch
        lost = call.lost + lines.filter { $0.fault == .lost }.map(\.name)
        listed = Self.newestLists(of: nodes.filter { $0.epoch == epoch })
    }

    private static func processes(in reports: [NodeReport]) -> [ObservedNode] {
        var processes: [ObservedNode] = []
        for report in reports {
            guard let status = report.status else { continue }
            let node = ObservedNode(status, at: report.url)
            let isRepeat = processes.contains { known in
                let difference =
                    max(known.uptimeSeconds, node.uptimeSeconds) - min(known.uptimeSeconds, node.uptimeSeconds)
                return known.status?.node.url == status.node.url && known.incarnation == node.incarnation
                    && difference <= uptimeToleranceSeconds
            }
            if !isRepeat { processes.append(node) }
        }
        return processes
    }

    /// A damaged log can lack a change of members, so its list only adds to that of the longest undamaged log.
    private static func newestLists(of nodes: [ObservedNode]) -> [ListedNode] {
        if let primary = nodes.first(where: \.isPrimary) { return primary.members }
        let undamaged = nodes.filter { $0.runsUndamaged && !$0.members.isEmpty }.max { $0.position < $1.position }
        guard let undamaged else { return nodes.flatMap(\.members) }
        return undamaged.members + nodes.filter { $0.position > undamaged.position }.flatMap(\.members)
    }

    /// The members that the plan assumes, each name once.
    var members: [ListedNode] {
        listed.map(\.name).withoutRepeats.sorted().compactMap { name in listed.first { $0.name == name } }
    }

    func member(named name: String) -> ListedNode? { listed.first { $0.name == name } }

    func isMember(_ node: ObservedNode) -> Bool {
        let isRemoved = node.reports(.notAMember)
        return !isRemoved && listed.contains { node.matches($0) }
    }

    func isWitness(_ node: ObservedNode) -> Bool {
        node.kind == .witness || member(named: node.name)?.kind == .witness
    }

    /// The members that respond with their data.
    var running: [ObservedNode] { answers.filter { $0.runsWithData && isMember($0) } }

    var primaries: [ObservedNode] { answers.filter(\.isPrimary) }

    /// The members that neither respond with their data, nor are named in `--lost` or `--stopped`.
    var silent: [String] {
        let accounted = Set(running.map(\.name) + stopped.map(\.name) + lost)
        return members.map(\.name).filter { !accounted.contains($0) }
    }

    /// Whether a node runs although it does not respond here: the primary reaches it, or a member follows it.
    func isReachedOnlyByMembers(_ name: String) -> Bool {
        guard !answers.contains(where: { $0.name == name }) else { return false }
        return running.contains { node in
            let isReached = node.status?.members.contains { $0.id == name && $0.reachable == true } ?? false
            return isReached && (node.isPrimary || node.status?.leader?.id == name)
        }
    }

    /// The members from whose messages the cluster can continue.
    var sources: [ObservedNode] {
        let salvageable = stopped.filter { [.corrupt, .truncated].contains($0.line?.fault) && isMember($0) }
        // A node that has not yet copied the entry that added it can't be promoted.
        let joined = running.filter { node in node.isDamaged || node.members.contains { node.matches($0) } }
        return (joined + salvageable).filter { $0.lastEntry != nil && $0.epoch == epoch && !isWitness($0) }
    }

    /// The source with the most messages. A tie goes to an undamaged one, then to a voter, and then to the first name.
    var best: ObservedNode? {
        func rank(_ node: ObservedNode) -> (Int, UInt64, UInt64, Int, Int) {
            let (term, index) = node.position
            return (node.isInSnapshot ? 0 : 1, term, index, node.isDamaged ? 0 : 1, node.kind == .voter ? 1 : 0)
        }
        return sources.sorted { $0.name < $1.name }.max { rank($0) < rank($1) }
    }

    /// The names that `--lost` accepts; nil if no member list is known.
    var knownNames: Set<String>? {
        guard !listed.isEmpty else { return nil }
        return Set((answers + stopped).flatMap { [$0.name] + $0.members.map(\.name) })
    }

    /// The state of the cluster, for people.
    var description: [String] {
        let named = primaries.map(\.name)
        let absence = running.contains { $0.status?.leader != nil } ? "No primary responds." : "There is no primary."
        let first = named.isEmpty ? absence : named.with("is the primary.", "are primaries.")
        let withLine = stopped.map(\.name).filter { !lost.contains($0) }
        let empty = silent.filter { name in answers.contains { $0.name == name } }
        let groups: [([String], String, String)] = [
            (running.filter { !$0.isDamaged && !$0.isPrimary }.map(\.name), "runs.", "run."),
            (answers.filter(\.isDamaged).map(\.name), "has a corrupt log.", "have corrupt logs."),
            (withLine, "has stopped.", "have stopped."),
            (empty, "runs without the member's data.", "run without the members' data."),
            (silent.filter { !empty.contains($0) }, "doesn't respond.", "don't respond."),
            (lost, "is lost.", "are lost."),
        ]
        let sentences = groups.filter { !$0.0.isEmpty }.map { $0.0.sorted().with($0.1, $0.2) }
        let state = ([answers.isEmpty ? "No node responds." : first] + sentences).joined(separator: " ")
        let list = members.map { $0.kind == .voter ? $0.name : "\($0.name) (\($0.kind.name))" }
        return list.isEmpty ? [state] : [state, "Members: \(list.joined(separator: ", "))."]
    }
}
