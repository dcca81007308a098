import TandemAPI
import TandemBroker
import TandemConsumers
import TandemNodeRuntime
import TandemRetention

// Builds the responses of `/retention` from a node's status.

extension MessageRetention {
    init(_ status: ReplicaStatus, after change: RetentionOptions = RetentionOptions()) {
        var options = status.compaction.options
        options.apply(change)
        self.init(status.retention, options, keepHoldsLog: status.keepHoldsLog)
    }

    /// Omits the options that were never set.
    init(_ policy: RetentionPolicy, _ options: RetentionOptions, keepHoldsLog: Bool) {
        self.init(
            maxAge: policy.maxAge.map { .milliseconds($0) },
            maxMessages: policy.maxMessages,
            maxBytes: policy.maxBytes
        )
        erasure = options.eraseWithin.map { .within(.milliseconds($0)) }
        whenFull = options.refusesWhenFull.map { $0 ? .refuse : .drop }
        let keepsPerMessage = options.keepsPerMessage ?? (policy.isUnlimited || !keepHoldsLog)
        if !keepsPerMessage { keep = .log }
    }
}

extension MessageRetention.Rule {
    init(_ rule: RetentionRule) {
        self.init(
            name: rule.name.text,
            scope: rule.isPrefix ? .prefix(rule.recipient.text) : .recipient(rule.recipient.text),
            untilHandled: rule.untilHandled,
            maxAge: rule.limits.maxAge.map { .milliseconds($0) },
            maxMessages: rule.limits.maxMessages,
            maxBytes: rule.limits.maxBytes,
            whenFull: rule.whenFull.map { $0 == .refuse ? .refuse : .drop },
            paused: rule.isPaused
        )
    }

    init(_ rule: RetentionRule, _ coverage: RuleCoverage) {
        self.init(rule)
        let isIneffective = rule.untilHandled && !coverage.covers(rule)
        state = rule.isPaused ? .paused : isIneffective ? .noKeepConsumer : .active
    }
}

extension CleanupReport {
    /// Omits a queue if all of its recipients have rules, because a rule replaces the cleanup.
    init(_ status: ReplicaStatus, _ snapshot: ConsumerSnapshot) {
        self.init()
        var cleaning = Queues()
        let maxAge = status.retention.maxAge.map { Duration.milliseconds($0) }
        for queue in snapshot.cleaning where !status.compaction.rules.covers(queue.settings.filter) {
            guard let age = queue.settings.removeHandled else { continue }
            cleaning.append(queue.name.text, removeHandled: age)
            guard let maxAge else { continue }
            if age < maxAge { shorter.append(queue.name.text, removeHandled: age) }
            if age > maxAge { longer.append(queue.name.text, removeHandled: age) }
        }
        all = cleaning
    }
}

extension RetentionUsage {
    /// Nil unless this node is the primary and has counted its messages.
    ///
    /// - Parameter limit: the maximum number of recipients.
    init?(_ status: ReplicaStatus, limit: Int) {
        guard let cleaning = status.cleaningAsPrimary, let usage = cleaning.usage else { return nil }
        self.init(measuredAt: usage.measuredAt)
        messages = usage.total.messages
        bytes = usage.total.bytes
        unhandledMessages = usage.total.unhandledMessages
        unhandledBytes = usage.total.unhandledBytes
        heldMessages = usage.total.heldMessages
        scheduledMessages = usage.total.scheduledMessages
        scheduledBytes = usage.total.scheduledBytes
        storedBytes = Int(clamping: status.storageBytes)
        // Counting can end before the first sample of the log.
        liveBytes = cleaning.liveBytes ?? usage.total.bytesWithScheduled
        recipients = usage.recipients.prefix(limit).map { counted in
            var recipient = Recipient(recipient: counted.name.text)
            recipient.messages = counted.amount.messages
            recipient.bytes = counted.amount.bytes
            recipient.unhandledMessages = counted.amount.unhandledMessages
            recipient.unhandledBytes = counted.amount.unhandledBytes
            recipient.heldMessages = counted.amount.heldMessages
            recipient.scheduledMessages = counted.amount.scheduledMessages
            recipient.scheduledBytes = counted.amount.scheduledBytes
            recipient.rule = status.compaction.rules.rule(for: counted.name.text)?.name.text
            return recipient
        }
    }
}
