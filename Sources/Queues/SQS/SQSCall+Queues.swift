import Logging
import TandemBroker
import TandemCoding
import TandemConsumers
import TandemHTTPServer
import TandemQueueAPI
import TandemSecurity
import TandemSharedAPI

/// The actions on queues, their attributes and their tags.
extension SQSCall {
    func createQueue() async throws -> Response {
        let fields = try fields("QueueName", "Attributes", "tags")
        let name = ExactText(try fields.required("QueueName"))
        guard name.text.isQueueName else {
            throw SQSError(.invalidParameterValue, "QueueName \(String.identifierRule), and may end in .fifo.")
        }
        let (attributes, tags) = (try fields.dictionary("Attributes") ?? [:], try fields.dictionary("tags") ?? [:])
        if name.text.isFIFOName, attributes["FifoQueue"] == nil { throw Queue.wrongType }
        let snapshot = try await call.snapshot()
        let (new, obstacle) = newQueue(name)
        let create: @Sendable (ConsumerSettings?) throws -> ConsumerSettings = { current in
            let existing = visibleQueue(name, current)
            if existing == nil { try requireOwnership(of: name) }
            var queue = existing ?? new
            try queue.setAttributes(attributes, storing: storesAttributes)
            try queue.setTags(tags)
            guard current == nil || queue == existing else {
                throw SQSError(.queueNameExists, "A queue or consumer with this name has other attributes or tags.")
            }
            return queue.settings
        }
        try validate(attributes, of: name, in: snapshot)
        _ = try create(snapshot[name]?.settings)
        guard snapshot[name] == nil else { return response(withURLOf: name) }
        // An SQS queue replaces any removed queue of its recipient, which a new name at `latest` would not do.
        let hasPredecessor = !snapshot.state.removedQueues(overlapping: new.settings.filter).isEmpty
        let start: ConsumerOperation.Position = hasPredecessor ? .after(snapshot.log.applied) : .latest
        let creation = call.access.updateRequest(for: name, start: start, create)
        let isNew = try await call.commit(creation).value.isNew
        if isNew, let obstacle {
            adapter.logger.warning(
                "created an SQS queue without removeHandled; add it with tandem queue set --remove-handled",
                metadata: ["queue": "\(name.text)", "reason": "\(obstacle)"]
            )
        }
        return response(withURLOf: name)
    }

    /// If the queue can't have the operator's `removeHandled`, it gets none, because the program that creates it has
    /// not asked for the setting and must keep working.
    private func newQueue(_ name: ExactText) -> (queue: Queue, obstacle: String?) {
        let plain = Queue(new: name, cluster: call.clusterPrefix)
        var queue = plain
        queue.settings.removeHandled = adapter.removeHandled
        do throws(Problem) {
            try call.caller.requireChange(of: name, from: nil, to: queue.settings)
            return (queue, nil)
        } catch {
            return (plain, error.detail)
        }
    }

    /// Creating or deleting a queue, or starting a move task, needs `receive` and a name inside the caller's prefix.
    func requireOwnership(of name: ExactText) throws(Problem) {
        try call.caller.requireInsidePrefix(name)
        guard call.caller.hasWithinPrefix(.receive(nil)) else { throw .scopeMissing(.receive(nil)) }
    }

    func purgeQueue() async throws -> Response {
        try await purge(fields("QueueUrl").queueName(), counting: true)
        return .sqs()
    }

    /// Cancels the delayed messages one page at a time. Each step also skips the messages that are already delivered.
    ///
    /// - Parameter counting: whether to add the unread messages to the queue's totals, which can take seconds.
    private func purge(_ name: ExactText, counting: Bool) async throws {
        try call.caller.require(.receive(name))
        var after: UInt64 = 0
        while true {
            let snapshot = try await call.snapshot()
            let filter = try queue(name, snapshot[name]?.settings).settings.filter
            let (numbers, last, more) = try await call.reader.readSchedules { [after] record in
                let limit = ConsumerLimits.batchMax
                let page = try snapshot.scheduled(matching: filter, after: after, limit: limit, record: record)
                return (page.drafts.filter { mayCancel($0.draft) }.map(\.number), page.last, page.more)
            }
            let unread = counting ? await call.skipped.countSkipped(of: name, in: snapshot) : Departures()
            try await call.commit(request(.purge(cancelling: numbers, unread: unread, countedIn: snapshot), on: name))
            guard more else { return }
            after = last
        }
    }

