import HTTPTypes
import Messaging
import NodeAPI
import TandemClient

/// The requests that give a cluster the set-up of a file, in an order that loses no message.
struct SetupPlan {
    struct Step {
        let method: HTTPRequest.Method
        let kind: ResourceKind
        let name: String
        var body: SetupValue?
        /// Its place in the file, unless it is a removal.
        var source: SetupValue?
        var isOfStandIn = false

        var pathName: String? { kind == .policy ? nil : name }
        var write: PlannedWrite { PlannedWrite(method, kind.path, name: pathName, body: body?.json ?? []) }
        var createsQueue: Bool { kind == .consumer && method == .put }
        var removesQueue: Bool { kind == .consumer && method == .delete && !isOfStandIn }

        /// Whether the error only means that what the step removes or resumes is already gone.
        func isObsolete(after error: TandemError) -> Bool { source == nil && error.problem?.status == 404 }

        /// The same request, which also begins or ends a pause of `tandem apply`.
        func setting(paused isPaused: Bool) -> Step {
            var fields = body ?? .empty
            var labels = fields["labels"] ?? .empty
            labels[SetupPlan.pauseLabel] = isPaused ? SetupValue(.text("apply")) : SetupValue.null
            fields["labels"] = labels
            fields["paused"] = SetupValue(.literal("\(isPaused)"))
            return Step(method: method, kind: kind, name: name, body: fields, source: source)
        }
    }

    /// Marks a pause as that of `tandem apply`, so that the next run ends it if this one is interrupted.
    static let pauseLabel: String = "tandem:paused-by"

    let changes: [SetupChange]
    let removals: [Step]
    /// See `ClusterSetup.interrupted`.
    let interrupted: Set<ExactText>
    /// The existing queues between which jobs may move. They change one after the other, so a lease in between could
    /// skip or repeat a job.
    let handingOver: Set<ExactText>
    /// Only a move between existing queues needs them, because new queues come first and removals last.
    let standIns: [StandIn]
    private let leftStandIns: [StandIn]

    init(_ file: SetupFile, cluster: ClusterSetup, prunes: Bool, updatesSecrets: Bool) throws {
        var errors = SetupErrors()
        var changes: [SetupChange] = []
        var ruleNames: [[UInt8]: String] = [:]
        for (name, rule) in cluster.all(.rule) { ruleNames[Self.scope(of: rule)] = name }
        for entry in file.entries {
            _ = try errors.collect {
                if let refusal = cluster.refusals[entry.kind] { throw entry.error(refusal.message) }
                if entry.kind == .rule { try Self.claimScope(of: entry, among: &ruleNames) }
                let current = cluster[entry.kind, entry.name]
                let stored = entry.kind == .consumer ? cluster.pushCredentials(of: entry.name) : nil
                let wanted = cluster.isGateway ? entry.withGatewayDefaults(current: current) : entry
                let change = try SetupChange(wanted, current: current, stored: stored, updatesSecrets: updatesSecrets)
                if let change { changes.append(change) }
            }
        }
        try errors.requireNone()
        self.changes = changes.sorted { Self.rank(of: $0) < Self.rank(of: $1) }
        removals = prunes ? Self.removals(from: cluster, except: file.entries) : []
        interrupted = cluster.interrupted
        let takers = changes.filter(\.changesFilter)
        let removed = removals.filter { $0.kind == .consumer }.map(\.name)
        let refiltered: [String] = takers.filter { $0.current != nil }.map(\.entry.name)
        let givers = refiltered + removed
        standIns = refiltered.count > 1 ? refiltered.map { cluster.standIn(for: $0) } : []
        leftStandIns = cluster.standIns
        let hasPair = !takers.isEmpty && takers.count + removed.count > 1
        handingOver = cluster.interrupted.union(hasPair ? givers.map { ExactText($0) } : [])
    }

