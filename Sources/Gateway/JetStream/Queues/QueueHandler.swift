import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemHTTPServer
package import TandemSharedAPI

extension JetStreamLog {
    package func consumerRoutes(messages: MessageHandler, authorizer: Authorizer?) -> [Route] {
        let handler = QueueHandler(broker: QueueBroker(log: self), messages: messages, authorizer: authorizer)
        let (path, copies): (String, [String]) = ("/consumers/{name}", ["copies"])
        let (polling, waits, ack) = (["wait"] + copies, ["wait"], path + "/ack")
        return [
            Route(.get, "/consumers", needs: .receive, query: ["prefix", "after", "limit"], handler.list),
            Route(.put, path, needs: .receive, query: copies, handler.set),
            Route(.patch, path, needs: .receive, query: ["skip"] + copies, handler.set),
            Route(.get, path, needs: .receive, handler.show),
            Route(.get, path + "/recipients", needs: .receive, handler.showRecipients),
            Route(.delete, path, needs: .receive, query: copies, handler.remove),
            Route(.post, path + "/lease", needs: .receive, as: .lease, query: polling, mayLast: waits, handler.lease),
            Route(.post, ack, needs: .receive, as: .settlement, body: .messages, query: copies, handler.acknowledge),
            Route(.post, path + "/nack", needs: .receive, as: .settlement, query: copies, handler.change(.nack)),
            Route(.post, path + "/release", needs: .receive, as: .settlement, query: copies, handler.change(.release)),
            Route(.post, path + "/extend", needs: .receive, as: .settlement, query: copies, handler.change(.extend)),
            Route(.post, path + "/cancel", needs: .receive, query: copies, handler.cancel),
        ]
    }
}

/// Creates, inspects and removes consumers.
final class QueueHandler: Sendable {
    let broker: QueueBroker
    let messages: MessageHandler
    let authorizer: Authorizer?

    init(broker: QueueBroker, messages: MessageHandler, authorizer: Authorizer?) {
        self.broker = broker
        self.messages = messages
        self.authorizer = authorizer
    }

    private var log: JetStreamLog { broker.log }
    private var directory: QueueDirectory { broker.directory }

    /// Responds with the result of `body`, or with 504 if that takes too long.
    func serve(
        _ call: RoutedRequest,
        wait: Duration = .zero,
        onHangUp: (@Sendable () -> Void)? = nil,
        _ body: @escaping @Sendable () async throws(Problem) -> Response
    ) throws(Problem) {
        guard call.query.all("copies").isEmpty else {
            throw .notOnThisEngine("The parameter copies", .init(parameter: "copies"))
        }
        if let reason = log.unusability { throw Problem(.engineUnavailable, reason) }
        let guarded = wait > .zero ? try authorizer?.guardRead(call, staysOpen: true) : nil
        let exchange = guarded ?? call.exchange
        messages.park(exchange, longer: wait)
        if let onHangUp { exchange.onHangUp(onHangUp) }
        Task {
            do throws(Problem) { exchange.respond(try await body()) } catch { exchange.refuse(error) }
        }
    }

    /// Another user's consumer is reported like a missing one.
    func visible(_ queue: Queue?, to caller: Caller) throws(Problem) -> Queue {
        guard let queue, queue.isVisible(to: caller) else { throw Problem(ConsumerError.noSuchConsumer) }
        return queue
    }

    func usable(_ queue: Queue?, by caller: Caller) throws(Problem) -> Queue {
        let queue = try visible(queue, to: caller)
        try caller.requireConsume(queue.name, with: queue.settings.filter)
        return queue
    }

    /// Handles `PUT` and `PATCH`.
    @Sendable func set(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        let isPatch = call.exchange.request.method == .patch
        // Report an invalid body before asking NATS.
        let start = try messages.settingsFields(of: call).initialPosition()
        try serve(call) { [self] () throws(Problem) in
            let current = try await directory.current(name)
            let base = isPatch ? try usable(current, by: call.caller).settings : current?.settings
            // Released programs expect unlimited attempts from a plain `PUT`. Every client's `create` is conditional.
            let isConditional = call.exchange.request.header(.ifNoneMatch) == "*"
            let retriesForever = !isConditional && (current?.settings.attempts ?? 0) == 0
            let fields = try messages.settingsFields(of: call)
            let settings = try ConsumerSettings(
                fields,
                of: name,
                current: base,
                isPatch: isPatch,
                retriesForever: retriesForever
            )
            let old = current?.settings.withoutDefaultDeadTo(of: name)
            let new = settings.withoutDefaultDeadTo(of: name)
            if !isPatch { try call.checkPreconditions(of: name, from: old, to: new) }
            try call.caller.requireChange(of: name, from: old, to: new)
            do throws(ConsumerError) { try settings.validate() } catch { throw Problem(error) }
            if let current, current.settings.filter != settings.filter {
                let recipient = current.settings.recipient?.text ?? ""
                let detail = "The consumer exists for the recipient \(recipient), which can't change on NATS."
                throw Problem(.consumerDiffers, detail + " Create another consumer.")
            }
            let queue = try await store(settings, as: name, replacing: current, start: start)
            let dead = await log.deadLetterCounts(of: [queue])[name]
            return .json(text: .object { add(queue, dead: dead, to: &$0) }, status: current == nil ? .created : .ok)
        }
    }

