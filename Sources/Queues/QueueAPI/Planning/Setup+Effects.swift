import TandemBroker
import TandemConsumers
import TandemRetention

extension Setup {
    /// By how much the whole log exceeds the policy's `maxBytes`.
    var excessBytes: UInt64 { logBytes - min(logBytes, policy.maxBytes ?? .max) }
    /// The size beyond which the policy removes unhandled messages now.
    var unhandledBytesMax: UInt64 { (limits(of: nil, isKept: true).maxBytes ?? .max) / (excessBytes > 0 ? 2 : 1) }
    /// This rests on the latest usage report, so it can miss recent messages.
    var dropsUnhandled: Bool { unhandledBytes > unhandledBytesMax }

    /// The limits of a rule, or else of the policy, that remove messages instead of refusing them.
    ///
    /// - Parameters:
    ///   - isKept: whether a `keep` consumer has yet to handle the messages.
    ///   - isExpendable: see `RetentionCategory.isExpendable`. Even a quota removes such messages.
    func limits(of rule: RetentionRule?, isKept: Bool, isExpendable: Bool = false) -> RetentionPolicy {
        guard let rule else {
            // With `keep: log`, recipients have no shares at which their senders could be refused.
            let dropsJobs = options.dropsWhenFull || options.keepsPerMessage == false
            return isKept ? RetentionPolicy(maxBytes: dropsJobs ? policy.maxBytes : nil) : policy
        }
        return rule.limits(removing: isKept ? .unhandled : isExpendable ? .held : .unclaimed)
    }
}

extension SetupDifference {
    var changesPolicy: Bool {
        before.policy != after.policy || before.limits(of: nil, isKept: true) != after.limits(of: nil, isKept: true)
    }

    var removed: [Consumer] { queues.filter { $0.new == nil }.compactMap(\.old) }

    /// Adds the draining queues that take messages back, although no request names them.
    var withTakeovers: SetupDifference {
        let others = Set(before.consumers.state.drainingNames).subtracting(queues.map(\.name))
        let taking = others.map { QueueChange(name: $0, old: before.consumers[$0], new: after.consumers[$0]) }
            .filter(\.changesJobs)
        return SetupDifference(before: before, after: after, queues: (queues + taking).sorted { $0.name < $1.name })
    }

    /// Whether the rule is removed, or now has other recipients.
    func withdraws(_ rule: RetentionRule) -> Bool {
        let new = after.rules[rule.name]
        return new?.recipient != rule.recipient || new?.isPrefix != rule.isPrefix
    }
}

extension QueueChange {
    var changesJobs: Bool { isReset || old?.filter != new?.filter }
    /// Whether it holds, keeps or cleans up other messages than before.
    var changesClaim: Bool {
        changesJobs || old?.settings.keep != new?.settings.keep
            || old?.settings.removeHandled != new?.settings.removeHandled
    }
    /// Whether its `removeHandled` may stop covering stored messages. A seek does not change that.
    var endsCleanup: Bool {
        guard let old, old.settings.removeHandled != nil else { return false }
        guard let new, new.settings.removeHandled != nil, new.created == old.created else { return true }
        return !isCutover && old.settings.filter.subtracting(new.settings.filter) != nil
    }
    var beginsCollapse: Bool { old?.settings.collapse != true && new?.settings.collapse == true }
    var losesKeep: Bool { old?.settings.keep == true && new?.settings.keep == false }
}
