import TandemAPI
import TandemBroker
import TandemConsumers
package import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemRetention
package import TandemSharedAPI

/// Reports on consumers in `/status` and `/metrics`.
extension NodeQueues {
    /// The maximum number of consumers or recipients that `/status` names for one kind of problem.
    private static let namedMax = 10

    package var summary: ConsumerSummary {
        let snapshot = replica.recentConsumers
        var summary = ConsumerSummary()
        summary.count = snapshot.state.consumerCount
        summary.scheduled = snapshot.state.scheduledCount
        summary.stateBytes = snapshot.state.encodedSize
        summary.holdingRetention = snapshot.retentionHolder?.text
        return summary
    }

    /// Also names the consumers that fill a disk. It visits every recurring message.
    package func addNotices(to status: inout ReplicaStatus) {
        let diskProblem = status.problems.firstIndex { $0.name == .diskFilling || $0.name == .diskFull }
        if let diskProblem, let usage = status.cleaningAsPrimary?.usage {
            let holders = SpaceHolders(usage: usage, snapshot: replica.recentConsumers)
            for sentence in holders.sentences { status.problems[diskProblem].detail += " " + sentence }
        }
        status.consumerNotices += RecurringReport(replica.recentConsumers.state.recurring).notices
        if let notice = status.cleaningAsPrimary.flatMap(quotaNotice) { status.consumerNotices.append(notice) }
    }

    private func quotaNotice(_ cleaning: CleaningStatus) -> ReplicaStatus.Problem? {
        let events = [
            ("Full recipients have refused senders within the last minute", cleaning.fullRecipients),
            ("Scheduled messages would exceed the quotas of", cleaning.overbookedRecipients),
        ]
        let sentences = events.filter { !$1.isEmpty }.map { event, recipients in
            let names = recipients.prefix(Self.namedMax).map(\.text).joined(separator: ", ")
            return "\(event): \(names)\(recipients.count > Self.namedMax ? " and others" : "")."
        }
        guard !sentences.isEmpty else { return nil }
        let holders = cleaning.usage.map { SpaceHolders(usage: $0, snapshot: replica.recentConsumers) }
        let causes = holders?.sentences(aboutFull: cleaning.fullRecipients) ?? []
        let advice = "\(causes.isEmpty ? "Add workers, or" : "Or") raise the limits (tandem retention show)."
        return .init(name: .recipientFull, detail: (sentences + causes + [advice]).joined(separator: " "))
    }

    package func addProblems(to status: inout ReplicaStatus) {
        let snapshot = replica.recentConsumers
        var stuck = snapshot.heldBack.prefix(Self.namedMax).map(Self.explanation(ofHeldBack:))
        for consumer in snapshot.pushing where !consumer.settings.paused && status.kind == .voter {
            guard let origin = consumer.settings.push.flatMap({ PushOrigin(ofURL: $0.url) }),
                !configuration.pushOrigins.contains(origin)
            else { continue }
            stuck.append("This node can't push for the consumer \(consumer.name.text). Add --push-to \(origin).")
        }
        status.problems += stuck.prefix(Self.namedMax).map { .init(name: .consumerStuck, detail: $0) }
        if snapshot.isFull {
            status.problems.append(.init(name: .stateFull, detail: Problem(stateFull: snapshot).detail))
        } else if snapshot.isNearlyFull {
            let detail = "The consumer state is nearly full. \(snapshot.usageAdvice)"
            status.problems.append(.init(name: .stateFilling, detail: detail))
        }
        let asymmetric = snapshot.state.hooks.all().filter { $0.secrets.contains(where: $0.provider.isAsymmetric) }
        for hook in asymmetric.prefix(Self.namedMax) {
            let detail = "The hook \(hook.name.text) has an asymmetric key. Replace it with a shared secret."
            status.problems.append(.init(name: .hookKeyAsymmetric, detail: detail))
        }
        let removals = status.metrics.unhandledRemovals.recent.sorted { $0.key < $1.key }
        for (name, count) in removals.prefix(Self.namedMax) {
            let detail =
                "Retention has removed \(count) unhandled messages of the consumer \(name.text), because of a limit "
                + "or a filling disk. Add workers or disk space, set keep on the consumer, raise the limit, or use "
                + "--when-full refuse (see tandem retention show)."
            status.problems.append(.init(name: .unhandledRemoved, detail: detail))
        }
    }

    static func explanation(ofHeldBack name: ExactText) -> String {
        "The consumer \(name.text) gets no new messages, because it has too many open ones. Redrive or discard its "
            + "dead letters, and acknowledge or fix the messages that are leased or wait for a retry."
    }

    package func add(to metrics: inout MetricsText) {
        let summary = summary
        metrics.add("consumers", .gauge, "Consumers in the cluster.", Double(summary.count))
        metrics.add("scheduled_messages", .gauge, "Messages that are not due yet.", Double(summary.scheduled))
        RecurringReport(replica.recentConsumers.state.recurring).add(to: &metrics, now: replica.time)
        metrics.add(
            "consumer_state_bytes",
            .gauge,
            "The encoded size of the consumer state.",
            Double(summary.stateBytes)
        )
        metrics.add(
            "unhandled_messages_removed_total",
            .counter,
            "Unhandled messages of consumers that a limit or a filling disk has removed.",
            Double(replica.status.metrics.unhandledRemovals.total)
        )
        queues.activity.histories.add(to: &metrics, in: replica.recentConsumers)
        queues.activity.pushes.add(to: &metrics)
        queues.activity.hooks.add(to: &metrics, of: replica.recentConsumers.state.hooks)
        pusher?.add(to: &metrics)
        metrics.append(backlogs.latest)
    }
}

extension ConsumerSnapshot {
    /// What uses most of the state, and how to free it.
    fileprivate var usageAdvice: String {
        let largest = state.largestPart
        let advice =
            switch largest.part {
            case .consumers: "consumers and hooks. Remove unused ones."
            case .openMessages: "open messages. Discard or redrive dead letters; tandem queue list counts them."
            case .schedules: "scheduled and recurring messages. Cancel some, or wait until they are due."
            case .deletions: "the IDs of deleted messages. Wait until compaction has removed those messages."
            }
        let limit = ConsumerLimits.stateBytesMax >> 20
        return "It uses \(state.encodedSize >> 20) of \(limit) MiB, and \(largest.bytes >> 20) MiB are \(advice)"
    }
}

extension Problem {
    init(stateFull snapshot: ConsumerSnapshot) {
        self.init(.stateFull, "The consumer state is full. \(snapshot.usageAdvice)")
    }
}
