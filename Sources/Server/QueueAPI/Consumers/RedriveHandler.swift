import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemMessageQueries
import TandemNodeRuntime
import TandemSharedAPI

/// Retries or discards dead letters, including those that were moved to `deadTo`.
struct RedriveHandler: QueueRouteHandler {
    let queues: QueueContext

    func redrive(_ call: RoutedRequest) throws(Problem) {
        let body = try RedriveRequest(messages.fields(of: call, RedriveRequest.names, example: nil))
        let (ids, selection, discard, isMoved) = (body.ids, body.selection, body.discard, body.isMoved)
        if let ids, !isMoved {
            return try queues.perform(onJobs: ids, for: call) { .redrive(ids: $0, discard: discard) }
        }
        guard isMoved || !selection.selectsAll || selection.state == .waiting else {
            return try queues.perform(.redrive(ids: nil, discard: discard), for: call) { count in
                .object { $0.add("count", count) }
            }
        }
        let name = try call.consumerName()
        try queues.serve(call) { step in
            let snapshot = try await step.snapshotOnPrimary()
            let consumer = try call.caller.consumer(name, in: snapshot)
            guard isMoved else { return try await redriveSelected(selection, of: consumer, discard: discard, step) }
            let redrive = MovedRedrive(
                step: step,
                snapshot: snapshot,
                consumer: consumer,
                selection: selection,
                discard: discard
            )
            let count = if let ids { try await redrive.run(ids: ids) } else { try await redrive.run() }
            return .object { $0.add("count", count) }
        }
    }

    private func redriveSelected(
        _ selection: FailureSelection,
        of consumer: Consumer,
        discard: Bool,
        _ step: ConsumerAttempt
    ) async throws -> Response {
        let (count, copies) = try await selection.perform(on: consumer, step) { .redrive(ids: $0, discard: discard) }
        let searchesDead = selection.needsReason && selection.state != .waiting
        let unsearched = searchesDead ? try await step.staleSnapshot().deadWithoutReason(of: consumer.name) : 0
        let response = Response.object { json in
            json.add("count", count)
            if unsearched > 0 { json.add("withoutReason", unsearched) }
        }
        return response.stored(copies: copies)
    }
}

/// Redrives a consumer's moved dead letters one page at a time. Each page is atomic, so the request can be retried.
///
/// It continues after the request's deadline, because a retry starts at the first page and might never reach the last.
private struct MovedRedrive: Sendable {
    let step: ConsumerAttempt
    let snapshot: ConsumerSnapshot
    let consumer: Consumer
    let selection: FailureSelection
    let discard: Bool

    func run(ids: [UInt64]) async throws -> Int {
        var remaining = ids
        var count = 0
        while !remaining.isEmpty {
            let readAt = step.replica.status.appliedIndex
            let found = try await step.reader.messages(remaining, bytesMax: CandidateRead.bytesMax)
            count += try await redrive(found.compactMap { $0 }, readAt: readAt)
            remaining.removeFirst(found.count)
        }
        return count
    }

    /// Also searches the recipients that were the consumer's `deadTo` earlier.
    func run() async throws -> Int {
        var recipients = Set(snapshot.movedCounts[consumer.name, default: [:]].keys)
        if let current = consumer.settings.deadTo { recipients.insert(current) }
        guard !recipients.isEmpty else {
            throw Problem.invalidField("moved", "requires ids, because the consumer has no deadTo")
        }
        var count = 0
        for recipient in recipients.sorted() { count += try await run(in: recipient) }
        return count
    }

    private func run(in recipient: ExactText) async throws -> Int {
        // Skip dead letters that the dead-letter queue's own consumer, or one that replaces it, has acknowledged.
        var queues = snapshot.consumers(receiving: recipient, limit: 100).filter { !$0.periods.isEmpty }
        if let own = snapshot[recipient] { queues.append(own) }
        queues.removeAll { $0.settings.recipient != recipient }
        var after: UInt64 = 0
        var count = 0
        while true {
            let readAt = step.replica.status.appliedIndex
            let page = try await step.reader.page(
                of: MessageFilter(recipient: recipient.text),
                after: after,
                in: snapshot
            )
            let unresolved = page.messages.filter { !isResolved($0, by: queues) }
            count += try await redrive(unresolved, readAt: readAt)
            guard page.more else { return count }
            after = page.scannedThrough
        }
    }

    private func isResolved(_ copy: Message, by queues: [Consumer]) -> Bool {
        let owners = queues.filter { $0.periods.isEmpty || $0.filter.matches(copy) }
        guard owners.isEmpty else { return owners.contains { snapshot.isHandled(copy, by: $0) } }
        // Before a queue's first cutover, the copy belonged to the queue that it replaced.
        let precedesCutover = queues.compactMap(\.periods.ended.first).contains {
            $0.filter == nil && copy.id <= $0.through
        }
        return precedesCutover && KeepingConsumers(snapshot.state).watchedAwaiting(copy.id, copy.envelope).isEmpty
    }

    private func redrive(_ messages: [Message], readAt: UInt64) async throws -> Int {
        let operation = TypedOperation.redriveMoved(
            messages.filter {
                consumer.mayRedrive($0, in: snapshot.state)
                    && selection.matches(group: $0.lane.group, reason: $0.dead?.reason)
            },
            discard: discard,
            readAt: readAt
        )
        let request = operation.on(consumer.name, visible: step.caller.usableConsumers)
        return try await step.commit(request).value
    }
}
