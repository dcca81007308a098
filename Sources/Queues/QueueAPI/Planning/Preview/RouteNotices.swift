import TandemAPI
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemMessageQueries
import TandemSecurity
import TandemSharedAPI

/// Says what changes mean for the messages that no queue has: those that a new queue finds in the log, and the future
/// ones of a recipient that loses its queue.
struct RouteNotices {
    /// What sends to a recipient.
    private struct Origins {
        var senders: Set<ExactText> = []
        var timetables: [ExactText] = []
        var hooks: [ExactText] = []
    }

    private static let queuesMax: Int = 20
    private static let recipientsMax: Int = 10
    private static let sampleSize: Int = 100
    private static let recentTime: Duration = .seconds(7 * 24 * 3600)

    let difference: SetupDifference
    let step: ConsumerAttempt

    private var after: ConsumerSnapshot { difference.after.consumers }

    func all() async throws -> [SetupPreview.Notice] {
        var notices: [SetupPreview.Notice] = []
        let reader = BacklogReader(replica: step.replica, snapshot: after)
        for queue in difference.queues {
            guard let new = queue.new else { continue }
            let isCreated = queue.old == nil && !queue.isCutover
            let continued = removedQueues(continuedBy: new, isCreated: isCreated)
            // Several removed queues can have the same name.
            var names: Set<ExactText> = []
            let latest = continued.filter { names.insert($0.consumer.name).inserted }
            notices += latest.prefix(Self.queuesMax).compactMap {
                notice(about: $0, continuedBy: new, hasChosenStart: isCreated && queue.hasChosenStart)
            }
            if isCreated, let notice = try await skippedJobs(of: new, reader) { notices.append(notice) }
            guard isCreated, continued.isEmpty, after.mayHaveUnread(new) else { continue }
            if let notice = try await storedMessages(of: new, reader) { notices.append(notice) }
        }
        let rerouted = difference.queues.filter { $0.old?.isWatched == true && $0.old?.route != $0.new?.route }
        for queue in rerouted.prefix(Self.queuesMax) {
            guard let route = queue.old?.route else { continue }
            let lost = route.subtracting(queue.new?.route)
            let recent = try await recentMessages(matching: lost ?? route)
            if let lost { notices += unservedRecipients(of: queue, lost, recent) }
            if let notice = sqsClients(of: queue, recent) { notices.append(notice) }
        }
        return notices
    }

    // MARK: New queues

    private func removedQueues(continuedBy queue: Consumer, isCreated: Bool) -> [RemovedQueue] {
        let old = difference.before.consumers[queue.name]
        guard old == nil || queue.route != old?.route else { return [] }
        // A removed queue keeps its route if no filter can express what is left of it.
        let hasTakenOver = isCreated && !queue.periods.isEmpty
        let before = difference.before.consumers.state
        return before.removedQueues(overlapping: queue.settings.filter).filter { removed in
            let later = after.state.removedQueue(ended: removed.ended)
            let mayBePredecessor = hasTakenOver && !before.isUnusedTap(removed)
            if mayBePredecessor, let route = queue.route, removed.consumer.route?.overlaps(route) == true {
                return true
            }
            return removed.consumer.created == queue.created || later?.consumer.route != removed.consumer.route
        }
    }

    private func notice(about removed: RemovedQueue, continuedBy queue: Consumer, hasChosenStart: Bool) -> SetupPreview
        .Notice?
    {
        let name = removed.consumer.name
        guard let route = queue.route, step.caller.mayUse(name: name) else { return nil }
        if hasChosenStart {
            let detail =
                "The queue \(queue.name.text) starts after the ID \(queue.after). It gets each later job, even if the "
                + "removed queue \(name.text) has handled it, and no earlier job."
            return SetupPreview.Notice("continued", detail, consumer: queue.name.text)
        }
        var detail = "The queue \(queue.name.text) continues where the removed queue \(name.text) has stopped."
        let left = after.state.removedQueue(ended: removed.ended)
        if name != queue.name, left?.mayHaveJobs(matching: route) == true {
            detail += " Some unhandled jobs may stay with \(name.text), and later ones may overtake them."
            detail += " To run them, create it again. Unless it is then draining, both queues get each new job."
        } else if left?.hasOpen == true {
            detail += " Its retries and dead letters stay behind, because the new filter is narrower."
            detail += " To run them, give the queue its former filter."
        }
        return SetupPreview.Notice("continued", detail + " To replay handled jobs, seek.", consumer: queue.name.text)
    }

    private func skippedJobs(of queue: Consumer, _ reader: BacklogReader) async throws -> SetupPreview.Notice? {
        guard let skipped = try await SkippedJobs(of: queue, createdAfter: after.log.applied, reader) else {
            return nil
        }
        let visible = skipped.predecessors.filter { step.caller.mayUse(name: $0) }
        let names = visible.isEmpty ? "a removed queue" : SetupNotices.text(of: visible)
        let detail =
            "The new queue \(queue.name.text) continues \(names), and \(skipped.summary). "
            + "To run them, even if they were handled, use \(skipped.remedy) before its workers start."
        return SetupPreview.Notice("skipped-jobs", detail, consumer: queue.name.text)
    }

