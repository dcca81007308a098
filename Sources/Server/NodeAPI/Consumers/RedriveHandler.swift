import Consumers
import HTTPAPI
import MessageQueries
import Messaging
import Node

/// Retries or discards dead letters, including those that were moved to `deadTo`.
struct RedriveHandler: RouteHandler {
    let node: NodeContext

    func redrive(_ call: RoutedRequest) throws(Problem) {
        let fields = try messages.fields(of: call, ["ids", "discard", "moved"], example: nil)
        let ids = try fields.list("ids", count: 1...ConsumerLimits.batchMax, of: "message ids") { $0.messageID }
        let (discard, isMoved) = (try fields.flag("discard"), try fields.flag("moved"))
        guard isMoved else {
            return try node.perform(.redrive(ids: ids, discard: discard), for: call) { count in
                .object { $0.add("count", count) }
            }
        }
        let name = try call.consumerName()
        try node.serve(call) { step in
            let snapshot = try await step.snapshotOnPrimary()
            let consumer = try call.caller.consumer(name, in: snapshot)
            let redrive = MovedRedrive(step: step, consumer: consumer, discard: discard)
            let count = if let ids { try await redrive.run(ids: ids) } else { try await redrive.run(in: snapshot) }
            return .object { $0.add("count", count) }
        }
    }
}

/// Redrives a consumer's moved dead letters one page at a time. Each page is atomic, so the request can be retried.
///
/// It continues after the request's deadline, because a retry starts at the first page and might never reach the last.
private struct MovedRedrive: Sendable {
    let step: ConsumerAttempt
    let consumer: Consumer
    let discard: Bool

    func run(ids: [UInt64]) async throws -> Int {
        var remaining = ids
        var count = 0
        while !remaining.isEmpty {
            let readAt = step.replica.status.appliedIndex
            let found = try await step.messages(remaining, bytesMax: CandidateRead.bytesMax)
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
            let page = try await step.page(of: MessageFilter(recipient: recipient.text), after: after, in: snapshot)
            let unresolved = page.messages.filter { copy in queue.map { !snapshot.isHandled(copy, by: $0) } ?? true }
            count += try await redrive(unresolved, readAt: readAt)
            guard page.more else { return count }
            after = page.scannedThrough
        }
    }

    private func redrive(_ messages: [Message], readAt: UInt64) async throws -> Int {
        let operation = TypedOperation.redriveMoved(
            messages.filter(consumer.hasMoved),
            discard: discard,
            readAt: readAt
        )
        return try await step.commit(.consumer(consumer.name, operation, visible: step.caller.visibleFilters)).value
    }
}
