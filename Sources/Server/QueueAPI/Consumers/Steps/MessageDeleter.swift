import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemNodeRuntime
import TandemSharedAPI
import TandemThreads

/// Deletes stored messages, and the copies that queues have moved to `deadTo`. The caller checks the scopes.
struct MessageDeleter: AttemptPart {
    let step: ConsumerAttempt

    /// Reads one page of the messages that are not deleted, including those that have expired or are beyond a limit.
    private func page(of filter: MessageFilter, after: UInt64, through: UInt64) async throws -> QueryResult {
        try step.requireTimeLeft()
        let query = MessageQuery(filter, after: after, through: through, limit: ConsumerLimits.batchMax)
        var stored = query.includingExpired
        stored.bytesMax = CandidateRead.bytesMax
        return try await replica.page(stored)
    }

    /// Reads all stored messages in order, until the wanted ones fill a page or a quarter of the time is used.
    func scan(after: UInt64, through: UInt64, where isWanted: (Message) -> Bool) async throws -> QueryResult {
        let deadline = MonotonicInstant.now + (pending.answerBy - .now) / 4
        var found = QueryResult(messages: [], more: true, scannedThrough: after)
        var bytes = 0
        repeat {
            let next = try await page(of: MessageFilter(), after: found.scannedThrough, through: through)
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
    func delete(_ messages: [Message], readAt: UInt64) async throws -> (index: UInt64, copies: Int) {
        let request = TypedRequest.deleteMessages(messages.map { MessageDeletion($0) }, readAt: readAt)
        if let (deleted, copies) = try await commitUnlessOutdated(request) {
            guard deleted.count < messages.count else { return (deleted.index, copies) }
            return try await delete(Array(messages.dropFirst(deleted.count)), readAt: readAt)
        }
        let applied = try await step.snapshot().log.applied
        var stored: [Message] = []
        for message in messages where try await step.reader.storedMessage(message.id) != nil { stored.append(message) }
        return try await delete(stored, readAt: applied)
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

    // MARK: Copies in deadTo

    /// Deletes the copies of messages in ascending order, and returns their number.
    ///
    /// - Parameter after: no copy up to this id is left.
    @discardableResult
    func deleteCopies(of jobs: [Message], after: UInt64 = 0) async throws -> Int {
        guard let first = jobs.first else { return 0 }
        let ids = Set(jobs.map(\.id))
        var count = 0
        for recipient in try await step.staleSnapshot().recipientsOfCopies(of: jobs) {
            let filter = MessageFilter(recipient: recipient.text, sender: jobs.count == 1 ? first.sender : nil)
            count += try await deleteCopies(matching: filter, after: max(after, first.id)) { copy in
                copy.dead.map { ids.contains($0.id) } ?? false
            }
        }
        return count
    }

    /// Deletes the copies of a message that compaction has removed, if the caller could have sent it.
    func deleteCopies(ofRemoved id: UInt64) async throws -> Int {
        var count = 0
        for recipient in try await step.staleSnapshot().recipientsOfCopies(ofRemoved: id) {
            count += try await deleteCopies(matching: MessageFilter(recipient: recipient.text), after: id) { copy in
                copy.dead?.id == id && caller.mayDelete(original: copy)
            }
        }
        return count
    }

    private func deleteCopies(matching filter: MessageFilter, after first: UInt64, where isCopy: (Message) -> Bool)
        async throws -> Int
    {
        let applied = try await step.staleSnapshot().log.applied
        var after = first
        var count = 0
        while after < applied {
            let page = try await page(of: filter, after: after, through: applied)
            let copies = page.messages.filter(isCopy)
            // A copy may have moved again. Delete the later one first, because a retry could no longer find it.
            count += try await deleteCopies(of: copies) + copies.count
            if !copies.isEmpty { _ = try await delete(copies, readAt: applied) }
            after = page.more ? page.scannedThrough : applied
        }
        return count
    }
}

extension Caller {
    func mayDelete(_ message: Message) -> Bool { maySend(from: message.sender, to: ExactText(message.recipient)) }

    /// Whether the message is a moved dead letter whose original the caller may delete.
    func mayDelete(original copy: Message) -> Bool {
        copy.dead.map { maySend(from: copy.sender, to: ExactText($0.recipient)) } ?? false
    }
}
