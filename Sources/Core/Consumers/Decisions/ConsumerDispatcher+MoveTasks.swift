import Messaging

// Runs move tasks. A step leases messages, sends their copies, closes them and counts them in one atomic batch, so a
// new primary continues exactly where the previous one stopped.
extension ConsumerDispatcher {
    private static let movesPerStep: Int = 20

    func startMove(_ definition: MoveTask.Definition, of consumer: Consumer) throws(ConsumerError) -> MoveTask {
        guard state.moveTasks.running(for: consumer.name) == nil else {
            throw .invalid(field: "source", rule: "already has a running move task; wait for it, or cancel it")
        }
        try requireStateSpace()
        let task = MoveTask(id: environment.stamp(), definition: definition, lastID: log.lastMessage)
        write(.moveTask(consumer.name, task))
        _ = activate(consumer)
        return task
    }

    func cancelMove(_ id: HybridTimestamp, of name: ExactText) throws(ConsumerError) -> MoveTask {
        guard var task = state.moveTasks.running(for: name), task.id == id else { throw .noSuchMessage }
        task.status = .cancelled
        write(.moveTask(name, task))
        return task
    }

    /// Wakes the tasks that wait for their rate or for disk space, or that an earlier primary started.
    func resumeMoveTasks() {
        for (name, tasks) in state.moveTasks.byConsumer where tasks.first?.status == .running {
            if let consumer = state[name] { _ = activate(consumer) }
        }
    }

    func advance(_ running: MoveTask, of consumer: inout Consumer, _ queue: DeliveryQueue) {
        guard !consumer.settings.paused else { return }
        if queue.moveRate.second != now.packedSecond { queue.moveRate = (now.packedSecond, 0) }
        let count: Int = min(Self.movesPerStep, (running.definition.rate ?? .max) - queue.moveRate.count)
        guard count > 0, environment.hasSpace(batch.byteCount + CandidateRead.bytesMax, false) else { return }
        guard !batch.isFull else { return queues.wake(queue) }
        queue.prefetch = max(queue.prefetch, 10 * Self.movesPerStep)
        let waiter = DeliveryQueue.Waiter(max: count, horizon: running.lastID, lastID: running.lastID)
        guard let plan = select(for: waiter, state.withCounts(consumer), queue) else { return }
        var task: MoveTask = running
        let laneCount: Int = queue.lanes.count
        if !plan.messages.isEmpty { move(plan.messages, of: consumer, in: &task) }
        savePosition(of: &consumer, queue, leased: plan.lastNew)
        // Finished lanes may have made space to discover more.
        if plan.messages.isEmpty, queue.lanes.count >= laneCount { task.status = .completed }
        queue.moveRate.count += task.moved - running.moved
        if task != running { write(.moveTask(consumer.name, task)) }
        queues.wake(queue)
    }

    /// Moves the first messages, until they fill a batch or the task fails. The others stay available.
    private func move(_ messages: [Message], of consumer: Consumer, in task: inout MoveTask) {
        var copies: [[UInt8]] = []
        var bytes: Int = 0
        for message in messages where bytes < PendingBatch.fullBytes {
            guard let copy = copy(of: message, for: &task) else { break }
            copies.append(copy)
            bytes += copy.count
        }
        if environment.exceedsQuota(batch.movedCopies + copies) { (copies, task.status) = ([], .destinationFull) }
        batch.send(copies)
        batch.movedCopies += copies
        task.moved += copies.count

        let name: ExactText = consumer.name
        _ = lease(messages, to: consumer, for: nil)
        let others: [OpenMessage] = messages.dropFirst(copies.count).compactMap { state.open[name]?[$0.id] }
        if !copies.isEmpty { write(.close(name, messages.prefix(copies.count).map(\.id), isAck: true)) }
        if !others.isEmpty { write(.open(name, others.map { released($0, of: name) })) }
    }

    /// Fails the task and returns nil if the message has no destination.
    private func copy(of message: Message, for task: inout MoveTask) -> [UInt8]? {
        guard let recipient = task.definition.destination ?? message.dead.map({ ExactText($0.recipient) }) else {
            task.status = .originUnknown
            return nil
        }
        guard recipient.hasPrefix(task.definition.prefix), let destination = state[recipient] else {
            task.status = .destinationMissing
            return nil
        }
        var copy = Draft(copying: message)
        copy.recipient = recipient.text
        if let period = destination.settings.retentionPeriod { copy.expires = .after(period) }
        return Command.unstampedPayload(of: copy)
    }
}
