import FoundationEssentials
import Synchronization
import TandemBroker
import TandemClient
import TandemClientCommands
import TandemSharedAPI

/// Copies a cluster to a gateway.
///
/// A gateway's consumer has only a starting point, and no list of open jobs. The messages that no consumer needs are
/// therefore copied first, and each consumer starts at the first copy that it needs.
struct Migration {
    private struct Copy {
        var message: OutgoingMessage
        /// The id in the cluster; nil if every consumer of the recipient needs the copy.
        var original: UInt64?
        var kind: Count
    }

    /// The raw values are the lines of the report.
    private enum Count: String, CaseIterable {
        case jobs = "Unhandled jobs copied (retries are due now, and attempts start again)"
        case dead = "Dead letters copied (their origin is in the attribute dead; read their reasons from the cluster)"
        case schedules = "Scheduled messages copied"
        case history = "Other messages copied"
        case late = "Messages copied that arrived during the move (check that the senders have stopped)"
        case handled = "Not copied, because a queue with removeHandled does not need them"
        case expired = "Not copied, because they expired during the move"
        case results = "Results not copied, because jobs get new IDs (read them from the cluster)"
        case resultless = "Scheduled jobs copied without their request for a result"
        case lanes = "Copied without their group or priority"
        case origins = "Dead letters copied without their origin, because they have too many attributes"
        case unmarked = "Copied without their old ID and time (readers may repeat them), because of too many attributes"
        case occurrences = "Copied without their field scheduled or recurring"
        case reordered = "Unhandled jobs that now follow newer, handled messages of their recipient"
        case repeats = "Handled jobs that will run again, because another queue of their recipient needs them"
    }

    /// The attributes in which a copy has the ID and the timestamp of its original.
    static let idAttribute: String = "tandem-id"
    static let timestampAttribute: String = "tandem-timestamp"
    /// An ascending number, the bound of the gateway's IDs, and the original's recipient. A message that is forwarded
    /// with a copy's attributes repeats the number or has another recipient, so a reader can tell it from a copy.
    private static let copyAttribute: String = "tandem-copy"

    private static let bufferMax: Int = 20_000
    private static let bufferBytesMax: Int = 16 << 20

    private var plan: MigrationPlan
    private let source: TandemClient
    private let copier: MessageCopier
    private var buffer: [Copy] = []
    private var bufferBytes = 0
    private var copyNumber = 0
    /// For each queue: the last copy before the first one that it needs, and whether that one was sent.
    private var starts: [(after: UInt64, isFinal: Bool)]
    /// The indices of the queues by their only recipient, and those of all other queues.
    private let byRecipient: [ExactText: [Int]]
    private let others: [Int]
    /// For each recipient of a queue: the id in the cluster of the last message that was copied as history.
    private var historyEnds: [ExactText: UInt64] = [:]
    private var counts: [Count: Int] = [:]
    private var notes: [String] = []

    init(plan: MigrationPlan, source: TandemClient, store: @escaping MessageCopier.Store) {
        self.plan = plan
        self.source = source
        copier = MessageCopier(usesBatches: plan.usesBatches, store: store)
        starts = plan.queues.map { _ in (0, false) }
        others = plan.queues.indices.filter { plan.queues[$0].settings.recipient == nil }
        byRecipient = Dictionary(grouping: plan.queues.indices.filter { plan.queues[$0].settings.recipient != nil }) {
            ExactText(plan.queues[$0].settings.recipient ?? "")
        }
    }

    var report: [String] {
        Count.allCases.compactMap { kind in counts[kind].map { "\(kind.rawValue): \($0)" } } + notes
    }

    /// Reads the cluster as a real migration does, but only counts the copies.
    ///
    /// - Returns: their size, what the real migration will report, and how many handled jobs it would run again.
    static func measure(_ plan: MigrationPlan, from source: TandemClient, on gateway: GatewayStatus) async throws
        -> (size: MigrationSize, forecast: [String], repeats: Int)
    {
        let size = Mutex(MigrationSize(on: gateway, at: Timestamp(Date())))
        var trial = Migration(plan: plan, source: source) { batch in
            size.withLock { $0.add(batch) }
            // Not 0, so that `starts` shows which queues skip copies.
            return batch.map { _ in 1 }
        }
        try await trial.copyMessages()
        for (queue, start) in zip(plan.queues, trial.starts) where queue.refusal == nil {
            if let loss = queue.expectedLoss(skippingCopies: start.after > 0) { trial.note(loss, of: queue) }
        }
        return (size.withLock { $0 }, trial.report, trial.counts[.repeats] ?? 0)
    }

    mutating func copyMessages() async throws {
        let end = try await source.latestID()
        try await scan(after: 0, through: end) { try await $0.addHistory($1) }
        try await scan(after: 0, through: end) { $0.addUnhandled($1) }
        let scheduled = plan.movesSchedules ? try await copySchedules() : []
        // A schedule that came due since `end` is now a message, unless it was listed before that.
        try await scan(after: end, through: source.latestID()) { migration, message in
            guard message.scheduled.map(scheduled.contains) != true else { return }
            migration.add(message, kind: message.scheduled == nil ? .late : .schedules)
        }
    }

    mutating func createQueues(in target: TandemClient) async throws {
        var created = 0
        for (queue, start) in zip(plan.queues, starts) where queue.refusal == nil {
            if let loss = try await queue.create(in: target, after: start.after).loss { note(loss, of: queue) }
            created += 1
        }
        notes.append("Queues created: \(created)")
    }

    private mutating func note(_ loss: String, of queue: MigratingQueue) {
        notes.append("The queue \(queue.name) has neither keep nor removeHandled: \(loss)")
    }

