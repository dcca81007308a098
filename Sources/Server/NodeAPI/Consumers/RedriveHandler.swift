import Consumers
import HTTPAPI
import HTTPServer
import MessageQueries
import Messaging
import Node

/// Retries or discards dead letters, including those that were moved to `deadTo`.
struct RedriveHandler: RouteHandler {
    let node: NodeContext

    func redrive(_ call: RoutedRequest) throws(Problem) {
        let body = try RedriveRequest(messages.fields(of: call, RedriveRequest.names, example: nil))
        let (ids, selection, discard, isMoved) = (body.ids, body.selection, body.discard, body.isMoved)
        guard isMoved || !selection.selectsAll else {
            return try node.perform(.redrive(ids: ids, discard: discard), for: call) { result in
                .object { $0.add("count", result.count) }
            }
        }
        let name = try call.consumerName()
        try node.serve(call) { step in
            let snapshot = try await step.snapshotOnPrimary()
            let consumer = try call.caller.consumer(name, in: snapshot)
            guard isMoved else { return try await redriveSelected(selection, of: consumer, discard: discard, step) }
            let redrive = MovedRedrive(step: step, consumer: consumer, selection: selection, discard: discard)
            let count = if let ids { try await redrive.run(ids: ids) } else { try await redrive.run(in: snapshot) }
            return .object { $0.add("count", count) }
        }
    }

    /// Like `MovedRedrive`, it commits one page at a time, and continues after the request's deadline.
    private func redriveSelected(
        _ selection: FailureSelection,
        of consumer: Consumer,
        discard: Bool,
        _ step: ConsumerAttempt
    ) async throws -> Response {
        try step.caller.require(.redrive(ids: nil), on: consumer.settings)
        let search = OpenSearch(name: consumer.name, state: .dead, selection: selection, returnsMessages: false)
        var page = OpenSearch.Page(last: 0, more: true)
        var count = 0
        var copies = 0
        while page.more {
            // Use the latest state, because a dead letter may have been retried, and have failed for another reason.
            let snapshot = try await step.staleSnapshot()
            page = try await search.page(after: page.last, limit: ConsumerLimits.batchMax, in: snapshot, step)
            guard !page.found.isEmpty else { continue }
            let operation = ConsumerOperation.redrive(ids: page.found.map(\.open.id), discard: discard)
            let done = try await step.commit(.consumer(consumer.name, operation, visible: step.caller.visibleFilters))
            count += done.result.count
            copies = done.copies
        }
        let unsearched = selection.needsReason ? try await step.staleSnapshot().deadWithoutReason(of: consumer.name) : 0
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

    func run(in snapshot: ConsumerSnapshot) async throws -> Int {
        guard let recipient = consumer.settings.deadTo else {
            throw Problem.invalidField("moved", "requires ids, because the consumer has no deadTo")
        }
        // Skip dead letters that the dead-letter queue's own consumer has acknowledged.
        let queue = snapshot[recipient].flatMap { $0.settings.recipient == recipient ? $0 : nil }
        var after: UInt64 = 0
        var count = 0
        while true {
            let readAt = step.replica.status.appliedIndex
            let page = try await step.reader.page(
                of: MessageFilter(recipient: recipient.text),
                after: after,
                in: snapshot
            )
            let unresolved = page.messages.filter { copy in queue.map { !snapshot.isHandled(copy, by: $0) } ?? true }
            count += try await redrive(unresolved, readAt: readAt)
            guard page.more else { return count }
            after = page.scannedThrough
        }
    }

    private func redrive(_ messages: [Message], readAt: UInt64) async throws -> Int {
        let operation = ConsumerOperation.redriveMoved(
            messages.filter {
                consumer.hasMoved($0) && selection.matches(group: $0.lane.group, reason: $0.dead?.reason)
            },
            discard: discard,
            readAt: readAt
        )
        let request = ConsumerRequest.consumer(consumer.name, operation, visible: step.caller.visibleFilters)
        return try await step.commit(request).result.count
    }
}
