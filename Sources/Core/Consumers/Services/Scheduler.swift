import DequeModule
import TandemBroker
import TandemCollections

/// The primary's progress in reading the logged schedules that are due within two seconds.
///
/// `unread` and `loaded` together hold exactly the pending schedules before `cursor`. Loaded schedules are also in
/// `dueSchedules`.
private struct SchedulePrefetch {
    enum Read {
        case idle, running
        /// The last read failed. The next `sweep` retries it.
        case failed
    }

    var cursor = PackedIDs.Row(second: 0, id: 0)
    var unread = SortedMap<PackedIDs.Row, Void>()
    var loaded: [UInt64: Schedule] = [:]
    var loadedBytes = 0
    var read = Read.idle

    var isFull: Bool { loadedBytes + 128 * loaded.count >= 8 << 20 }
}

/// Delivers scheduled messages. For a logged schedule, the state has only the second in which it is due, so the
/// scheduler reads its record shortly before that time.
final class Scheduler: DispatcherPart {
    /// The schedules whose drafts are in memory.
    private var dueSchedules = SortedMap<Deadline, Void>()
    private var prefetch = SchedulePrefetch()
    private var lostSchedules: [UInt64] = []
    /// Whether scheduled messages wait for disk space until the next `sweep`.
    private var lacksSpace = false

    /// Checks that the drafts can be scheduled, and changes nothing.
    func schedules(for drafts: [(draft: Draft, deliver: Expiry)]) throws(ConsumerError) -> [Schedule] {
        // If two clocks disagree, start the delay at the later time, so that the delay is never too short.
        let start = context.latestNow
        let schedules = drafts.map { Schedule($0.draft, due: $0.deliver.moment(since: start)) }
        let bytes = schedules.count * ScheduleTable.loggedBytes
        for ((draft, _), schedule) in zip(drafts, schedules) {
            guard schedule.due <= start.adding(ConsumerLimits.delayMax) else {
                throw .invalid(field: "deliver", rule: "must be within \(ConsumerLimits.delayMax.shortForm)")
            }
            if case .at(let end) = draft.expires, end <= schedule.due {
                throw .invalid(field: "expires", rule: "must be later than deliver")
            }
            guard context.state.hasSpace(forSchedules: context.batch.scheduleBytes + bytes, to: draft.recipient) else {
                throw .schedulesFull(recipient: draft.recipient)
            }
        }
        try context.requireStateSpace(bytes)
        return schedules
    }

    /// Adds schedules to the batch. They enter the state through `add`, once the batch has its log indexes.
    func schedule(_ schedules: [Schedule], key: IdempotencyKey?, for call: UInt64) {
        context.batch.schedule(schedules, key: key, for: call)
    }

    func add(_ schedule: Schedule, number: UInt64) {
        context.state.apply(.schedule(schedule, isLogged: true), at: number)
        indexSchedule(schedule, number: number)
    }

    /// Removes the schedules that are still pending, and returns their number. Their queues count them as deleted.
    func cancel(_ numbers: [UInt64], envelope: (UInt64) -> Envelope?) -> Int {
        let pending = numbers.filter(context.state.schedules.contains)
        var counts: [ExactText: UInt64] = [:]
        for envelope in pending.compactMap(envelope) {
            // The message would have had an id that every consumer has yet to read.
            let names = MessageClaims(context.state).watchedAwaiting(context.nextMessageID, envelope)
            for name in names { counts[name, default: 0] += 1 }
        }
        for (name, count) in counts.sorted(by: { $0.key < $1.key }) {
            context.count(Departures(deleted: count), for: name)
        }
        unschedule(pending)
        return pending.count
    }

    private func unschedule(_ numbers: [UInt64]) {
        guard !numbers.isEmpty else { return }
        for number in numbers { unindexSchedule(number) }
        context.write(.unschedule(numbers))
    }

    // MARK: Delivery

    /// Schedules that are due up to this second are read now.
    private var horizon: UInt32? { trustedNow.map { min($0.packedSecond, .max - 2) + 1 } }

    /// The next second in which the state may have schedules to read; nil if there is none, or while others are unread.
    private var nextSecond: UInt32? {
        guard prefetch.unread.isEmpty else { return nil }
        return context.state.schedules.logged.earliestSecond.map { max($0, prefetch.cursor.second) }
    }

    /// Whether the schedule's record is applied. A read would report an unapplied record as missing.
    private func isReadable(_ row: PackedIDs.Row) -> Bool { row.id <= context.log.applied }

    private var mayReadSchedules: Bool {
        prefetch.read == .idle && !prefetch.isFull && prefetch.unread.first.map { isReadable($0.key) } == true
    }

