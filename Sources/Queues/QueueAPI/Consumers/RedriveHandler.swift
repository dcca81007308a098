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
            if !discard, !body.toAll { try await redrive.requireNoOtherQueue(ids: ids) }
            let count = try await redrive.run(ids: ids)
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
        let unsearched = selection.unsearchableCount(of: consumer.name, in: try await step.staleSnapshot())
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

    /// Gets the selected copies of a page, and the applied index before they were read.
    private typealias Visitor = (_ copies: [Message], _ readAt: UInt64) async throws -> Void

    /// - Parameter ids: nil for all.
    func run(ids: [UInt64]?) async throws -> Int {
        var count = 0
        try await forEachPage(ids: ids) { copies, readAt in
            let operation = TypedOperation.redriveMoved(copies, discard: discard, readAt: readAt)
            count += try await step.commit(operation.on(consumer.name, visible: step.caller.usableConsumers)).value
        }
        return count
    }

    /// A returned copy is a new message, which every queue of its recipient runs. This checks all pages first, so that
    /// a refused request changes nothing.
    func requireNoOtherQueue(ids: [UInt64]?) async throws {
        try await forEachPage(ids: ids) { copies, _ in
            for copy in copies {
                guard let other = otherQueue(getting: copy) else { continue }
                let isVisible = step.caller.mayView(other.settings.filter)
                let queue = isVisible ? "the queue \(other.name.text)" : "another queue"
                let remedy = "To retry them for \(consumer.name.text) alone, run a worker on \(copy.recipient)."
                let cause = "is required, because \(queue) would run the dead letters too. \(remedy)"
                throw Problem.invalidField("toAll", "\(cause) To send them to every queue, set toAll, or add --to-all")
            }
        }
    }

    private func otherQueue(getting copy: Message) -> Consumer? {
        guard let origin = copy.dead else { return nil }
        var job = copy.envelope
        job.recipient = origin.recipient
        let isReplaced = !consumer.filter.matches(job, id: .max)
        return snapshot.consumers(receiving: ExactText(origin.recipient)).first { other in
            // A confined token must not learn of the queues outside its prefix.
            guard other.name != consumer.name, other.isWatched, step.caller.mayUse(name: other.name) else {
                return false
            }
            // A queue that has taken over the consumer's jobs since then is meant to get the copy.
            let isSuccessor = isReplaced && !other.filter.matches(job, id: origin.id)
            return other.filter.matches(job, id: .max) && !isSuccessor
        }
    }

    private func forEachPage(ids: [UInt64]?, _ visit: Visitor) async throws {
        if let ids { return try await forEachPage(of: ids, visit) }
        for recipient in try snapshot.deadLetterRecipients(of: consumer) { try await forEachPage(in: recipient, visit) }
    }

    private func forEachPage(of ids: [UInt64], _ visit: Visitor) async throws {
        var remaining = ids
        while !remaining.isEmpty {
            let readAt = step.replica.status.appliedIndex
            let found = try await step.reader.messages(remaining, bytesMax: CandidateRead.bytesMax)
            try await visit(found.compactMap { $0 }.filter(isSelected), readAt)
            remaining.removeFirst(found.count)
        }
    }

    private func forEachPage(in recipient: ExactText, _ visit: Visitor) async throws {
        // Skip dead letters that the dead-letter queue's own consumer, or one that replaces it, has acknowledged.
        var queues = snapshot.consumers(receiving: recipient, limit: 100).filter { !$0.periods.isEmpty }
        if let own = snapshot[recipient] { queues.append(own) }
        queues.removeAll { $0.settings.recipient != recipient }
        var query = MessageQuery.batch(
            MessageFilter(recipient: recipient.text),
            after: 0,
            through: snapshot.log.applied
        )
        repeat {
            let readAt = step.replica.status.appliedIndex
            let page = try await step.replica.nextPage(of: &query)
            try await visit(page.filter { !isResolved($0, by: queues) && isSelected($0) }, readAt)
        } while query.after < query.through
    }

    private func isResolved(_ copy: Message, by queues: [Consumer]) -> Bool {
        let owners = queues.filter { $0.periods.isEmpty || $0.filter.matches(copy) }
        guard owners.isEmpty else { return owners.contains { snapshot.isHandled(copy, by: $0) } }
        // Before a queue's first cutover, the copy belonged to the queue that it replaced.
        let precedesCutover = queues.compactMap(\.periods.ended.first).contains {
            $0.filter == nil && copy.id <= $0.through
        }
        return precedesCutover && MessageClaims(snapshot.state).watchedAwaiting(copy.id, copy.envelope).isEmpty
    }

    private func isSelected(_ copy: Message) -> Bool {
        consumer.mayRedrive(copy, in: snapshot.state)
            && selection.matches(group: copy.lane.group, reason: copy.dead?.reason)
    }
}
