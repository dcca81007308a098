import Messaging

/// What the dispatcher needs from its replica for recurring messages. No call may block.
package struct RecurringEnvironment {
    package var zone: (_ name: String) -> ZoneRules.Lookup = { _ in .missing }
    package var isRevoked: (Recurring.Creator) -> Bool = { _ in false }

    package init() {}
}

/// When the primary next looks at each running recurring message. It is derived from the state.
struct RecurringAgenda {
    private(set) var deadlines = SortedMap<Deadline, Void>()
    private var times: [ExactText: Timestamp] = [:]
    /// The last name that `sweepRecurring` has visited.
    var sweptThrough: ExactText?

    init(_ table: RecurringTable) { for recurring in table.all() { plan(recurring.name, for: recurring) } }

    mutating func plan(_ name: ExactText, for recurring: Recurring?) {
        plan(name, at: recurring?.progress.state.isRunning == true ? recurring?.progress.next : nil)
    }

    mutating func plan(_ name: ExactText, at time: Timestamp?) {
        if let previous = times[name] { deadlines.remove(Deadline(previous, 0, name)) }
        times[name] = time
        if let time { deadlines.set(Deadline(time, 0, name), ()) }
    }
}

// Stores each occurrence exactly once, in one atomic batch with the change that moves `next` past it.
extension ConsumerDispatcher {
    /// The maximum number of recurring messages that a turn or a sweep visits.
    private static let recurringPerTurn: Int = 100
    /// An upper bound of what an `advance` change adds to the log, with the overhead of its batch's entries.
    private static let changeBytesMax: Int = Draft.partyBytesMax + 256
    private static let blockedRetry: Duration = .seconds(1)
    private static let zoneLoadingRetry: Duration = .milliseconds(10)

    /// How long until `storeOccurrences` has work; nil if it has none.
    var timeUntilOccurrence: Duration? { agenda.deadlines.timeUntilFirst(from: trustedNow) }

    // MARK: Requests

    func decide(_ request: RecurringRequest) throws(ConsumerError) -> ConsumerResult {
        let previous: Recurring? = state.recurring[request.name]
        do { try request.authorize(previous) } catch { throw .updateRejected(UpdateRejection(error)) }
        guard case .set(let definition, let isPaused, let zone) = request.action else {
            guard previous != nil else { throw .noSuchRecurring }
            update(.remove(request.name))
            return .done
        }
        var progress: Recurring.Progress = progress(of: definition.timetable, in: zone, replacing: previous)
        if isPaused { progress.state = .paused }
        let recurring = Recurring(name: request.name, definition: definition, progress: progress)
        guard recurring != previous else { return .recurring(recurring, isNew: false) }

        if let share = state.recurring.exceededShare(by: recurring, isConfined: request.isConfined) {
            throw .recurringFull(share)
        }
        let growth: Int = recurring.encodedSize - (previous?.encodedSize ?? 0)
        if growth > 0 {
            guard state.freeScheduleBytes >= batch.scheduleBytes + growth else { throw .stateFull }
            try requireStateSpace(growth)
        }
        if let old = previous?.definition,
            old.payload != definition.payload || old.creator?.subject != definition.creator?.subject
        {
            update(.remove(request.name))
        }
        update(.define(recurring))
        return .recurring(recurring, isNew: previous == nil)
    }

    private func progress(of timetable: Timetable, in zone: ZoneRules, replacing previous: Recurring?)
        -> Recurring.Progress
    {
        // A program may repeat its request at every start. That neither restarts the interval nor drops a due message.
        if let previous, previous.progress.state.isRunning, previous.definition.timetable == timetable {
            return previous.progress
        }
        // Start after the last occurrence, which would otherwise be repeated if the clocks were set back.
        let last: Timestamp? = previous?.progress.last
        let start: Timestamp = max(latestNow, last ?? latestNow)
        return Recurring.Progress(
            state: .active,
            next: timetable.next(after: start, anchor: start, in: zone),
            last: last
        )
    }

    private func update(_ change: RecurringChange) {
        write(.recurring(change))
        agenda.plan(change.name, for: state.recurring[change.name])
    }

    // MARK: Occurrences