    private func store(
        _ settings: ConsumerSettings,
        as name: ExactText,
        replacing current: Queue?,
        start: ConsumerOperation.Position
    ) async throws(Problem) -> Queue {
        let mailbox = Mailbox(of: settings.recipient?.text ?? "", partitions: log.streams.count)
        let removed = current == nil ? try await directory.findRemoved(name, in: mailbox.partition) : nil
        // As on a cluster, a queue with removeHandled continues a removed one, unless it has a start of its own.
        let continues = settings.removeHandled != nil && start == .after(0) && removed?.mailbox == mailbox
        let earlier = continues ? removed : current
        let first =
            earlier == nil ? try await sequence(after: start, in: mailbox.partition) : earlier?.info.config.optStartSeq
        try await checkRetention(of: settings, replacing: current?.settings, in: mailbox, start: first ?? 1)
        var config = try ConsumerConfiguration(name, settings, mailbox: mailbox, start: first)
        if let earlier, !earlier.mayChangeAckWait { config.ackWait = earlier.info.config.ackWait }
        if let current { return try await directory.update(current, to: config) }
        if let removed, !continues { try await directory.delete(removed) }
        return try await directory.create(config, as: name, in: mailbox.partition, isRestored: continues)
    }

    private func sequence(after start: ConsumerOperation.Position, in partition: Partition) async throws(Problem)
        -> UInt64
    {
        let info = try await log.streams[partition.number].info()
        let (unused, last) = (info.config.unusedThrough, info.state.lastSeq)
        guard case .after(let id) = start else { return last + 1 }
        guard id > 0 else { return unused + 1 }
        guard partition.sequence(through: id) >= unused else {
            throw .invalidField("after", "is below --ids-above, so it is a cluster's id; use the id of its copy, or 0")
        }
        guard partition.sequence(through: id) <= last else {
            throw .invalidField("after", "is beyond the last message; use the id of a message of this recipient")
        }
        return partition.sequence(through: id) + 1
    }

    /// Refuses to turn on `keep` or `removeHandled` if NATS can't honor it.
    private func checkRetention(
        of settings: ConsumerSettings,
        replacing old: ConsumerSettings?,
        in mailbox: Mailbox,
        start: UInt64
    ) async throws(Problem) {
        let addsCleanup = settings.removeHandled != nil && old?.removeHandled == nil
        let addsKeep = settings.keep && old?.keep != true
        guard addsCleanup || addsKeep else { return }
        let field = addsCleanup ? "removeHandled" : "keep"
        func refusal(_ condition: String, _ advice: String) -> Problem {
            .notOnThisEngine("The setting \(field) \(condition)", .init(field: field), advice: advice)
        }
        let stream = log.streams[mailbox.partition.number]
        let info = try await stream.info()
        if info.config.hasLimits {
            let advice =
                "Limits delete unhandled jobs. Remove those of \(info.config.name), or turn off keep and removeHandled."
            throw refusal("with max_age, max_bytes or max_msgs", advice)
        }
        guard addsCleanup else { return }
        guard start > 1, let oldest = try await stream.message(1, orNextOf: mailbox.subject) else { return }
        if oldest.sequence < start {
            let advice = "NATS would also remove those messages. Create the consumer without after."
            throw refusal("for a consumer that skipped messages", advice)
        }
    }

    @Sendable func show(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        try serve(call) { [self] () throws(Problem) in
            let queue = try visible(await directory.current(name), to: call.caller)
            let dead = await log.deadLetterCounts(of: [queue])[name]
            return .json(text: .object { add(queue, dead: dead, withBacklog: true, to: &$0) })
        }
    }

    @Sendable func list(_ call: RoutedRequest) throws(Problem) {
        let prefix = ExactText(try call.caller.prefixForListing(call.query.one("prefix") ?? ""))
        let after = ExactText(try call.query.one("after") ?? "")
        let limit = try messages.pageLimit(call)
        try serve(call) { [self] () throws(Problem) in
            let found = try await directory.all().filter {
                $0.name.hasPrefix(prefix) && $0.name > after && $0.isVisible(to: call.caller)
            }
            let page = Array(found.prefix(limit))
            let dead = await log.deadLetterCounts(of: page)
            return call.page(after: (page.last?.name ?? after).text, more: found.count > limit) { json in
                json.add("consumers", objects: page) { add($1, dead: dead[$1.name], withBacklog: true, to: &$0) }
            }
        }
    }

    @Sendable func remove(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        try serve(call) { [self] () throws(Problem) in
            let queue = try usable(await directory.current(name), by: call.caller)
            try call.caller.require(.remove, on: queue.settings.withoutDefaultDeadTo(of: name))
            try await directory.remove(queue)
            return Response(status: .noContent)
        }
    }

    private func add(_ queue: Queue, dead: UInt64?, withBacklog: Bool = false, to json: inout [UInt8]) {
        let (info, partition) = (queue.info, queue.mailbox.partition)
        let start = info.start
        let deleted = log.streams[partition.number].knownInfo?.state.deletedThrough ?? 0
        json.add(queue.settings, of: queue.name)
        json.add("after", partition.id(of: max(info.delivered.streamSeq, start - 1)))
        // NATS moves the ack floor over deleted messages, so reaching the floor may mean that jobs were deleted.
        json.add("gap", deleted >= start && deleted >= info.ackFloor.streamSeq)
        json.add("leased", info.numAckPending)
        json.add("waiting", 0)
        json.add("dead", dead ?? 0)
        guard withBacklog else { return }
        json.add("unread", info.numPending)
        json.add("backlog", info.numPending)
    }
}
