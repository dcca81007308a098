import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemSharedAPI
import TandemThreads

/// What has become of one job in one consumer.
struct FoundJob: Sendable {
    enum Stage: Sendable {
        case scheduled(due: Timestamp, envelope: Envelope)
        case unread
        case open(OpenMessage)
        /// The origin is nil if the copy in `deadTo` was not found.
        case moved(origin: DeadLetter?)
        case done(JobOutcome)
    }

    let id: UInt64
    let stage: Stage
    var message: Message?
    /// Whether the caller no longer gets the message. The response then omits it, and the errors that may quote it.
    var isHidden = false

    /// Whether workers have yet to finish it.
    var isPending: Bool {
        switch stage {
        case .scheduled, .unread: true
        case .open(let open): open.state != .dead
        case .moved, .done: false
        }
    }

    /// Whether a later message may continue the job, because a schedule became due or a moved copy was redriven.
    fileprivate var mayContinue: Bool {
        switch stage {
        case .moved(let origin): origin == nil
        case .done(let outcome): outcome == .unknown && message == nil
        case .scheduled, .unread, .open: false
        }
    }
}

/// Finds a job by any id that it has had.
struct JobFinder: Sendable {
    /// How many pages of `deadTo` are searched for the copy of a message.
    private static let searchedPagesMax: Int = 8
    private static let searchTime = Duration.seconds(2)

    let consumer: Consumer
    let snapshot: ConsumerSnapshot
    let step: ConsumerAttempt

    func follow(_ id: UInt64) async throws -> FoundJob {
        var job = try await find(id)
        guard job.mayContinue else { return job }
        let senderID = job.message?.scheduled ?? id
        for next in snapshot.messages(continuing: senderID) where next > job.id && job.mayContinue {
            job = try await find(next)
        }
        guard job.mayContinue, let next = try await searchUnhandled(for: senderID, after: job.id) else { return job }
        return try await find(next)
    }

    private func missing(_ id: UInt64) -> Problem {
        Problem(.noSuchMessage, "The consumer has no message \(id). Check the ID and the filter.")
    }

    private func find(_ id: UInt64) async throws -> FoundJob {
        guard id > 0, id <= snapshot.log.applied else { throw missing(id) }
        guard let (message, isLive) = try await step.reader.storedMessage(id) else {
            return try await findWithoutMessage(id)
        }
        guard step.caller.mayView(job: message, of: consumer.name) else { throw missing(id) }
        // An open message stays after a change of the filter.
        let open = snapshot.openMessage(id, of: consumer.name)
        guard open != nil || isJob(message) else { throw missing(id) }
        guard open != nil || snapshot.isUnread(message, by: consumer) else {
            return try await finished(id, isLive ? message : nil)
        }
        // A job beyond a limit stays pending until a lease or compaction drops it, so the limits are not applied.
        let visibility = Visibility(
            isDeleted: snapshot.state.deleted.contains(id),
            expires: message.expires,
            now: step.now
        )
        if isLive || visibility.isVisible {
            if let open { return FoundJob(id: id, stage: .open(open), message: message, isHidden: !isLive) }
            return FoundJob(id: id, stage: .unread, message: message, isHidden: !isLive)
        }
        // The worker of an expired message can still acknowledge it.
        if let open, open.state == .leased { return FoundJob(id: id, stage: .open(open), isHidden: true) }
        return FoundJob(id: id, stage: .done(visibility == .expired ? .expired : .deleted))
    }

    /// The scopes for a consumer's current filter don't reveal what it has handled under an earlier one.
    private func isJob(_ message: Message) -> Bool {
        guard consumer.filter.matches(message) else { return false }
        return earlierFilter(of: message.id).map { step.caller.mayView(consumer.name, with: $0) } ?? true
    }

    private func earlierFilter(of id: UInt64) -> MessageFilter? {
        consumer.filter.period(of: id)?.filter
    }