    func storeOccurrences() {
        guard timeUntilOccurrence == .zero, let time = trustedNow else { return }
        // Quotas count a batch only once it is proposed.
        var uncounted: [ExactText: [[UInt8]]] = [:]
        for _ in 0..<Self.recurringPerTurn {
            guard !batch.isFull, timeUntilOccurrence == .zero else { return }
            guard let name = agenda.deadlines.first?.key.consumer, let recurring = state.recurring[name] else {
                preconditionFailure("a recurring message is planned but not stored")
            }
            if isRevoked(recurring) {
                enter(.revoked, recurring)
            } else {
                let recipient = ExactText(recurring.definition.envelope.recipient)
                storeOccurrence(of: recurring, at: time, after: &uncounted[recipient, default: []])
            }
        }
    }

    private func storeOccurrence(of recurring: Recurring, at time: Timestamp, after uncounted: inout [[UInt8]]) {
        let timetable: Timetable = recurring.definition.timetable
        let due: Timestamp = recurring.progress.next
        // A sweep that finds a revocation plans a visit ahead of time, even to a paused message.
        guard due <= time, recurring.progress.state.isRunning else {
            return agenda.plan(recurring.name, for: recurring)
        }
        let zone: ZoneRules
        switch timetable.zoneName.map(environment.recurring.zone) ?? .found(.utc) {
        case .found(let rules): zone = rules
        case .loading: return agenda.plan(recurring.name, at: time.adding(Self.zoneLoadingRetry))
        case .missing: return postpone(recurring, because: .zoneMissing, at: time)
        }
        var payload: [UInt8] = recurring.definition.payload
        Command.startExpiry(of: &payload, at: timetable.latest(from: due, through: time, in: zone))
        Command.mark(&payload, as: Occurrence(name: recurring.name.text, due: due))
        guard environment.hasSpace(batch.byteCount + payload.count + Self.changeBytesMax, false) else {
            return postpone(recurring, because: .diskFull, at: time)
        }
        guard !environment.exceedsQuota(uncounted + [payload]) else {
            return postpone(recurring, because: .recipientFull, at: time)
        }
        uncounted.append(payload)
        batch.send([payload])
        // Continue after the current time, so that all missed occurrences become this one message.
        let next: Timestamp = timetable.next(after: time, anchor: due, in: zone)
        update(.advance(recurring.name, Recurring.Progress(state: .active, next: next, last: due)))
    }

    /// Moves a blocked recurring message behind the others that are due.
    private func postpone(_ recurring: Recurring, because obstacle: Recurring.State, at time: Timestamp) {
        // A record that does not fit on the disk would fail the other decisions of its batch.
        if recurring.progress.state != obstacle, environment.hasSpace(batch.byteCount + Self.changeBytesMax, true) {
            enter(obstacle, recurring)
        }
        agenda.plan(recurring.name, at: time.adding(Self.blockedRetry))
    }

    private func enter(_ newState: Recurring.State, _ recurring: Recurring) {
        var progress: Recurring.Progress = recurring.progress
        progress.state = newState
        update(.advance(recurring.name, progress))
    }

    private func isRevoked(_ recurring: Recurring) -> Bool {
        recurring.definition.creator.map(environment.recurring.isRevoked) ?? false
    }

    /// Visits the next few recurring messages. This keeps their zones loaded, and notices a revocation that would be
    /// pruned before the next occurrence.
    func sweepRecurring() {
        let visited = Array(state.recurring.all(after: agenda.sweptThrough).prefix(Self.recurringPerTurn))
        agenda.sweptThrough = visited.count == Self.recurringPerTurn ? visited.last?.name : nil
        for recurring in visited where recurring.progress.state != .revoked {
            // The retry of an overdue message would be far away if the clocks were set back.
            let isOverdue: Bool = trustedNow.map { recurring.progress.next <= $0 } ?? false
            if isOverdue { agenda.plan(recurring.name, for: recurring) }
            // This includes a paused message, which keeps its creator when it is resumed.
            if isRevoked(recurring) { agenda.plan(recurring.name, at: Timestamp(millisecondsSinceEpoch: 0)) }
            _ = recurring.definition.timetable.zoneName.map(environment.recurring.zone)
        }
    }
}