    /// A delayed SQS message belongs to its queue. Any other scheduled message belongs to its sender.
    private func mayCancel(_ draft: Draft) -> Bool {
        ExactText(draft.sender) == ExactText(Queue.sender)
            || call.caller.mayDelete(from: draft.sender, to: ExactText(draft.recipient))
    }

    func deleteQueue() async throws -> Response {
        let name = try fields("QueueUrl").queueName()
        try requireOwnership(of: name)
        // Purge first, or a new queue with this name would get the old one's delayed messages.
        try await purge(name, counting: false)
        try await call.commit(request(.retire, on: name))
        return .sqs()
    }

    func getQueueURL() async throws -> Response {
        let fields = try fields("QueueName", "QueueOwnerAWSAccountId")
        let name = ExactText(try fields.required("QueueName"))
        return try await response(withURLOf: queue(name, call.snapshot()[name]?.settings).name)
    }

    private func response(withURLOf name: ExactText) -> Response { .sqs { $0.add("QueueUrl", url(of: name)) } }

    func listQueues() async throws -> Response {
        let fields = try fields("QueueNamePrefix", "NextToken", "MaxResults")
        let prefix = try fields.string("QueueNamePrefix") ?? ""
        return try await list(fields, as: "QueueUrls") { $0.name.text.hasPrefix(prefix) }
    }

    func listDeadLetterSources() async throws -> Response {
        let fields = try fields("QueueUrl", "NextToken", "MaxResults")
        let target = try fields.queueName()
        return try await list(fields, as: "queueUrls", relatedTo: target) { $0.settings.deadTo == target }
    }

    private func list(
        _ fields: JSONFields,
        as member: String,
        relatedTo target: ExactText? = nil,
        where matches: (Queue) -> Bool
    ) async throws -> Response {
        let tokenPrefix = "after:"
        let token = try fields.string("NextToken") ?? ""
        guard token.isEmpty || token.hasPrefix(tokenPrefix) else {
            throw SQSError(.invalidParameterValue, "NextToken is not from the previous page of this list.")
        }
        let after = ExactText(String(token.dropFirst(tokenPrefix.count)))
        let limit = try fields.number("MaxResults", in: 1...1000) ?? 1000
        let snapshot = try await call.snapshot()
        if let target { _ = try queue(target, snapshot[target]?.settings) }
        // Every queue has `keep`, so only the monitored consumers need to be checked.
        var names: [ExactText] = []
        for name in snapshot.monitored(after: after) {
            guard names.count <= limit else { break }
            if let queue = visibleQueue(name, snapshot[name]?.settings), matches(queue) { names.append(name) }
        }
        return .sqs { json in
            if !names.isEmpty || target != nil { json.add(member, names.prefix(limit).map(url)) }
            if names.count > limit { json.add("NextToken", tokenPrefix + names[limit - 1].text) }
        }
    }

    func getAttributes() async throws -> Response {
        let fields = try fields("QueueUrl", "AttributeNames")
        let name = try fields.queueName()
        let wanted = try fields.strings("AttributeNames")
        func isWanted(_ attribute: String) -> Bool { wanted.contains(attribute) || wanted.contains("All") }
        let snapshot = try await call.snapshot()
        guard let consumer = snapshot[name] else { throw SQSError.noSuchQueue }
        var attributes = try queue(name, consumer.settings).attributes(created: consumer.created.timestamp)
        let (visible, delayed) = ("ApproximateNumberOfMessages", "ApproximateNumberOfMessagesDelayed")
        attributes["ApproximateNumberOfMessagesNotVisible"] = "\(consumer.counts.leased)"
        let known = ["All", visible, delayed] + Queue.optionalAttributes + attributes.keys
        if let unknown = wanted.first(where: { !known.contains($0) }) {
            throw SQSError(.invalidAttributeName, "The attribute \(unknown.excerpt) is unknown.")
        }
        if isWanted(visible) || isWanted(delayed) {
            var counts = try await countMessages(of: consumer, in: snapshot)
            if isWanted(delayed) {
                let filter = consumer.settings.filter
                counts.delayed += try await call.reader.readSchedules {
                    try snapshot.scheduledCount(matching: filter, record: $0)
                }
            }
            attributes[visible] = "\(counts.visible)"
            attributes[delayed] = "\(counts.delayed)"
        }
        return .sqs { $0.add("Attributes", attributes.filter { isWanted($0.key) }) }
    }

