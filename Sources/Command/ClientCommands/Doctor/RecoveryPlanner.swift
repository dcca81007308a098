import TandemAPI
import TandemClient
import TandemRaft

/// Decides the next step of a recovery. It is a pure function of two surveys and the command line.
///
/// A node opens its log before it listens, so no probe can tell a lost node from one that is starting. Therefore no
/// step can lose a message while a member is silent.
struct RecoveryPlanner {
    let evidence: ClusterEvidence
    /// The answers of a moment ago, which show whether the cluster is still changing by itself.
    let earlier: [ObservedNode]
    /// This run's arguments, without the lines that no longer apply.
    let call: DoctorCall
    let reports: [NodeReport]

    /// Within this time of a start, a node has joined, and every peer has asked it for the entries that it lacks.
    static let settlingSeconds: UInt64 = 12
    static let manual = "docs/operate/recovery.md"

    /// - Parameter listening: the URLs that timed out in the earlier survey, but then accepted a connection.
    init(reports: [NodeReport], earlier: [NodeReport], listening: Set<String> = [], call: DoctorCall) {
        let evidence = ClusterEvidence(reports: reports, listening: listening, call: call)
        // No member list would lead the next run to these nodes.
        let unlisted = evidence.answers.filter { !evidence.isMember($0) }
        var next = call.asking(unlisted.map(\.url))
        next.stopped = evidence.stopped.compactMap(\.line)
        self.reports = reports
        self.evidence = evidence
        self.earlier = ClusterEvidence(reports: earlier, call: call).answers
        self.call = next
    }

    var nextStep: RecoveryStep {
        if let step = accessCorrection ?? gatewayCorrection ?? awaitedStart { return step }
        if let step = choice ?? statementCorrection { return step }
        guard let primary = evidence.primaries.first else { return stepWithoutPrimary }
        return stepWith(primary: primary)
    }

    // MARK: Building steps

    /// - Parameter next: the call that ends the step; by default, this one.
    func step(
        _ action: RecoveryStep.Action,
        _ nodes: [String],
        _ lines: [RecoveryStep.Line],
        mayLose: RecoveryStep.Loss? = nil,
        next: DoctorCall? = nil
    ) -> RecoveryStep {
        let ending: [RecoveryStep.Line] = [.text("Then ask again:"), .command((next ?? call).arguments)]
        let state = evidence.description.map { RecoveryStep.Line.text($0) }
        let all = state + lines + (action == .nothing ? [] : ending)
        return RecoveryStep(action: action, nodes: nodes, mayLose: mayLose, lines: all)
    }

    func wait(for nodes: [String], because reason: String, next: DoctorCall? = nil) -> RecoveryStep {
        step(.wait, nodes, [.text("Next: wait a few seconds, because \(reason).")], next: next)
    }

    /// Names a duty that follows from a step, and the section of the manual that explains it.
    func duty(_ sentence: String, section: String) -> RecoveryStep.Line {
        .text("\(sentence): see \"\(section)\" in \(Self.manual).")
    }

    var joinListDuty: RecoveryStep.Line {
        duty("Afterwards, give every node a --join for each address", section: "Give every node the join list")
    }

    /// Nil if none of these nodes has a full disk.
    func freeingOfSpace(among nodes: [ObservedNode], advice: [RecoveryStep.Line] = []) -> RecoveryStep? {
        let names = evidence.full.filter { name in nodes.contains { $0.name == name } }
        guard !names.isEmpty else { return nil }
        let details = evidence.answers.flatMap { node in node.spaceProblems.map { "\(node.name) reports: \($0)" } }
        let lines: [RecoveryStep.Line] = [
            .text("Next: free disk space on \(names.inWords). Keep the files of each data directory."),
            .text("See \"The disk fills up\" in docs/use/troubleshooting.md. A node needs some seconds to notice."),
        ]
        return step(.free, names, details.map { .text($0) } + lines + advice)
    }

    /// The warnings for commands that must reach one node, but can't use its own address.
    func addressWarnings(for nodes: [ObservedNode]) -> [RecoveryStep.Line] {
        nodes.filter { !$0.isAtOwnAddress }.compactMap { node in
            guard let url = node.url, let own = node.status?.node.url else { return nil }
            return .text(
                "\(url) must reach only \(node.name), whose own address is \(own). If it is a load balancer, ask "
                    + "again with a --url for each node."
            )
        }
    }

    /// The commands that save the messages of these nodes. A witness has none, a damaged log can't be saved, and a
    /// removed node accepts no token. A primary that is no member has formed a cluster of its own.
    func backups(of nodes: [ObservedNode]) -> [RecoveryStep.Line] {
        let saved = nodes.filter {
            $0.runsUndamaged && !evidence.isWitness($0) && ($0.isPrimary || !$0.reports(.notAMember))
        }
        let commands: [RecoveryStep.Line] = saved.compactMap { node in
            guard let url = node.url else { return nil }
            // A new name for each state of each directory, so that no file replaces another.
            let name = "tandem-\(node.name)-\(node.incarnation?.prefix(8) ?? "")-\(node.lastIndex).backup"
            let file = name.replacing("/", with: "_")
            return .command(["tandem", "backup", "--stale", "--url", url] + call.credentials + [file])
        }
        return addressWarnings(for: saved) + commands
    }

