import Messaging

/// Creates, updates and removes consumers, and moves their positions at a client's request.
final class ConsumerAdmin: DispatcherPart {
    private let tracker: OpenTracker

    init(_ tracker: OpenTracker) {
        self.tracker = tracker
        super.init(tracker.context)
    }

    func create(_ name: ExactText, with settings: ConsumerSettings, at start: ConsumerOperation.Position)
        throws(ConsumerError) -> ConsumerResult
    {
        let after = try resolve(start, for: settings)
        let consumer = Consumer(name: name, created: context.environment.stamp(), settings: settings, after: after)
        return try define(consumer, replacing: nil)
    }

    func define(_ consumer: Consumer, replacing previous: ConsumerSettings?) throws(ConsumerError) -> ConsumerResult {
        let settings = consumer.settings
        if let previous, previous.filter != settings.filter { throw .consumerDiffers(previous) }
        try settings.validate()
        if !context.writesFourthFormat, let setting = settings.settingOfFourthFormat {
            throw .invalid(field: setting, rule: "requires data format 4; upgrade every node")
        }
        if settings.keep, previous?.keep != true {
            let limit = context.writesFourthFormat ? ConsumerLimits.keepingMax : ConsumerLimits.keepingMaxOfThirdFormat
            try require(context.state.keeping.count, below: limit, with: "keep")
        }
        if settings.push != nil, previous?.push == nil {
            try require(context.state.pushing.count, below: ConsumerLimits.pushingMax, with: "push")
        }
        if settings != previous {
            // When the state is full, allow only updates that don't grow it, so that an operator can drain consumers.
            let grows = previous.map { settings.variableBytes > $0.variableBytes } ?? true
            if grows { try context.requireStateSpace() }
            if settings.keep, context.state.keeping[consumer.name] == nil { context.batch.changesProtection = true }
            queues.wake(queues[consumer.name])
            tracker.noticeDeadLetters(of: consumer)
            context.write(.define(consumer))
            if let previous, settings.dropsText(of: previous) { context.requestErasure() }
        }
        let blocking = { (settings: ConsumerSettings) in (settings.ordered, settings.groupLimit, settings.delay) }
        if let previous, blocking(previous) != blocking(settings) {
            tracker.index.unblockAll(of: consumer.name)
            queues[consumer.name]?.restart(from: context.state.lanes[consumer.name])
        }
        let stored = ConsumerSnapshot(context.state, log: context.log)[consumer.name]
        return .consumer(stored ?? consumer, isNew: previous == nil)
    }

    private func require(_ count: Int, below limit: Int, with setting: String) throws(ConsumerError) {
        guard count >= limit else { return }
        throw .invalid(field: setting, rule: "exceeds the limit of \(limit) consumers with \(setting); remove one")
    }

    func remove(_ name: ExactText) {
        reset(name, by: .remove(name))
        guard let queue = queues[name] else { return }
        context.batch.replies += queue.takeWaiters().map { ($0, .failure(.noSuchConsumer)) }
        queues.remove([queue])
    }

    func seek(_ name: ExactText, after id: UInt64) { reset(name, by: .seek(name, after: id)) }

    /// Writes a change that drops the consumer's position and all its open messages.
    private func reset(_ name: ExactText, by change: ConsumerChange) {
        if context.state.keeping[name] != nil { context.batch.changesProtection = true }
        tracker.close(through: .max, of: name, by: change)
        queues[name]?.restart(from: nil)
    }

    func acknowledge(through: UInt64, from: UInt64?, of consumer: Consumer) throws(ConsumerError) {
        let name = consumer.name
        try requireAssigned(through, "through")
        // Skip past removed messages to clear the gap, unless the client tracks its exact position with `from`.
        let removed = context.log.contents.forgottenThrough(matching: consumer.settings.filter)
        let id = from == nil && context.log.hasRetentionPolicy ? max(through, removed) : through
        guard from == nil || from == consumer.after else { throw .positionDiffers(after: consumer.after) }
        let closesAny = (context.state.open[name]?.firstID ?? .max) <= id
        if id > consumer.after || closesAny || consumer.gap {
            tracker.close(through: id, of: name, by: .ackThrough(name, id))
        }
        if let queue = queues[name], queue.lanes.count > 0 || !queue.lanes.isRestored {
            queue.restart(from: context.state.lanes[name])
        }
    }

    /// Resolves a position to an id. It skips messages that retention removed, so that no gap is reported.
    func resolve(_ position: ConsumerOperation.Position, for settings: ConsumerSettings) throws(ConsumerError)
        -> UInt64
    {
        guard case .after(let id) = position else { return context.log.lastMessage }
        try requireAssigned(id, "after")
        return max(id, context.log.contents.forgottenThrough(matching: settings.filter))
    }

    private func requireAssigned(_ id: UInt64, _ field: String) throws(ConsumerError) {
        guard id > context.lastIndex else { return }
        let last = context.log.lastMessage
        throw .invalid(field: field, rule: "is an id that is not assigned yet; the last message is \(last)")
    }
}