    private func findWithoutMessage(_ id: UInt64) async throws -> FoundJob {
        let schedule = try await step.reader.readSchedules { record in
            try snapshot.scheduled(number: id, record: record)
                ?? record(id).flatMap(Schedule.init(record:))?.decoded(number: id)
        }
        guard let schedule else {
            // Use a later state, because compaction may just have removed the message.
            guard try await id <= step.staleSnapshot().log.contents.floor else { throw missing(id) }
            // The schedule has ended since the snapshot, which can't tell how.
            guard !snapshot.isScheduled(id) else { throw Problem(ConsumerError.outdatedRead) }
            return try await finished(id, nil)
        }
        // The filter at the time when the schedule becomes a message decides.
        let messageID = snapshot.messages(continuing: id).first ?? .max
        guard consumer.filter.matches(schedule.draft.envelope, id: messageID) else { throw missing(id) }
        guard !snapshot.isScheduled(id) else {
            return FoundJob(id: id, stage: .scheduled(due: schedule.due, envelope: schedule.draft.envelope))
        }
        let isCancelled = id > snapshot.linksIncompleteThrough && snapshot.messages(continuing: id).isEmpty
        return FoundJob(id: id, stage: .done(isCancelled ? .deleted : .unknown))
    }

    private func finished(_ id: UInt64, _ message: Message?) async throws -> FoundJob {
        let outcome = snapshot.outcome(of: id, live: message, in: consumer.name)
        let hasMoved = [.moved, .unknown].contains(outcome) ? snapshot.hasMoved(id, from: consumer.name) : false
        let origin = hasMoved == false ? nil : try await findOrigin(id)
        let isMoved = origin != nil || (hasMoved ?? (outcome == .moved))
        let stage: FoundJob.Stage = isMoved ? .moved(origin: origin) : .done(outcome)
        // Otherwise, a work scope could read the whole history, even from before the consumer's start.
        let isReadable = step.caller.mayView(earlierFilter(of: id) ?? consumer.settings.filter)
        return FoundJob(id: id, stage: stage, message: message, isHidden: !isReadable)
    }

    /// Searches `deadTo` for the copy of a message, which has a greater id.
    private func findOrigin(_ id: UInt64) async throws -> DeadLetter? {
        guard let recipient = consumer.settings.deadTo else { return nil }
        let filter = MessageFilter(recipient: recipient.text)
        var query = MessageQuery.batch(filter, after: id, through: snapshot.log.applied)
        for _ in 0..<Self.searchedPagesMax where query.after < query.through {
            let page = try await step.replica.nextPage(of: &query)
            if let copy = page.first(where: { $0.dead?.id == id && consumer.hasMoved($0) }) {
                return step.caller.view(of: copy).dead
            }
        }
        return nil
    }

    /// Searches the open and unread messages that are older than the state's links, so that none is reported as done.
    private func searchUnhandled(for senderID: UInt64, after first: UInt64) async throws -> UInt64? {
        let last = min(snapshot.linksIncompleteThrough, snapshot.log.applied)
        let deadline = MonotonicInstant.now + Self.searchTime
        let position = snapshot.position(of: consumer)
        var after = first
        while true {
            // Skip the handled messages.
            let nextOpen = snapshot.open(consumer.name, after: after, limit: 1).first?.id ?? .max
            after = max(after, min(position, nextOpen - 1))
            guard after < last else { return nil }
            guard .now < deadline else {
                // In a state from before format 6, every removed job needs this search, and must not fail beside a long
                // queue.
                if snapshot.linksIncompleteThrough == .max { return nil }
                throw Problem(.overloaded, "The queue is too long to find this old job. Retry once it is shorter.")
            }
            let page = try await step.replica.page(.batch(consumer.filter, after: after, through: snapshot.log.applied))
            let found = page.messages.first { $0.scheduled == senderID && !snapshot.isHandled($0, by: consumer) }
            guard found == nil, page.more else { return found?.id }
            after = page.scannedThrough
        }
    }
}