    // MARK: Steps that precede any comparison

    private var gatewayCorrection: RecoveryStep? {
        guard evidence.answers.isEmpty, let gateway = reports.first(where: { $0.gateway != nil }) else { return nil }
        return step(.correct, [], [.text("Next: set --url to a node. \(gateway.url) is a gateway.")])
    }

    private var awaitedStart: RecoveryStep? {
        let starting = evidence.answers.filter(\.isStarting).map(\.name)
        guard starting.isEmpty else { return wait(for: starting, because: starting.with("is", "are") + " starting") }
        guard let promoted = evidence.answers.first(where: { $0.reports(.promoting) }) else { return nil }
        return wait(for: [promoted.name], because: "\(promoted.name) is being promoted")
    }

    private var statementCorrection: RecoveryStep? {
        let withData = evidence.answers.filter(\.runsWithData)
        for node in withData {
            let urls = withData.filter { $0.name == node.name }.compactMap(\.url)
            guard urls.count > 1 else { continue }
            let text = "Next: stop one of the processes that respond as \(node.name), at \(urls.inWords)."
            return step(.correct, [node.name], [.text(text + " Keep both data directories.")])
        }
        let alive = (evidence.lost + evidence.stopped.map(\.name)).withoutRepeats.filter { evidence.isAlive($0) }
        guard !alive.isEmpty else { return nil }
        let text = "Next: don't name \(alive.inWords) as lost or stopped, because \(Self.stillRun(alive))."
        return step(.correct, alive, [.text(text)], next: call.forgetting(alive))
    }

    // MARK: Sides

    private var choice: RecoveryStep? {
        let nodes = evidence.answers + evidence.stopped
        if Set(nodes.compactMap(\.cluster)).count > 1 { return choose("The nodes belong to different clusters.") }
        if nodes.contains(where: { $0.reports(.promotedApart) }) {
            return choose("A node was promoted, and another may have acknowledged messages that it lacks.")
        }
        let primaries = evidence.primaries
        guard primaries.count > 1 || primaries.contains(where: { $0.epoch != evidence.epoch }) else { return nil }
        let isLasting = primaries.allSatisfy { primary in earlier.contains { $0.isPrimary && $0.name == primary.name } }
        guard isLasting else { return wait(for: primaries.map(\.name), because: "the primary is changing") }
        return choose("The cluster has continued in two places.")
    }

    func choose(_ cause: String) -> RecoveryStep {
        let sides = (evidence.answers + evidence.stopped).filter { $0.cluster != nil && $0.kind != .witness }
        var lines: [RecoveryStep.Line] = [.text("\(cause) Their logs can't be merged.")]
        for node in sides {
            let epoch = node.epoch.map { ", epoch \($0), log through id \(node.lastIndex)" } ?? ""
            let messages = node.status.map { ", \($0.messages) messages" } ?? ""
            lines.append(.text("\(node.name): cluster \(node.cluster ?? "")\(epoch)\(messages)."))
        }
        lines.append(.text("Next: save each side, and choose the one to keep. That loses the others' own messages:"))
        lines += backups(of: sides)
        lines.append(.text("For the steps, see \"Resolve a split brain\" in \(Self.manual)."))
        return step(.choose, sides.map(\.name), lines, mayLose: RecoveryStep.Loss(after: 0))
    }

    // MARK: Repairs

    /// Waits if a damaged node may still get its entries from a peer.
    var awaitedRepair: RecoveryStep? {
        for node in evidence.answers where node.isDamaged {
            let peers = evidence.answers.filter { $0.runsWithData && $0.name != node.name && !evidence.isWitness($0) }
            let isStuck = earlier.contains { before in
                before.name == node.name && before.isDamaged
                    && before.status?.storage.damagedEntries == node.status?.storage.damagedEntries
            }
            let isNew = !peers.isEmpty && (peers + [node]).contains { $0.uptimeSeconds < Self.settlingSeconds }
            if isNew || !isStuck { return wait(for: [node.name], because: "\(node.name) may still repair its log") }
        }
        return nil
    }

    /// Only a scan of the stopped node's directory shows all that it has lost.
    func inspect(_ node: ObservedNode) -> RecoveryStep {
        let lines: [RecoveryStep.Line] = [
            .text("\(node.name) has not repaired its log. Check its disk, and restart it once."),
            .text("Next: if that does not help, stop \(node.name), and scan its data directory. That loses nothing:"),
            .command(["tandem", "salvage", "--data", "DIR"]),
            .text("Add the --stopped option that it prints. For a single node, it prints the remedy instead."),
        ]
        return step(.inspect, [node.name], lines, next: call.asking(evidence.answers.map(\.url)))
    }
}
