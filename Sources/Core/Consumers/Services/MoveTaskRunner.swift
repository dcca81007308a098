import TandemBroker
import TandemCollections

/// Runs move tasks. A step leases messages, sends their copies, closes them and counts them in one atomic batch, so a
/// new primary continues exactly where the previous one stopped.
final class MoveTaskRunner: DispatcherPart {
    private static let movesPerStep = 20

    private var sweeping = Traversal<ExactText>()

    private let tracker: OpenTracker
    private let positions: LanePositions
    private let selector: LeaseSelector
    private let leases: Leases

    init(_ tracker: OpenTracker, _ positions: LanePositions, _ selector: LeaseSelector, _ leases: Leases) {
        self.tracker = tracker
        self.positions = positions
        self.selector = selector
        self.leases = leases
        super.init(tracker.context)
    }

    func startMove(_ definition: MoveTask.Definition, of consumer: Consumer) throws(ConsumerError) -> MoveTask {
        guard context.state.moveTasks.running(for: consumer.name) == nil else {
            throw .invalid(field: "source", rule: "already has a running move task; wait for it, or cancel it")
        }
        try context.requireStateSpace()
        let task = MoveTask(id: context.environment.stamp(), definition: definition, lastID: context.log.lastMessage)
        context.write(.moveTask(consumer.name, task))
        _ = context.activate(consumer)
        return task
    }

    func cancelMove(_ id: HybridTimestamp, of name: ExactText) throws(ConsumerError) -> MoveTask {
        guard var task = context.state.moveTasks.running(for: name), task.id == id else { throw .noSuchMessage }
        task.status = .cancelled
        context.write(.moveTask(name, task))
        return task
    }

    /// Wakes the tasks that wait for their rate or for disk space, or that an earlier primary started.
    override func sweep() {
        sweeping.start()
        advance()
    }

    override var hasWork: Bool { sweeping.isRunning }

    override func advance() {
        guard hasWork else { return }
        for (name, tasks) in sweeping.next(in: context.state.moveTasks.byConsumer) where tasks.first?.status == .running
        {
            if let consumer = context.state[name] { _ = context.activate(consumer) }
        }
    }

    func step(_ running: MoveTask, of consumer: inout Consumer, _ queue: DeliveryQueue) {
        guard !consumer.settings.paused else { return }
        if queue.moveRate.second != now.packedSecond { queue.moveRate = (now.packedSecond, 0) }
        let count = min(Self.movesPerStep, (running.definition.rate ?? .max) - queue.moveRate.count)
        guard count > 0, context.hasSpace(for: CandidateRead.bytesMax) else { return }
        guard !context.batch.isFull else { return queues.wake(queue) }
        queue.prefetch = max(queue.prefetch, 10 * Self.movesPerStep)
        let waiter = DeliveryQueue.Waiter(max: count, horizon: running.lastID, lastID: running.lastID)
        // A task moves every message, at its own rate.
        var source = context.withCounts(consumer)
        source.settings.collapse = false
        source.settings.rate = nil
        source.settings.ratePerGroup = nil
        guard let plan = selector.select(for: waiter, source, queue) else { return }
        var task = running
        let laneCount = queue.lanes.count
        if !plan.messages.isEmpty { move(plan.messages, of: consumer, in: &task) }
        positions.savePosition(of: &consumer, queue, leased: plan.lastNew)
        // Finished lanes may have made space to discover more.
        if plan.messages.isEmpty, queue.lanes.count >= laneCount { task.status = .completed }
        queue.moveRate.count += task.moved - running.moved
        if task != running { context.write(.moveTask(consumer.name, task)) }
        queues.wake(queue)
    }

    /// Moves the first messages, until they fill a batch or the task fails. The others stay available.
    private func move(_ messages: [Message], of consumer: Consumer, in task: inout MoveTask) {
        var copies: [[UInt8]] = []
        var bytes = 0
        for message in messages where bytes < PendingBatch.fullBytes {
            guard let copy = copy(of: message, for: &task) else { break }
            copies.append(copy)
            bytes += copy.count
        }
        if context.environment.exceedsQuota(context.batch.movedCopies + copies) {
            copies = []
            task.status = .destinationFull
        }
        context.batch.send(copies)
        context.batch.movedCopies += copies
        task.moved += copies.count

        let name = consumer.name
        _ = leases.lease(messages, to: consumer, for: nil)
        let others = messages.dropFirst(copies.count).compactMap { context.state.open[name]?[$0.id] }
        let moved = messages.prefix(copies.count).map(\.id)
        tracker.close(moved, of: name, isAck: true)
        context.recordExit(of: moved, from: name, as: .moved)
        context.countMoves(Departures(moved: UInt64(moved.count)), for: name)
        leases.release(others, of: name)
    }

    /// Fails the task and returns nil if the message has no destination.
    private func copy(of message: Message, for task: inout MoveTask) -> [UInt8]? {
        guard let recipient = task.definition.destination ?? message.dead.map({ ExactText($0.recipient) }) else {
            task.status = .originUnknown
            return nil
        }
        guard recipient.hasPrefix(task.definition.prefix), let destination = context.state[recipient] else {
            task.status = .destinationMissing
            return nil
        }
        var copy = Draft(copying: message)
        copy.recipient = recipient.text
        if destination.settings.retentionPeriod != nil { copy.expires = .after(ConsumerSettings.retentionPeriodMax) }
        return Command.unstampedPayload(of: copy)
    }
}
