import TandemBroker
import TandemConsumers
import TandemRaft
import TandemRetention

extension RequestCoordinator {
    func change(_ change: RetentionChange, _ completion: @escaping @Sendable (DirectiveOutcome) -> Void) {
        guard node.role == .leader else { return completion(.notAccepted(notPrimary)) }
        guard !node.awaitsFormat else { return completion(.notAccepted(.noPrimary)) }
        let directive: Directive
        switch change {
        case .policy(let policy, let options):
            directive = retention.directive(setting: policy, options)
        case .updatePolicy(let options, let update):
            guard let policy = latestSettings?.policy else { return completion(.notAccepted(.overloaded)) }
            directive = retention.directive(setting: update(policy), options)
        case .setRule(let rule):
            guard let rules = latestSettings?.rules else { return completion(.notAccepted(.overloaded)) }
            if let refusal = rules.refusal(of: rule) { return completion(.refused(refusal)) }
            directive = .setRule(rule)
        case .updateRule(let name, let update):
            guard let rules = latestSettings?.rules else { return completion(.notAccepted(.overloaded)) }
            do {
                return self.change(.setRule(try update(rules[name])), completion)
            } catch {
                return completion(.refused(.rejected(UpdateRejection(error))))
            }
        case .removeRule(let name):
            guard let rules = latestSettings?.rules else { return completion(.notAccepted(.overloaded)) }
            guard rules[name] != nil else { return completion(.refused(.noSuchRule)) }
            directive = .removeRule(name)
        }
        retention.propose(directive, for: register(.directive(completion)))
    }

    /// The settings once all entries are applied; nil if the unapplied entries are not all in memory.
    private var latestSettings: (policy: RetentionPolicy, rules: RetentionRules)? {
        var policy = applier.broker.retention ?? RetentionPolicy()
        var rules = applier.broker.compaction.rules
        let first = LogIndex(applier.appliedIndex + 1)
        guard first <= node.lastIndex else { return (policy, rules) }
        guard let entries = node.entries(in: first...node.lastIndex) else { return nil }
        for entry in entries where entry.kind == .directive {
            switch try? Directive(payload: entry.payload) {
            case .retain(let limits), .configure(let limits, _): policy = limits
            case .setRule(let rule): rules.set(rule)
            case .removeRule(let name): rules.remove(name)
            default: break
            }
        }
        return (policy, rules)
    }
}
