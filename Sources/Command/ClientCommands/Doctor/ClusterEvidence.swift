import TandemAPI
import TandemRaft

/// The answers of the nodes and the operator's statements, combined into one view of the cluster.
struct ClusterEvidence: Sendable {
    /// One entry for each process that responded.
    let answers: [ObservedNode]
    /// The URLs that returned no status.
    let failures: [FailedRequest]
    /// The lines of `--stopped`, except those of nodes that run with their data again.
    let stopped: [ObservedNode]
    /// The names that the operator has declared lost.
    let lost: [String]
    /// The highest known epoch. Log positions can't be compared across epochs, because a promotion can skip ids.
    let epoch: UInt64?
    /// The entries of the newest member lists. A name can appear more than once.
    private let listed: [ListedNode]
    /// The values of `--url`. The other URLs are defaults, or come from member lists.
    private let givenURLs: [String]

    /// Two answers with the same address come from one process if their uptimes differ by no more than this.
    private static let uptimeToleranceSeconds: UInt64 = 5

    init(reports: [NodeReport], listening: Set<String> = [], call: DoctorCall) {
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
        failures = reports.compactMap { FailedRequest($0, listening: listening) }
        givenURLs = call.urls
        lost = call.lost + lines.filter { $0.fault == .lost }.map(\.name)
        listed = Self.newestLists(of: nodes.filter { $0.epoch == epoch })
    }

    private static func processes(in reports: [NodeReport]) -> [ObservedNode] {
        var processes: [ObservedNode] = []
        for report in reports {
            guard let status = report.status else { continue }
            let node = ObservedNode(status, at: report.url)
            let earlier = processes.firstIndex { known in
                let difference =
                    max(known.uptimeSeconds, node.uptimeSeconds) - min(known.uptimeSeconds, node.uptimeSeconds)
                return known.status?.node.url == status.node.url && known.incarnation == node.incarnation
                    && difference <= uptimeToleranceSeconds
            }
            guard let earlier else {
                processes.append(node)
                continue
            }
            // Any other URL may be a load balancer, which can send a command for this node to another one.
            if node.isAtOwnAddress { processes[earlier] = node }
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

    /// What happened at a member's address, unless it returned a status.
    func failure(of name: String) -> FailedRequest? {
        failures.first { failure in listed.contains { $0.name == name && failure.isAt($0.url) } }
    }

    /// The members that deny access.
    var denying: [String] { members.map(\.name).filter { failure(of: $0)?.kind == .denied } }

    /// The nodes that can't store more messages. The primary knows which voters are too full for a write.
    var full: [String] {
        let names = answers.filter(\.reportsOwnFullDisk).map(\.name)
        let needed = members.map(\.name).filter { name in primaries.contains { $0.reportsLackOfSpace(on: name) } }
        return (names + needed).withoutRepeats.sorted()
    }

    /// Whether a name in `--lost` or `--stopped` is wrong.
    func isAlive(_ name: String) -> Bool {
        running.contains { $0.name == name } || isReachedOnlyByMembers(name) || denying.contains(name)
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
        let list = members.map { $0.kind == .voter ? $0.name : "\($0.name) (\($0.kind.name))" }
        let membership = list.isEmpty ? [] : ["Members: \(list.joined(separator: ", "))."]
        let outages = primaries.compactMap { node in node.outage.map { "Writes fail: \($0)." } }
        return [states] + membership + outages + failureSentences
    }

    /// Omits a default URL that the cluster does not use, and the address of a member that is accounted for.
    private var failureSentences: [String] {
        failures.compactMap { failure in
            let name = listed.first { failure.isAt($0.url) }?.name
            let isNamed = (answers + stopped).contains { $0.url.map(failure.isAt) == true }
            let isExpected =
                name.map(silent.contains) ?? (listed.isEmpty || (givenURLs.contains(failure.url) && !isNamed))
            return isExpected || failure.kind == .denied ? failure.sentence(about: name) : nil
        }
    }

    private var states: String {
        let named = primaries.map(\.name)
        let absence = running.contains { $0.status?.leader != nil } ? "No primary responds." : "There is no primary."
        let first = named.isEmpty ? absence : named.with("is the primary.", "are primaries.")
        let withLine = stopped.map(\.name).filter { !lost.contains($0) && !isAlive($0) }
        let empty = silent.filter { name in answers.contains { $0.name == name } }
        let groups: [([String], String, String)] = [
            (running.filter { !$0.isDamaged && !$0.isPrimary }.map(\.name), "runs.", "run."),
            (answers.filter(\.isDamaged).map(\.name), "has a corrupt log.", "have corrupt logs."),
            (withLine, "has stopped.", "have stopped."),
            (empty, "runs without the member's data.", "run without the members' data."),
            (denying, "denies access.", "deny access."),
            (silent.filter { !(empty + denying).contains($0) }, "doesn't respond.", "don't respond."),
            (lost.filter { !isAlive($0) }, "is lost.", "are lost."),
        ]
        let sentences = groups.filter { !$0.0.isEmpty }.map { $0.0.sorted().with($0.1, $0.2) }
        let nobody = failures.contains { $0.kind == .denied } ? "No node grants access." : "No node responds."
        return ([answers.isEmpty ? nobody : first] + sentences).joined(separator: " ")
    }
}