    override var timeUntilDue: Duration? {
        guard !mayReadSchedules else { return .zero }
        let delivery = lacksSpace ? nil : dueSchedules.timeUntilFirst(from: trustedNow)
        guard let nextSecond, let horizon, let trustedNow else { return delivery }
        guard nextSecond > horizon else { return .zero }
        let wait = Timestamp(packedSecond: nextSecond - 1).duration(since: trustedNow)
        return lesser(delivery, max(wait, .milliseconds(1)))
    }

    /// Sends the due scheduled messages exactly once, by storing each atomically with the removal of its schedule.
    override func advance() {
        while !context.batch.isFull, !lacksSpace, dueSchedules.timeUntilFirst(from: trustedNow) == .zero {
            guard let next = dueSchedules.first?.key, let schedule = loadedSchedule(next.id) else {
                preconditionFailure("a schedule is indexed but not stored")
            }
            var payload = schedule.payload
            Command.startExpiry(of: &payload, at: schedule.due)
            Command.markScheduled(&payload, as: next.id)
            lacksSpace = !context.hasSpace(for: payload.count)
            guard !lacksSpace else { break }
            context.remember(.link(context.nextMessageID, job: next.id))
            context.batch.send([payload])
            unschedule([next.id])
        }
        findSchedules()
        guard mayReadSchedules else { return }
        prefetch.read = .running
        let numbers = prefetch.unread.prefix(ConsumerLimits.batchMax).map { $0.key }.prefix(while: isReadable).map(\.id)
        let read = CandidateRead(consumer: "", filter: MessageFilter(), selection: .schedules(numbers), time: now)
        context.reads.append(read)
    }

    private func loadedSchedule(_ number: UInt64) -> Schedule? {
        prefetch.loaded[number] ?? context.state.schedules.inline[number]
    }

    private func findSchedules() {
        guard let nextSecond, let horizon, nextSecond <= horizon else { return }
        let logged = context.state.schedules.logged
        let rows = logged.earliest(from: prefetch.cursor, through: horizon, limit: Self.stepsPerTurn)
        for row in rows { prefetch.unread.set(row, ()) }
        if rows.count == Self.stepsPerTurn, let last = rows.last {
            prefetch.cursor = PackedIDs.Row(second: last.second, id: last.id + 1)
        } else {
            prefetch.cursor = PackedIDs.Row(second: horizon + 1, id: 0)
        }
    }

    func completeRead(of numbers: [UInt64], with schedules: [Schedule?]) {
        prefetch.read = .idle
        var lost: [UInt64] = []
        for (number, schedule) in zip(numbers, schedules) {
            // The schedule may have been cancelled during the read.
            guard let row = context.state.schedules.logged[number], prefetch.unread.remove(row) != nil else { continue }
            if let schedule { load(schedule, number: number) } else { lost.append(number) }
        }
        unschedule(lost)
        lostSchedules += lost
    }

    func failRead() { prefetch.read = .failed }

    func takeLostSchedules() -> [UInt64] {
        defer { lostSchedules = [] }
        return lostSchedules
    }

    private func load(_ schedule: Schedule, number: UInt64) {
        prefetch.loaded[number] = schedule
        prefetch.loadedBytes += schedule.encodedSize
        dueSchedules.set(Deadline(schedule.due, number), ())
    }

    func indexSchedule(_ schedule: Schedule, number: UInt64) {
        guard let row = context.state.schedules.logged[number] else {
            dueSchedules.set(Deadline(schedule.due, number), ())
            return
        }
        guard row < prefetch.cursor else { return }
        // The new schedule must not overtake an earlier one that is still unread.
        let isNext = prefetch.unread.first.map { row < $0.key } ?? true
        if isNext, !prefetch.isFull { load(schedule, number: number) } else { prefetch.unread.set(row, ()) }
    }

    private func unindexSchedule(_ number: UInt64) {
        if let schedule = loadedSchedule(number) { dueSchedules.remove(Deadline(schedule.due, number)) }
        prefetch.loadedBytes -= prefetch.loaded.removeValue(forKey: number)?.encodedSize ?? 0
        if let row = context.state.schedules.logged[number] { prefetch.unread.remove(row) }
    }

    /// Retries after a full disk or a failed read. Restarts the prefetch if the clock was set back, because the loaded
    /// schedules would otherwise block others.
    override func sweep() {
        lacksSpace = false
        if prefetch.read == .failed { prefetch.read = .idle }
        guard let horizon, prefetch.cursor.second > horizon + 1 else { return }
        for number in prefetch.loaded.keys.sorted() { unindexSchedule(number) }
        prefetch = SchedulePrefetch(read: prefetch.read)
    }
}
