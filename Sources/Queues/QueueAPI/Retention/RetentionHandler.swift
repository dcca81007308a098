import Synchronization
import TandemAPI
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemNodeRuntime
import TandemReplica
import TandemRetention
import TandemSharedAPI

/// `/retention`: the cluster's policy, its rules, and the disk usage of recipients.
struct RetentionHandler: QueueRouteHandler {
    let queues: QueueContext

    // MARK: The policy

    func showPolicy(_ call: RoutedRequest) throws(Problem) {
        switch try call.query.one("consistency") {
        case nil, "stale": call.exchange.respond(.json(MessageRetention(replica.status)))
        case "linearizable": try read(call) { status, _ in .json(MessageRetention(status)) }
        case let word?: throw Query.invalid("consistency", word, "one of", ["linearizable", "stale"])
        }
    }

    func setPolicy(_ call: RoutedRequest) throws(Problem) {
        let patch = try PolicyPatch(body(of: call, for: .policy))
        let decided = Mutex(RetentionPolicy())
        let change = RetentionChange.updatePolicy(patch.options) { current in
            let policy = patch.applied(to: current)
            decided.withLock { $0 = policy }
            return policy
        }
        perform(change, for: call) {
            // Use the new policy, because this node may not have applied the committed change yet.
            var status = replica.status
            status.retention = decided.withLock { $0 }
            return .json(MessageRetention(status, after: patch.options))
        }
    }

    func listCleanups(_ call: RoutedRequest) throws(Problem) {
        try read(call) { status, snapshot in .json(CleanupReport(status, snapshot)) }
    }

    // MARK: Rules

    func listRules(_ call: RoutedRequest) throws(Problem) {
        let listing = try ResourceListing(call, messages)
        try read(call) { status, snapshot in
            let rules = status.compaction.rules
            let coverage = RuleCoverage(of: rules, in: snapshot)
            return listing.page(of: rules.sorted.drop { $0.name <= listing.after }) { json, page in
                json.add("rules", encoding: page.map { MessageRetention.Rule($0, coverage) })
            }
        }
    }

    func showRule(_ call: RoutedRequest) throws(Problem) {
        try read(call) { status, snapshot in
            let rule = try RetentionRule.visible(status.compaction.rules[call.ruleName], to: call.caller)
            return .json(MessageRetention.Rule(rule, RuleCoverage(of: status.compaction.rules, in: snapshot)))
        }
    }

    /// `PUT` replaces the rule, and `PATCH` changes the given settings of an existing one.
    func setRule(_ call: RoutedRequest) throws(Problem) {
        let patch = try RulePatch(body(of: call, for: .rule), of: call.setting(call.ruleName))
        let decided = Mutex(patch.requested)
        let change = RetentionChange.updateRule(call.ruleName) { current in
            let rule = try patch.applied(to: current)
            decided.withLock { $0 = rule }
            return rule
        }
        perform(change, for: call, decidedRule: { decided.withLock { $0 } }) {
            guard let rule = decided.withLock({ $0 }) else { preconditionFailure("a stored rule was decided") }
            // The published status may lack the rule yet.
            var rules = replica.status.compaction.rules
            rules.set(rule)
            let snapshot = try await awaiting { replica.consumerSnapshot(completion: $0) } ?? replica.recentConsumers
            return .json(MessageRetention.Rule(rule, RuleCoverage(of: rules, in: snapshot)))
        }
    }

    func removeRule(_ call: RoutedRequest) throws(Problem) {
        perform(.removeRule(call.ruleName), for: call) { .noContent }
    }

    // MARK: Usage

    func showUsage(_ call: RoutedRequest) throws(Problem) {
        let limit = try messages.pageLimit(call)
        try queues.serve(call) { step in
            try await step.requirePrimary()
            let status = replica.status
            guard var usage = RetentionUsage(status, limit: limit) else {
                throw Problem(.measuring, "The primary is still reading its log. Retry shortly.")
            }
            var holders = RecipientHolders(step, in: try await step.staleSnapshot())
            for index in usage.recipients.indices {
                let recipient = ExactText(usage.recipients[index].recipient)
                usage.recipients[index].heldBy = await holders.names(holding: recipient)
            }
            return .json(usage)
        }
    }

    // MARK: Reading and changing

    /// Responds from a status that includes every change that was acknowledged before the request.
    private func read(
        _ call: RoutedRequest,
        _ render: @escaping @Sendable (ReplicaStatus, ConsumerSnapshot) throws -> Response
    ) throws(Problem) {
        try queues.serve(call) { step in
            let snapshot = try await step.snapshot()
            return try render(replica.status, snapshot)
        }
    }

    /// - Parameter render: called once the change is committed.
    private func perform(
        _ change: RetentionChange,
        for call: RoutedRequest,
        decidedRule: @escaping @Sendable () -> RetentionRule? = { nil },
        render: @escaping @Sendable () async throws -> Response
    ) {
        node.administer(call) { step in
            try await step.requirePrimary()
            let outcome = try await awaiting { replica.retain(change, completion: $0) }
            switch outcome {
            case .set: return try await render()
            case .refused(let refusal): throw Problem(refusal, of: decidedRule())
            case .notAccepted(let reason): throw reason
            }
        }
    }
}

extension RetentionRule: NamedResource {
    static let kind = "rule"
    static let missing = Problem(RuleRefusal.noSuchRule)

    /// Only administrators reach the routes of rules.
    func isVisible(to caller: Caller) -> Bool { true }
}

extension RoutedRequest {
    fileprivate var ruleName: ExactText { ExactText(pathValues["name"] ?? "") }
}

extension Problem {
    init(_ refusal: RuleRefusal, of rule: RetentionRule? = nil) {
        switch refusal {
        case .noSuchRule:
            self.init(.noSuchRule, "No retention rule has this name. List the rules with tandem retention rule list.")
        case .conflict(let other):
            self = .invalidField(
                rule?.scopeField ?? "recipient",
                "is the same as in the rule \(other.text); change or remove that rule instead"
            )
        case .rejected(let rejection):
            guard let problem = rejection.error as? Problem else { preconditionFailure("updates throw only problems") }
            self = problem
        case .tooManyRules:
            self.init(
                .invalidBody,
                "The cluster already has \(RetentionRules.countMax) retention rules. Remove some, or cover several "
                    + "recipients with one recipientPrefix.",
                Members(limit: RetentionRules.countMax)
            )
        }
    }
}
