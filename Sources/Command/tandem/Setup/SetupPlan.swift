import HTTPTypes
import TandemBroker
import TandemClient
import TandemClientCommands
import TandemCommandSupport
import TandemQueueAPI

/// The requests that give a cluster the set-up of a file, in an order that loses no message.
struct SetupPlan {
    struct Step {
        let method: HTTPRequest.Method
        let kind: ResourceKind
        let name: String
        var body: SetupValue?
        /// Its place in the file, unless it is a removal.
        var source: SetupValue?
        /// The definition that the plan has read; nil if there was none.
        var current: SetupValue?

        var pathName: String? { kind == .policy ? nil : name }
        var write: PlannedWrite { PlannedWrite(method, kind.path, name: pathName, body: body?.json ?? []) }
        var removesQueue: Bool { kind == .consumer && method == .delete }

        /// Says which entry of the file has caused an error.
        func failure(_ error: TandemError, in file: String) -> CommandFailure {
            var failure = CommandFailure(error, look: "--dry-run")
            let place = source.map { "\(file):\($0.line(of: error.problem?.field)): " } ?? ""
            failure.message = "\(place)\(kind.title(name)): \(failure.message)"
            return failure
        }
    }

    private(set) var changes: [SetupChange]
    private(set) var removals: [Step]
    /// The queues to remove that have yet to finish their jobs.
    private(set) var draining: [Step]
    /// A `GET` for each queue to remove that stays because workers still poll it.
    private(set) var spared: [Step] = []
    /// A `GET` for each queue that already is as the file says.
    let unchanged: [Step]
    /// The retention policy after the changes; nil if it is unknown.
    let policy: SetupValue?

    init(_ file: SetupFile, cluster: ClusterSetup, prunes: Bool, updatesSecrets: Bool) throws {
        var errors = SetupErrors()
        var entries: [SetupEntry] = []
        var changes: [SetupChange] = []
        var ruleNames: [[UInt8]: String] = [:]
        for (name, rule) in cluster.all(.rule) { ruleNames[Self.scope(of: rule)] = name }
        let policy = file.entries.first { $0.kind == .policy }?.settings ?? cluster[.policy, ""]
        let rules = Self.rules(of: file, besides: prunes ? [] : cluster.all(.rule))
        for written in file.entries {
            _ = try errors.collect {
                if let refusal = cluster.refusals[written.kind] { throw written.error(refusal.message) }
                if written.kind == .rule { try Self.claimScope(of: written, among: &ruleNames) }
                let current = cluster[written.kind, written.name]
                var entry = try written.withStoredCleanup(current: current, policy: policy, rules: rules)
                    .withStoredURL(current: current)
                // A gateway may refuse `keep`, depending on the limits of its streams.
                if !cluster.isGateway { entry = entry.withDefaultKeep(current: current) }
                let stored = entry.kind == .consumer ? cluster.pushCredentials(of: entry.name) : nil
                entries.append(entry)
                let wanted = cluster.isGateway ? entry.withGatewayDefaults(current: current) : entry
                let change = try SetupChange(wanted, current: current, stored: stored, updatesSecrets: updatesSecrets)
                if let change { changes.append(change) }
            }
        }
        try errors.requireNone()
        self.policy = policy
        if !file.removedQueues.isEmpty, let refusal = cluster.refusals[.consumer] { throw refusal }
        self.changes = changes.sorted { Self.rank(of: $0) < Self.rank(of: $1) }
        let extra = Self.removals(from: cluster, except: file.entries).filter {
            prunes || ($0.removesQueue && file.removedQueues.contains(ExactText($0.name)))
        }
        func mustStay(_ step: Step) -> Bool { step.removesQueue && cluster.isStillDraining(step.name) }
        removals = extra.filter { !mustStay($0) }
        draining = extra.filter(mustStay)
        let changed = Set(changes.filter { $0.entry.kind == .consumer }.map { ExactText($0.entry.name) })
        unchanged = entries.filter { $0.kind == .consumer && !changed.contains(ExactText($0.name)) }.map {
            Step(method: .get, kind: .consumer, name: $0.name, source: $0.source, current: $0.settings)
        }
    }

    /// Leaves these queues as they are instead of removing them.
    mutating func spare(_ queues: Set<ExactText>) {
        func isSpared(_ step: Step) -> Bool { step.removesQueue && queues.contains(ExactText(step.name)) }
        spared += (removals + draining).filter(isSpared).map {
            Step(method: .get, kind: .consumer, name: $0.name, current: $0.current)
        }
        removals.removeAll(where: isSpared)
        draining.removeAll(where: isSpared)
    }

    /// Makes these new queues skip the messages up to an id.
    mutating func start(_ queues: Set<ExactText>, after id: UInt64) {
        for index in changes.indices where changes[index].entry.kind == .consumer {
            if queues.contains(ExactText(changes[index].entry.name)) { changes[index].start(after: id) }
        }
    }

    /// Whether the plan can lose or repeat messages in ways that the backlogs of the removed queues don't show.
    var needsCount: Bool {
        let removesQueue = removals.contains(where: \.removesQueue)
        let reroutes = changes.contains { $0.changesFilter && ($0.current != nil || removesQueue) }
        return reroutes || removals.contains { $0.kind == .rule }
    }

    var count: Int { changes.count + removals.count }

    var lines: [String] { changes.flatMap(\.lines) + removals.map { "- \($0.kind.title($0.name))" } }

    var steps: [Step] {
        changes.map {
            Step(
                method: $0.method,
                kind: $0.entry.kind,
                name: $0.entry.name,
                body: $0.body,
                source: $0.entry.source,
                current: $0.original
            )
        } + removals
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
            return extra.map { Step(method: .delete, kind: kind, name: $0.name, current: $0.value) }
        }
    }

    // MARK: The scopes of rules

    /// The recipients of the file's rules, and of the stored ones that it does not replace.
    private static func rules(of file: SetupFile, besides stored: [SetupValue.Member]) -> [MessageFilter] {
        var rules: [ExactText: SetupValue] = [:]
        for (name, rule) in stored { rules[ExactText(name)] = rule }
        for entry in file.entries where entry.kind == .rule { rules[ExactText(entry.name)] = entry.settings }
        return rules.values.map(\.recipientFilter)
    }

    private static func specificity(of rule: SetupValue) -> Int { rule["recipientPrefix"]?.text?.utf8.count ?? .max }

    private static func scope(of rule: SetupValue) -> [UInt8] { rule.selecting(["recipient", "recipientPrefix"]).json }

    /// Replacing a rule with one of another name would leave its recipients to other limits for a moment.
    private static func claimScope(of entry: SetupEntry, among names: inout [[UInt8]: String]) throws {
        let other = names.updateValue(entry.name, forKey: scope(of: entry.settings))
        guard let other, ExactText(other) != ExactText(entry.name) else { return }
        throw entry.error("The rule \(other) has the same recipients. Use that name, or remove that rule first.")
    }
}
