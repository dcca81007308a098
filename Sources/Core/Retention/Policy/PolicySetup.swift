import Messaging
import TandemConsumers
import TandemRaft
import TandemStateMachine

/// Decides what to write when the cluster's policy is set: by an operator, from this node's `--retain` options, or to
/// upgrade a policy of version 0.2.0.
final class PolicySetup: RetentionComponent {
    let context: RetentionContext
    private let fence: RemovalFence
    /// The policy in this node's options.
    private let configured: RetentionPolicy?
    /// Whether the cluster was bootstrapped during this boot.
    private let isNewCluster: Bool
    /// The cluster's policy that was last logged as differing from `configured`.
    private var lastReported: RetentionPolicy?

    init(configured: RetentionPolicy?, isNewCluster: Bool, fence: RemovalFence) {
        context = fence.context
        self.configured = configured
        self.isNewCluster = isNewCluster
        self.fence = fence
    }

    /// The directive that sets a policy. It also makes `keep` apply per message, unless `keep` already holds the log.
    func directive(setting policy: RetentionPolicy, _ options: RetentionOptions) -> Directive {
        var options = options
        if !policy.isUnlimited, options.keepsPerMessage == nil, mayKeepPerMessage {
            options.keepsPerMessage = true
        }
        return options.isEmpty ? .retain(policy) : .configure(policy, options)
    }

    /// The policy that the primary should propose without an operator's request, if any.
    var policyToPropose: RetentionPolicy? {
        guard let current = broker.retention else { return mayUseConfigured ? configured : nil }
        // Upgrade a policy from an earlier format by setting it again, once no consumer depends on holding the log.
        let isUpgradable = broker.keepHoldsLog && mayKeepPerMessage
        return isUpgradable && fence.isCurrent(appliedIndex) ? current : nil
    }

    /// Warns if this node's options differ from the cluster's policy, because an operator may assume that they apply.
    func warnIfOptionsDiffer() {
        guard let configured, hasAppliedEverything else { return }
        let isAboutToBeSet = broker.retention == nil && mayUseConfigured
        let policy = broker.retention ?? RetentionPolicy()
        guard !isAboutToBeSet, policy != configured, policy != lastReported else { return }
        lastReported = policy
        host.warn(
            "ignoring the --retain options, because the cluster already has different retention limits; change them "
                + "with tandem retention set",
            [:]
        )
    }

    /// Whether `keep` may switch to protecting individual messages. An upgrade alone must not remove anything that
    /// version 0.2.0 would keep.
    private var mayKeepPerMessage: Bool {
        let isUndecided = broker.compaction.options.keepsPerMessage == nil
        let isLogHeld = broker.keepHoldsLog && consumers.hasKeepingConsumer
        return fence.leads(since: appliedIndex) && isEnabled && isUndecided && !isLogHeld
    }

    /// Whether this node's options may set the cluster's policy. They may not if that could delete existing messages.
    private var mayUseConfigured: Bool { isNewCluster || (broker.lastID == nil && hasAppliedEverything) }

    private var hasAppliedEverything: Bool { appliedIndex >= node.commit.rawValue }
}
