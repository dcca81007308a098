import Coding
import Consumers
import HTTPAPI
import Messaging
import NodeAPI
import Security

/// The actions on queues, their attributes and their tags.
extension SQSCall {
    func createQueue() throws {
        let fields = try fields("QueueName", "Attributes", "tags")
        let name = ExactText(try fields.required("QueueName"))
        guard name.text.isQueueName else {
            throw SQSError(.invalidParameterValue, "QueueName \(String.identifierRule), and may end in .fifo.")
        }
        let (attributes, tags) = (try fields.dictionary("Attributes") ?? [:], try fields.dictionary("tags") ?? [:])
        if name.text.isFIFOName, attributes["FifoQueue"] == nil { throw Queue.wrongType }
        let cluster: UInt64 = call.clusterPrefix
        let create: @Sendable (ConsumerSettings?) throws -> ConsumerSettings = { current in
            let existing = visibleQueue(name, current)
            if existing == nil { try requireOwnership(of: name) }
            var queue = existing ?? Queue(new: name, cluster: cluster)
            try queue.setAttributes(attributes, storing: storesAttributes)
            try queue.setTags(tags)
            guard current == nil || queue == existing else {
                throw SQSError(.queueNameExists, "A queue or consumer with this name has other attributes or tags.")
            }
            return queue.settings
        }
        call.read { snapshot in
            try validate(attributes, of: name, in: snapshot)
            _ = try create(snapshot[name]?.settings)
            guard snapshot[name] == nil else { return respondWithURL(of: name) }
            call.update(name, start: .latest, create) { _, _ in respondWithURL(of: name) }
        }
    }

    /// Creating or deleting a queue, or starting a move task, needs `receive` and a name inside the caller's prefix.
    func requireOwnership(of name: ExactText) throws(Problem) {
        try call.caller.requireInsidePrefix(name)
        guard call.caller.hasWithinPrefix(.receive(nil)) else { throw .scopeMissing(.receive(nil)) }
    }

    func purgeQueue() throws { try purge(fields("QueueUrl").queueName()) { respond() } }

    /// Cancels the delayed messages one page at a time. Each step also skips the messages that are already delivered.
    private func purge(_ name: ExactText, after: UInt64 = 0, then next: @escaping @Sendable () throws -> Void) throws {
        try call.caller.require(.receive(name))
        call.read { snapshot in
            _ = try queue(name, snapshot[name]?.settings)
            let filter = snapshot[name]?.settings.filter
            call.readSchedules { record in
                try snapshot.scheduled(matching: filter, after: after, limit: ConsumerLimits.batchMax, record: record)
            } then: { page in
                let numbers = page.drafts.filter { mayCancel($0.draft) }.map(\.number)
                call.perform(try request(.purge(cancelling: numbers), on: name)) { _, _ in
                    if page.more { try purge(name, after: page.last, then: next) } else { try next() }
                }
            }
        }
    }

    /// A delayed SQS message belongs to its queue. Any other scheduled message belongs to its sender.
    private func mayCancel(_ draft: Draft) -> Bool {
        ExactText(draft.sender) == ExactText(Queue.sender)
            || call.caller.maySend(from: draft.sender, to: ExactText(draft.recipient))
    }

    func deleteQueue() throws {
        let name = try fields("QueueUrl").queueName()
        try requireOwnership(of: name)
        // Purge first, or a new queue with this name would get the old one's delayed messages.
        try purge(name) {
            call.perform(try request(.remove, on: name)) { _, _ in respond() }
        }
    }

    func getQueueURL() throws {
        let fields = try fields("QueueName", "QueueOwnerAWSAccountId")
        let name = ExactText(try fields.required("QueueName"))
        call.read { respondWithURL(of: try queue(name, $0[name]?.settings).name) }
    }

    private func respondWithURL(of name: ExactText) { respond { $0.add("QueueUrl", url(of: name)) } }

    func listQueues() throws {
        let fields = try fields("QueueNamePrefix", "NextToken", "MaxResults")
        let prefix = try fields.string("QueueNamePrefix") ?? ""
        try list(fields, as: "QueueUrls") { $0.name.text.hasPrefix(prefix) }
    }

    func listDeadLetterSources() throws {
        let fields = try fields("QueueUrl", "NextToken", "MaxResults")
        let target = try fields.queueName()
        try list(fields, as: "queueUrls", relatedTo: target) { $0.settings.deadTo == target }
    }

    private func list(
        _ fields: JSONFields,
        as member: String,
        relatedTo target: ExactText? = nil,
        where matches: @escaping @Sendable (Queue) -> Bool
    ) throws {
        let tokenPrefix: String = "after:"
        let token: String = try fields.string("NextToken") ?? ""
        guard token.isEmpty || token.hasPrefix(tokenPrefix) else {
            throw SQSError(.invalidParameterValue, "NextToken is not from the previous page of this list.")
        }
        let after = ExactText(String(token.dropFirst(tokenPrefix.count)))
        let limit = try fields.number("MaxResults", in: 1...1000) ?? 1000
        call.read { snapshot in
            if let target { _ = try queue(target, snapshot[target]?.settings) }
            // Every queue has `keep`, so only the monitored consumers need to be checked.
            let queues = snapshot.monitored.compactMap { visibleQueue($0.name, $0.settings) }
            let names = queues.filter { $0.name > after && matches($0) }.map(\.name)
            respond { json in
                if !names.isEmpty || target != nil { json.add(member, names.prefix(limit).map(url)) }
                if names.count > limit { json.add("NextToken", tokenPrefix + names[limit - 1].text) }
            }
        }
    }