    /// Whether the plan can lose or repeat messages in ways that the backlogs of the removed queues don't show.
    var needsCount: Bool {
        let changesFilter = changes.contains { $0.current != nil && $0.changesFilter }
        return changesFilter || !handingOver.isEmpty || removals.contains { $0.kind == .rule }
    }

    var resumesEarlierRun: Bool { !interrupted.isEmpty || !leftStandIns.isEmpty }

    var previewedSteps: [Step] { steps.filter { ![.hook, .recurring].contains($0.kind) } }

    static func steps(settingPaused isPaused: Bool, of queues: Set<ExactText>) -> [Step] {
        queues.sorted().map { Step(method: .patch, kind: .consumer, name: $0.text).setting(paused: isPaused) }
    }

    /// The steps of a handover. New queues start paused, because the old ones hold the same jobs until the end.
    func steps(resuming paused: Set<ExactText>) -> [Step] {
        var all = steps
        let afterQueueChanges = changes.count { $0.entry.kind == .consumer }
        all.insert(contentsOf: (standIns + leftStandIns).flatMap(\.removal), at: afterQueueChanges)
        let created = all.filter(\.createsQueue).map { ExactText($0.name) }
        let removed = all.filter(\.removesQueue).map { ExactText($0.name) }
        let resumptions = Self.steps(settingPaused: false, of: paused.union(created).subtracting(removed))
        return all.map { $0.createsQueue ? $0.setting(paused: true) : $0 } + resumptions
    }

    var count: Int { changes.count + removals.count }

    var lines: [String] { changes.flatMap(\.lines) + removals.map { "- \($0.kind.title($0.name))" } }

    var steps: [Step] {
        func step(_ method: HTTPRequest.Method, _ entry: SetupEntry, _ body: SetupValue) -> Step {
            Step(method: method, kind: entry.kind, name: entry.name, body: body, source: entry.source)
        }
        let last = changes.compactMap { change in change.finalPatch.map { step(.patch, change.entry, $0) } }
        return changes.map { step($0.method, $0.entry, $0.body) } + removals + last
    }

    /// Queues exist before a limit can remove their messages, and before anything sends to them. A new queue comes
    /// before an old one releases messages, and a rule before the broader limits from which it protects.
    private static func rank(of change: SetupChange) -> (Int, Int) {
        switch change.entry.kind {
        // Pushes come first, because a node may refuse their origin.
        case .consumer: (change.current == nil ? 0 : 1, change.entry.settings["push"] == nil ? 1 : 0)
        case .rule: (2, -specificity(of: change.entry.settings))
        case .policy: (3, 0)
        case .hook, .recurring: (4, 0)
        }
    }

    /// The reverse order: senders first, broad rules before narrow ones, and queues last. The policy always stays.
    private static func removals(from cluster: ClusterSetup, except entries: [SetupEntry]) -> [Step] {
        [ResourceKind.hook, .recurring, .rule, .consumer].flatMap { kind in
            let kept = Set(entries.filter { $0.kind == kind }.map { ExactText($0.name) })
            var extra = cluster.all(kind).filter { !kept.contains(ExactText($0.name)) }
            if kind == .rule { extra.sort { specificity(of: $0.value) < specificity(of: $1.value) } }
            return extra.map { Step(method: .delete, kind: kind, name: $0.name) }
        }
    }

    // MARK: The scopes of rules

    private static func specificity(of rule: SetupValue) -> Int { rule["recipientPrefix"]?.text?.utf8.count ?? .max }

    private static func scope(of rule: SetupValue) -> [UInt8] { rule.selecting(["recipient", "recipientPrefix"]).json }

    /// Replacing a rule with one of another name would leave its recipients to other limits for a moment.
    private static func claimScope(of entry: SetupEntry, among names: inout [[UInt8]: String]) throws {
        let other = names.updateValue(entry.name, forKey: scope(of: entry.settings))
        guard let other, ExactText(other) != ExactText(entry.name) else { return }
        throw entry.error("The rule \(other) has the same recipients. Use that name, or remove that rule first.")
    }
}
