import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemSharedAPI
import TandemThreads

/// Deletes stored messages, and their successors, such as the copies in `deadTo`. The caller checks the scopes.
struct MessageDeleter: AttemptPart {
    /// What one request has deleted so far.
    struct Report: Sendable {
        /// A copy can be found both by its name and as a successor, but counts once.
        var ids: Set<UInt64> = []
        /// When the last lease of a deleted job ends; nil if none was running.
        var leasedUntil: Timestamp?
        /// The successors that are deleted with all of theirs. Each of a copy's origins leads to it again.
        fileprivate var finished: Set<UInt64> = []
    }

    let step: ConsumerAttempt

    /// Reads the stored messages that may belong to a name, until the wanted ones fill a page or a quarter of the time
    /// is used. That includes those that have expired or are beyond a limit, but no deleted ones.
    func scan(for name: ExactText, after: UInt64, through: UInt64, where isWanted: (Message) -> Bool) async throws
        -> QueryResult
    {
        var query = MessageQuery.batch(after: after, through: through).includingExpired
        query.relatedTo = name
        let deadline = MonotonicInstant.now + (pending.answerBy - .now) / 4
        var found = QueryResult(messages: [], more: true, scannedThrough: after)
        var bytes = 0
        repeat {
            try step.requireTimeLeft()
            query.after = found.scannedThrough
            let next = try await replica.page(query)
            for message in next.messages where isWanted(message) {
                guard found.messages.count < ConsumerLimits.batchMax, bytes < CandidateRead.bytesMax else {
                    found.scannedThrough = message.id - 1
                    return found
                }
                found.messages.append(message)
                bytes += message.contentBytes
            }
            found.more = next.more
            found.scannedThrough = next.scannedThrough
        } while found.more && MonotonicInstant.now < deadline
        return found
    }

    /// Returns the number of copies of the deletion.
    ///
    /// - Parameter readAt: an index that was applied before the message was read.
    func delete(_ id: UInt64, _ envelope: Envelope?, readAt: UInt64) async throws -> Int {
        let request = TypedRequest.ignoringResult(of: .deleteMessage(id, envelope, readAt: readAt))
        if let done = try await commitUnlessOutdated(request) { return done.copies }
        let applied = try await step.snapshot().log.applied
        return try await delete(id, step.reader.storedMessage(id)?.message.envelope, readAt: applied)
    }

    /// Returns the index through which an erasure covers the messages, and the number of copies of the deletion.
    func delete(_ messages: [Message], readAt: UInt64, report: inout Report) async throws
        -> (index: UInt64, copies: Int)
    {
        report.ids.formUnion(messages.map(\.id))
        let request = TypedRequest.deleteMessages(messages.map { MessageDeletion($0) }, readAt: readAt)
        if let (deleted, copies) = try await commitUnlessOutdated(request) {
            if let end = deleted.leasedUntil { report.leasedUntil = max(report.leasedUntil ?? end, end) }
            guard deleted.count < messages.count else { return (deleted.index, copies) }
            return try await delete(Array(messages.dropFirst(deleted.count)), readAt: readAt, report: &report)
        }
        let applied = try await step.snapshot().log.applied
        var stored: [Message] = []
        for message in messages where try await step.reader.storedMessage(message.id) != nil { stored.append(message) }
        return try await delete(stored, readAt: applied, report: &report)
    }

    /// Returns nil if compaction has overtaken the read. The caller must then read again, because no queue may count a
    /// removed message a second time.
    private func commitUnlessOutdated<Value>(_ request: TypedRequest<Value>) async throws
        -> (value: Value, copies: Int)?
    {
        try await awaiting { done in
            step.perform(request) { value, copies in
                done((value: value, copies: copies))
            } otherwise: { error in
                guard error == .outdatedRead, pending.hold > .zero else { throw Problem(error) }
                done(nil)
            }
        }
    }

    // MARK: Successors

    /// Passes the stored successors of these ids to `visit`, a page at a time, with an index that was applied before
    /// the page was read. It continues until no further one has appeared.
    ///
    /// Deleted messages are included, because a redrive deletes a copy when it stores the next successor.
    ///
    /// - Parameter after: only greater ids are searched.
    func forEachPage(
        succeeding ids: [UInt64],
        after: UInt64 = 0,
        visit: ([Message], _ readAt: UInt64) async throws -> Void
    ) async throws {
        guard let first = ids.min() else { return }
        var query = MessageQuery.batch(after: max(after, first), through: 0)
        query.predecessors = Set(ids)
        query.withExpired = true
        while true {
            query.through = try await step.staleSnapshot().log.applied
            let page = try await replica.page(query)
            guard page.more || !page.messages.isEmpty else { return }
            try await visit(page.messages, query.through)
            try step.requireTimeLeft()
            query.after = page.scannedThrough
        }
    }

    /// Deletes the successors of messages and all of theirs.
    ///
    /// - Parameter after: no successor up to this id is left.
    func deleteSuccessors(of messages: [Message], after: UInt64 = 0, report: inout Report) async throws {
        try await forEachPage(succeeding: messages.map(\.id), after: after) { page, readAt in
            let found = page.filter { !report.finished.contains($0.id) }
            // A copy may have moved again. Delete the later one first, because a retry may no longer find this one.
            try await deleteSuccessors(of: found, report: &report)
            let snapshot = try await step.staleSnapshot()
            let remaining = found.filter { !snapshot.isDeleted($0.id) }
            if !remaining.isEmpty { _ = try await delete(remaining, readAt: readAt, report: &report) }
            // It could also move until its deletion.
            try await deleteSuccessors(of: found, after: readAt, report: &report)
            report.finished.formUnion(found.map(\.id))
        }
    }
}

extension Caller {
    func mayDelete(_ message: Message) -> Bool { mayDelete(from: message.sender, to: ExactText(message.recipient)) }

    /// Whether the caller could have sent the message or the schedule with this id, which `message` succeeds.
    func mayDelete(_ id: UInt64, predecessorOf message: Message) -> Bool {
        let origin = message.origins.first { $0.ids.contains(id) }
        return mayDelete(from: message.sender, to: origin?.recipient ?? ExactText(message.recipient))
    }

    /// Whether the caller may delete one of the messages from which this one's job was moved to `deadTo`.
    func mayDelete(original copy: Message) -> Bool {
        copy.origins.contains { mayDelete(from: copy.sender, to: $0.recipient) }
    }
}