    func getAttributes() throws {
        let fields = try fields("QueueUrl", "AttributeNames")
        let name = try fields.queueName()
        let wanted = try fields.strings("AttributeNames")
        let isWanted: @Sendable (String) -> Bool = { wanted.contains($0) || wanted.contains("All") }
        call.read { snapshot in
            guard let consumer = snapshot[name] else { throw SQSError.noSuchQueue }
            let queue: Queue = try queue(name, consumer.settings)
            var attributes: [String: String] = queue.attributes(created: consumer.created.timestamp)
            let (visible, delayed) = ("ApproximateNumberOfMessages", "ApproximateNumberOfMessagesDelayed")
            attributes["ApproximateNumberOfMessagesNotVisible"] = "\(consumer.counts.leased)"
            let known: [String] = ["All", visible, delayed] + Queue.optionalAttributes + attributes.keys
            if let unknown = wanted.first(where: { !known.contains($0) }) {
                throw SQSError(.invalidAttributeName, "The attribute \(unknown.excerpt) is unknown.")
            }
            let finish: @Sendable (Int, Int) -> Void = { [attributes] visibleCount, delayedCount in
                let all = attributes.merging([visible: "\(visibleCount)", delayed: "\(delayedCount)"]) { $1 }
                respond { $0.add("Attributes", all.filter { isWanted($0.key) }) }
            }
            guard isWanted(visible) || isWanted(delayed) else { return finish(0, 0) }
            countMessages(of: consumer, in: snapshot) { visibleCount, delayedCount in
                guard isWanted(delayed) else { return finish(visibleCount, 0) }
                call.readSchedules { record in
                    try snapshot.scheduledCount(matching: consumer.settings.filter, record: record)
                } then: { scheduled in
                    finish(visibleCount, delayedCount + scheduled)
                }
            }
        }
    }

    /// Counts the messages that can be received, and those that wait for the consumer's `delay`.
    func countMessages(
        of consumer: Consumer,
        in snapshot: ConsumerSnapshot,
        _ next: @escaping @Sendable (_ visible: Int, _ delayed: Int) -> Void
    ) {
        // A dead letter belongs to its queue until the next receive moves it.
        let received: Int = consumer.counts.waiting + (consumer.settings.deadTo == nil ? 0 : consumer.counts.dead)
        call.countUnread(of: consumer, in: snapshot) { unread in
            guard let delay = consumer.settings.delay else { return next(unread + received, 0) }
            let milliseconds: UInt64 = call.now.millisecondsSinceEpoch - UInt64(delay / .milliseconds(1))
            call.countMessages(of: consumer, since: Timestamp(millisecondsSinceEpoch: milliseconds), in: snapshot) {
                let delayed: Int = min($0, unread)
                next(unread - delayed + received, delayed)
            }
        }
    }

    func setAttributes() throws {
        let fields = try fields("QueueUrl", "Attributes")
        guard let attributes = try fields.dictionary("Attributes") else { throw SQSError.missing("Attributes") }
        let name = try fields.queueName()
        let now = call.now
        call.read { snapshot in
            let new: ConsumerSettings = try validate(attributes, of: name, in: snapshot).settings
            let old: ConsumerSettings = try queue(name, snapshot[name]?.settings).settings
            let change: @Sendable (inout Queue) throws -> Void = { queue in
                try queue.setAttributes(attributes, storing: storesAttributes)
                queue.markModified(at: now)
            }
            let allowsMoreReceives: Bool = new.deadTo == nil || (old.deadTo != nil && new.attempts > old.attempts)
            guard attributes["RedrivePolicy"] != nil, allowsMoreReceives else { return update(name, change) }
            // Messages that have used their receives wait as dead letters, and must become visible again. The first
            // redrive keeps the order of FIFO groups, and the second finds those that have timed out meanwhile.
            let redrive: ConsumerRequest = try request(.redrive(ids: nil, discard: false), on: name)
            call.perform(redrive) { _, _ in
                update(name, change) { call.perform(redrive) { _, _ in respond() } }
            }
        }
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

    func listTags() throws {
        let name = try fields("QueueUrl").queueName()
        call.read { snapshot in
            let tags = try queue(name, snapshot[name]?.settings).tags
            respond { $0.add("Tags", tags) }
        }
    }

    func tagQueue() throws {
        let fields = try fields("QueueUrl", "Tags")
        guard let tags = try fields.dictionary("Tags"), !tags.isEmpty else { throw SQSError.missing("Tags") }
        update(try fields.queueName()) { try $0.setTags(tags) }
    }

    func untagQueue() throws {
        let fields = try fields("QueueUrl", "TagKeys")
        let removals = Dictionary(try fields.strings("TagKeys").map { ($0, String?.none) }) { $1 }
        guard !removals.isEmpty else { throw SQSError.missing("TagKeys") }
        update(try fields.queueName()) { try $0.setTags(removals) }
    }

    private func update(_ name: ExactText, _ change: @escaping @Sendable (inout Queue) throws -> Void) {
        update(name, change) { respond() }
    }

    private func update(
        _ name: ExactText,
        _ change: @escaping @Sendable (inout Queue) throws -> Void,
        then next: @escaping @Sendable () -> Void
    ) {
        call.update(name, start: .latest) { current in
            var queue = try queue(name, current)
            try change(&queue)
            return queue.settings
        } then: { _, _ in
            next()
        }
    }
}