    /// Counts the messages that can be received, and those that wait for the consumer's `delay`.
    func countMessages(of consumer: Consumer, in snapshot: ConsumerSnapshot) async throws -> (
        visible: Int, delayed: Int
    ) {
        // A dead letter belongs to its queue until the next receive moves it.
        let received = consumer.counts.waiting + (consumer.settings.deadTo == nil ? 0 : consumer.counts.dead)
        let (unread, delayed) = try await call.reader.countUnread(of: consumer, in: snapshot)
        return (unread - delayed + received, delayed)
    }

    func setAttributes() async throws -> Response {
        let fields = try fields("QueueUrl", "Attributes")
        guard let attributes = try fields.dictionary("Attributes") else { throw SQSError.missing("Attributes") }
        let name = try fields.queueName()
        let now = call.now
        let snapshot = try await call.snapshot()
        let new = try validate(attributes, of: name, in: snapshot).settings
        let old = try queue(name, snapshot[name]?.settings).settings
        let allowsMoreReceives = new.deadTo == nil || (old.deadTo != nil && new.attempts > old.attempts)
        // Messages that have used their receives wait as dead letters, and must become visible again. The first
        // redrive keeps the order of FIFO groups, and the second finds those that have timed out meanwhile.
        let needsRedrive = attributes["RedrivePolicy"] != nil && allowsMoreReceives
        if needsRedrive { try await redriveDeadLetters(of: name) }
        let response = try await update(name) { queue in
            try queue.setAttributes(attributes, storing: storesAttributes)
            queue.markModified(at: now)
        }
        if needsRedrive { try await redriveDeadLetters(of: name) }
        return response
    }

    func redriveDeadLetters(of name: ExactText) async throws {
        try await call.commit(request(.redrive(ids: nil), on: name))
    }

    /// Returns a new queue with these attributes.
    @discardableResult
    private func validate(_ attributes: [String: String], of name: ExactText, in snapshot: ConsumerSnapshot) throws
        -> Queue
    {
        var queue = Queue(new: name, cluster: 0)
        try queue.setAttributes(attributes, storing: storesAttributes)
        if let target = queue.settings.deadTo, visibleQueue(target, snapshot[target]?.settings) == nil {
            throw SQSError(
                .invalidParameterValue,
                "The dead-letter queue in RedrivePolicy does not exist. Create it first."
            )
        }
        return queue
    }

    func listTags() async throws -> Response {
        let name = try fields("QueueUrl").queueName()
        let tags = try await queue(name, call.snapshot()[name]?.settings).tags
        return .sqs { $0.add("Tags", tags) }
    }

    func tagQueue() async throws -> Response {
        let fields = try fields("QueueUrl", "Tags")
        guard let tags = try fields.dictionary("Tags"), !tags.isEmpty else { throw SQSError.missing("Tags") }
        return try await update(fields.queueName()) { try $0.setTags(tags) }
    }

    func untagQueue() async throws -> Response {
        let fields = try fields("QueueUrl", "TagKeys")
        let removals = Dictionary(try fields.strings("TagKeys").map { ($0, String?.none) }) { $1 }
        guard !removals.isEmpty else { throw SQSError.missing("TagKeys") }
        return try await update(fields.queueName()) { try $0.setTags(removals) }
    }

    private func update(_ name: ExactText, _ change: @escaping @Sendable (inout Queue) throws -> Void) async throws
        -> Response
    {
        let request = call.access.updateRequest(for: name, start: .latest) { current in
            var queue = try queue(name, current)
            try change(&queue)
            return queue.settings
        }
        try await call.commit(request.untyped)
        return .sqs()
    }
}
