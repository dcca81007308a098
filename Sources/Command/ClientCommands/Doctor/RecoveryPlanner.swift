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
    private let reports: [NodeReport]

    /// Within this time of a start, a node has joined, and every peer has asked it for the entries that it lacks.
    static let settlingSeconds: UInt64 = 12
    static let manual = "docs/operate/recovery.md"

    init(reports: [NodeReport], earlier: [NodeReport], call: DoctorCall) {
        let evidence = ClusterEvidence(reports: reports, call: call)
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
        if let step = accessCorrection ?? awaitedStart ?? choice ?? statementCorrection { return step }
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

    func wait(for nodes: [String], because reason: String) -> RecoveryStep {
        step(.wait, nodes, [.text("Next: wait a few seconds, because \(reason).")])
    }

    /// - Parameter instruction: a sentence that says how to start the nodes.
    func start(_ names: [String], _ instruction: String) -> RecoveryStep {
        var declared = call.forgetting(names)
        declared.lost += names
        let (subject, object) = names.count == 1 ? ("it is", "it") : ("they are", "them")
        let lines: [RecoveryStep.Line] = [
            .text("Next: \(instruction) That loses nothing."),
            .text("If a node exits, add the --stopped option that it prints."),
        ]
        var result = step(.start, names, lines, next: call.forgetting(names))
        result.lines += [
            .text("Only if \(subject) gone for good, and no client reaches \(object), add --lost:"),
            .declaration(declared.arguments),
        ]
        return result
    }

    var startOfSilentMembers: RecoveryStep? {
        if let step = connectionFromThisMachine { return step }
        let silent = evidence.silent
        guard !silent.isEmpty else { return nil }
        let volumes = silent.count == 1 ? "its data directory" : "their data directories"
        return start(silent, "start \(silent.inWords) with \(volumes).")
    }

    /// The step for silent members that need no start, as behind a firewall or with only one port forwarded.
    var connectionFromThisMachine: RecoveryStep? {
        let names = evidence.silent.filter { evidence.isReachedOnlyByMembers($0) }
        guard !names.isEmpty else { return nil }
        let lines: [RecoveryStep.Line] = [
            .text("Another member reaches \(names.inWords), but this machine doesn't."),
            .text("Next: run this command on a machine that reaches every member, or add a --url for each."),
        ]
        return step(.connect, names, lines)
    }

    /// The commands that save the messages of these nodes. A witness has none, a damaged log can't be saved, and a
    /// removed node accepts no token.
    func backups(of nodes: [ObservedNode]) -> [RecoveryStep.Line] {
        nodes.filter { $0.runsUndamaged && !evidence.isWitness($0) && !$0.reports(.notAMember) }.compactMap { node in
            guard let url = node.url else { return nil }
            // A new name for each state of each directory, so that no file replaces another.
            let name = "tandem-\(node.name)-\(node.incarnation?.prefix(8) ?? "")-\(node.lastIndex).backup"
            let file = name.replacing("/", with: "_")
            return .command(["tandem", "backup", "--stale", "--url", url] + call.credentials + [file])
        }
    }

    // MARK: Steps that precede any comparison

    private var accessCorrection: RecoveryStep? {
        if let denied = reports.first(where: { $0.denial != nil }), let denial = denied.denial {
            let name = evidence.members.first { $0.url == denied.url }?.name
            let lines: [RecoveryStep.Line] = [
                .text("\(denied.url) denies access: \(denial.message)"),
                .text("Next: correct the credentials."),
                .text("A secured cluster needs --secret, or --ca and a token with the scope status."),
            ]
            var result = step(.correct, [name].compactMap { $0 }, lines)
            // A node that denies access is not silent, so the usual description would be wrong.
            result.lines.removeFirst(evidence.description.count)
            return result
        }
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
        let alive = (evidence.lost + evidence.stopped.map(\.name)).withoutRepeats.filter { isAlive($0) }
        guard !alive.isEmpty else { return nil }
        let reason = alive.count == 1 ? "it still runs" : "they still run"
        let text = "Next: don't name \(alive.inWords) as lost or stopped, because \(reason)."
        return step(.correct, alive, [.text(text)], next: call.forgetting(alive))
    }

    private func isAlive(_ name: String) -> Bool {
        evidence.running.contains { $0.name == name } || evidence.isReachedOnlyByMembers(name)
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

    /// An older node that repairs its log hides its position and its epoch, so it may have been promoted.
    var inspectionOfHiddenLog: RecoveryStep? {
        let hidden = evidence.answers.first { $0.runsWithData && $0.lastEntry == nil && !evidence.isWitness($0) }
        return hidden.map { inspect($0) }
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
