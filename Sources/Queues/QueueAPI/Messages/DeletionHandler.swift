import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemNodeRuntime
import TandemSecurity
import TandemSharedAPI

/// Deletes one message, or all messages of a name.
struct DeletionHandler: QueueRouteHandler {
    let queues: QueueContext

    // MARK: One message

    /// The id is the one that the sender got, so it also stands for a schedule and for the messages that continue it.
    func delete(_ call: RoutedRequest) throws(Problem) {
        let id = try call.messageID()
        let missing = Problem(.noSuchMessage, "Message \(id) does not exist.")
        try queues.serve(call) { step in
            let snapshot = try await step.snapshotOnPrimary()
            guard id <= snapshot.log.applied else { throw missing }
            if let copies = try await cancelSchedule(id, in: snapshot, step) {
                return .noContent.stored(copies: copies)
            }
            guard let copies = try await deleteMessage(id, step) else { throw missing }
            return .noContent.stored(copies: copies)
        }
    }

    /// Returns the number of copies of the cancellation, or nil if the caller has no such pending schedule.
    private func cancelSchedule(_ number: UInt64, in snapshot: ConsumerSnapshot, _ step: ConsumerAttempt) async throws
        -> Int?
    {
        guard snapshot.isScheduled(number) else { return nil }
        let entry = try await step.reader.readSchedules { try snapshot.scheduled(number: number, record: $0) }
        guard let entry, step.caller.mayCancel(entry.draft) else { return nil }
        let (count, copies) = try await step.commit(TypedRequest.cancelSchedules([number: entry.draft.envelope]))
        return count > 0 ? copies : nil
    }

    /// Returns the number of copies of the deletion, or nil if the caller has no such message.
    private func deleteMessage(_ id: UInt64, _ step: ConsumerAttempt) async throws -> Int? {
        let readAt = step.replica.status.appliedIndex
        if let message = try await step.reader.storedMessage(id)?.message {
            guard step.caller.mayDelete(message) else { return nil }
            return try await delete(message, readAt: readAt, step)
        }
        // The id is that of a delivered schedule, or compaction has removed the message.
        var copies: Int?
        try await MessageDeleter(step: step).forEachPage(succeeding: [id]) { successors, readAt in
            for message in successors where step.caller.mayDelete(id, predecessorOf: message) {
                copies = try await delete(message, readAt: readAt, step)
            }
        }
        return copies
    }

    /// Deletes a message and its successors. Returns the number of copies of the deletion.
    private func delete(_ message: Message, readAt: UInt64, _ step: ConsumerAttempt) async throws -> Int {
        let deleter = MessageDeleter(step: step)
        try await awaiting { done in step.access.charge(1, of: .deletions) { done(()) } }
        let copies = try await deleter.delete(message.id, message.envelope, readAt: readAt)
        do {
            // The job can no longer move, so this search misses no copy.
            var report = MessageDeleter.Report()
            try await deleter.deleteSuccessors(of: [message], report: &report)
        } catch let failure as ReadFailure {
            if case .storage = failure { throw failure }
            // The usual 503 would say that nothing was stored.
            throw Problem(.timedOut, "The message is deleted, but this node can't search for its copies now. Retry.")
        }
        return copies
    }

    // MARK: A participant or a recipient

    /// Deletes one page of a name's messages, and links to the next one.
    func deleteMatching(_ call: RoutedRequest) throws(Problem) {
        try call.exchange.request.requireNoBody()
        let party = try Party(call)
        let after = try call.afterNumber()
        let caller = call.caller
        guard caller.hasWithinPrefix(.send(nil)) else { throw caller.lack(of: .send(nil)) }
        try caller.requireInsidePrefix(party.name)
        try queues.serve(call, isRepeatable: true) { step in
            let deleter = MessageDeleter(step: step)
            let applied = try await step.snapshotOnPrimary().log.applied
            let page = try await deleter.scan(for: party.name, after: after, through: applied) {
                party.owns($0) && (caller.mayDelete($0) || caller.mayDelete(original: $0))
            }
            let found = page.messages
            try await awaiting { done in step.access.charge(found.count, of: .deletions) { done(()) } }
            var report = MessageDeleter.Report()
            // A copy that has moved again may no longer have the name, and a job may move until its deletion.
            try await deleter.deleteSuccessors(of: found.filter(party.ownsOriginal), report: &report)
            let (index, copies) = try await deleter.delete(found, readAt: applied, report: &report)
            try await deleter.deleteSuccessors(of: found, after: applied, report: &report)
            // Keep the ids of other messages out of the link, unless it would not advance otherwise.
            let last = found.last?.id ?? (page.more ? page.scannedThrough : after)
            let response = call.page(after: "\(last)", more: page.more) { json in
                json.add("count", report.ids.count)
                json.add("index", index)
                // The lease may belong to a queue that another caller can't see.
                if let end = report.leasedUntil, caller.has(.admin) { json.add("leasedUntil", end.description) }
            }
            return response.stored(copies: copies)
        }
    }
}

/// The name whose messages are deleted.
private struct Party: Sendable {
    let name: ExactText
    /// Whether the messages that it has sent are deleted too.
    private let isParticipant: Bool

    init(_ call: RoutedRequest) throws(Problem) {
        let participant = try MessageFilter.party("participant", call.query)
        let names = [participant, try MessageFilter.party("recipient", call.query)].compactMap { $0 }
        guard names.count == 1 else {
            throw Problem(
                .invalidParameter,
                "Choose the messages to delete with either participant=NAME or recipient=NAME.",
                .init(parameter: "participant")
            )
        }
        name = ExactText(names[0])
        isParticipant = participant != nil
    }

    func owns(_ message: Message) -> Bool {
        ExactText(message.recipient) == name || (isParticipant && ExactText(message.sender) == name)
            || ownsOriginal(of: message)
    }

    func ownsOriginal(of copy: Message) -> Bool { copy.origins.contains { $0.recipient == name } }
}