    /// The cluster can't tell whether a queue that it does not remember has run these messages.
    private func storedMessages(of queue: Consumer, _ reader: BacklogReader) async throws -> SetupPreview.Notice? {
        var amount = "any stored messages"
        do {
            let backlog = try await reader.countUnread(of: queue).backlog
            guard !backlog.isEmpty else { return nil }
            let isExact = !backlog.isLowerBound
            amount = "\(isExact ? "" : "at least ")\(backlog.unread) stored message\(backlog.unread == 1 ? "" : "s")"
        } catch is ReadFailure {
            // The warning holds without a count.
        }
        let detail =
            "The new queue \(queue.name.text) gets \(amount), even if an earlier queue has run them. "
            + "To skip them, start it after the ID \(after.log.lastMessage)."
        return SetupPreview.Notice(SetupPreview.Notice.storedMessages, detail, consumer: queue.name.text)
    }

    // MARK: Senders

    /// Empty if the node can't read now. That must not keep an operator from a change.
    private func recentMessages(matching filter: MessageFilter) async throws -> [Envelope] {
        var query = MessageQuery.batch(filter, after: 0, through: after.log.applied)
        query.order = .descending
        query.limit = Self.sampleSize
        do {
            let memory = try await step.reserve(responseBytes: CandidateRead.bytesMax)
            defer { memory.correct(to: 0) }
            let messages = try await step.replica.page(query).messages
            return messages.filter { step.now.duration(since: $0.timestamp) < Self.recentTime }.map(\.envelope)
        } catch let error where error is ReadFailure || error is Problem {
            return []
        }
    }

    private func unservedRecipients(of queue: QueueChange, _ lost: MessageFilter, _ recent: [Envelope])
        -> [SetupPreview.Notice]
    {
        let caller = step.caller
        var origins: [ExactText: Origins] = [:]
        func isUnserved(_ envelope: Envelope) -> Bool {
            lost.matches(envelope) && !routes(to: ExactText(envelope.recipient)).contains { $0.matches(envelope) }
        }
        // A queue with a short cleanup keeps no evidence of its senders, but a new queue suggests a rename.
        if difference.queues.contains(where: { $0.old == nil && $0.new != nil }) {
            for recipient in lost.recipientNames where routes(to: recipient).isEmpty { origins[recipient] = Origins() }
        }
        for envelope in recent where isUnserved(envelope) {
            origins[ExactText(envelope.recipient), default: Origins()].senders.insert(ExactText(envelope.sender))
        }
        for recurring in after.state.recurring.all() where isUnserved(recurring.definition.draft.envelope) {
            guard recurring.isVisible(to: caller) else { continue }
            let recipient = ExactText(recurring.definition.draft.recipient)
            origins[recipient, default: Origins()].timetables.append(recurring.name)
        }
        if (try? caller.requireHookAccess()) != nil {
            for hook in after.state.hooks.all() where lost.includes(recipient: hook.recipient.text) {
                guard hook.isVisible(to: caller), routes(to: hook.recipient).isEmpty else { continue }
                origins[hook.recipient, default: Origins()].hooks.append(hook.name)
            }
        }
        return origins.sorted { $0.key < $1.key }.prefix(Self.recipientsMax).map {
            Self.notice(about: $0.key, lostBy: queue.name, $0.value)
        }
    }

    /// The filters of the queues that get this recipient's new messages. A mere observer of all messages is no queue.
    private func routes(to recipient: ExactText) -> [MessageFilter] {
        let queues = after.consumers(receiving: recipient).filter {
            step.caller.mayUse(name: $0.name) && ($0.isWatched || $0.settings.filter.restrictsRecipients)
        }
        return queues.compactMap(\.route).filter { $0.includes(recipient: recipient.text) }
    }

    private static func notice(about recipient: ExactText, lostBy queue: ExactText, _ origins: Origins)
        -> SetupPreview.Notice
    {
        let lists: [(title: String, names: [ExactText])] = [
            ("Recent senders", origins.senders.sorted()), ("Recurring messages", origins.timetables),
            ("Hooks", origins.hooks),
        ]
        var sentences = ["No queue takes over the future jobs to \(recipient.text) from \(queue.text)."]
        sentences += lists.filter { !$0.names.isEmpty }.map { "\($0.title): \(SetupNotices.text(of: $0.names))." }
        sentences.append("Give a queue the recipient \(recipient.text), or stop sending to it.")
        let detail = sentences.joined(separator: " ")
        return SetupPreview.Notice(SetupPreview.Notice.unservedRecipient, detail, consumer: queue.text)
    }

    private func sqsClients(of queue: QueueChange, _ recent: [Envelope]) -> SetupPreview.Notice? {
        guard let old = queue.old?.settings, old.filter == MessageFilter(recipient: queue.name.text) else { return nil }
        let wasCreatedBySQS = old.labels[ConsumerSettings.retentionPeriodLabel] != nil
        guard wasCreatedBySQS || recent.contains(where: { $0.sender == Scope.sqsSender }) else { return nil }
        let detail =
            "SQS clients lose the queue \(queue.name.text). They can use only a queue whose name is its one "
            + "recipient, without match or sender. To rename it, add a second queue, and move the clients to that."
        return SetupPreview.Notice("sqs-queue", detail, consumer: queue.name.text)
    }
}