    private func queues(of recipient: String) -> [Int] {
        (byRecipient[ExactText(recipient)] ?? []) + others.filter { plan.queues[$0].receives(from: recipient) }
    }

    private mutating func addHistory(_ message: Message) async throws {
        for index in self.queues(of: message.recipient) { try await plan.queues[index].classify(message, in: source) }
        let queues = queues(of: message.recipient).map { plan.queues[$0] }
        guard !queues.contains(where: { $0.needs(message.id) }) else { return }
        if !queues.contains(where: { $0.settings.removeHandled != nil }) {
            add(message, original: message.id, kind: .history)
            if !queues.isEmpty { historyEnds[ExactText(message.recipient)] = message.id }
        } else if queues.allSatisfy({ $0.deadLetters[message.id] == nil }) {
            counts[.handled, default: 0] += 1
        }
    }

    private mutating func addUnhandled(_ message: Message) {
        let queues = queues(of: message.recipient).map { plan.queues[$0] }
        if queues.contains(where: { $0.needs(message.id) }) {
            add(message, original: message.id, kind: .jobs)
            let historyEnd = historyEnds[ExactText(message.recipient)] ?? 0
            if message.id < historyEnd { counts[.reordered, default: 0] += 1 }
        }
        for queue in queues {
            guard let origin = queue.deadLetters[message.id] else { continue }
            add(message, to: queue.deadTo, origin: origin, kind: .dead)
        }
    }

    private mutating func add(
        _ message: Message,
        to recipient: String? = nil,
        origin: DeadLetter? = nil,
        original: UInt64? = nil,
        kind: Count
    ) {
        var draft = Draft(copying: message)
        draft.recipient = recipient ?? draft.recipient
        // On the gateway, the ID in a result's recipient would belong to another job.
        guard JobResult(draft) == nil else {
            counts[.results, default: 0] += 1
            return
        }
        // Only a server can set the field `dead`. The sender can read attributes, so this one omits the worker's error.
        let origin = (origin ?? message.dead)?.withoutReason
        if let origin {
            let text = draft.attributes["dead"] == nil ? try? JSONLine.text(of: origin) : nil
            if let text, let marked = draft.adding(["dead": text]) {
                draft = marked
            } else {
                counts[.origins, default: 0] += 1
            }
        }
        copyNumber += 1
        let marks: [String: String] = [
            Self.idAttribute: String(message.id),
            Self.timestampAttribute: message.timestamp.description,
            Self.copyAttribute: "\(copyNumber) \(plan.idsAbove) \(message.recipient)",
        ]
        if let marked = draft.adding(marks) { draft = marked } else { counts[.unmarked, default: 0] += 1 }
        if message.scheduled != nil || message.recurring != nil { counts[.occurrences, default: 0] += 1 }
        add(Copy(message: OutgoingMessage(draft), original: original, kind: origin == nil ? kind : .dead))
    }

    private mutating func add(_ copy: Copy) {
        var copy = copy
        if copy.message.group != nil || copy.message.priority != nil { counts[.lanes, default: 0] += 1 }
        (copy.message.group, copy.message.priority) = (nil, nil)
        buffer.append(copy)
        bufferBytes += copy.message.contentBytes
    }

    /// Returns their ids in the cluster.
    private mutating func copySchedules() async throws -> Set<UInt64> {
        var ids: Set<UInt64> = []
        for try await schedule in source.scheduledMessages() {
            guard var message = schedule.message else {
                throw TandemError(.invalidResponse, "the cluster listed schedule \(schedule.id) without its message")
            }
            message.deliver = .at(schedule.due)
            if message.attributes?.removeValue(forKey: JobResult.requestAttribute) != nil {
                counts[.resultless, default: 0] += 1
            }
            ids.insert(schedule.id)
            add(Copy(message: message, kind: .schedules))
            if isBufferFull { try await flush() }
        }
        try await flush()
        return ids
    }

    private mutating func scan(
        after start: UInt64,
        through end: UInt64,
        _ visit: (inout Self, Message) async throws -> Void
    ) async throws {
        var position = start
        while position < end {
            let page: MessagePage
            do throws(TandemError) {
                page = try await source.messages(after: position, limit: 1000, before: end + 1)
            } catch {
                // The cluster continues to remove messages, such as handled jobs.
                guard error.problem?.name == "no-longer-kept", let first = error.problem?.firstId, first - 1 > position
                else { throw error }
                position = first - 1
                continue
            }
            for message in page.messages { try await visit(&self, message) }
            if isBufferFull { try await flush() }
            position = page.hasMore ? page.next : end
        }
        try await flush()
    }

    private var isBufferFull: Bool { buffer.count >= Self.bufferMax || bufferBytes >= Self.bufferBytesMax }

    private mutating func flush() async throws {
        for (copy, id) in zip(buffer, try await copier.send(buffer.map(\.message))) {
            counts[id == nil ? .expired : copy.kind, default: 0] += 1
            guard let id else { continue }
            for index in queues(of: copy.message.recipient) where plan.queues[index].refusal == nil {
                if copy.original.map(plan.queues[index].needs) != false {
                    starts[index].isFinal = true
                } else if starts[index].isFinal {
                    counts[.repeats, default: 0] += 1
                } else {
                    starts[index].after = id
                }
            }
        }
        (buffer, bufferBytes) = ([], 0)
    }
}

extension Draft {
    /// Nil if the attributes would exceed their limits.
    fileprivate func adding(_ attributes: [String: String]) -> Draft? {
        var draft = self
        draft.attributes.merge(attributes) { $1 }
        return draft.violation(contentBytesMax: .max) == nil ? draft : nil
    }
}
