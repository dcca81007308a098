import TandemBroker
import TandemConsumers
import TandemRaft

/// Replays a committed log, and checks that no occurrence of a recurring message is stored twice, early or not at all.
struct RecurringChecker {
    private let oracle: Oracle
    private var index: UInt64 = 0
    private var defined: [ExactText: Recurring] = [:]
    /// The planned time of the latest occurrence under each name.
    private var latest: [ExactText: Timestamp] = [:]
    /// The occurrences of the current batch that its record has not accounted for yet.
    private var unclaimed: [Message] = []
    /// The names that the current batch has removed. A `define` in the same batch only replaces the message.
    private var removed: Set<ExactText> = []

    private init(_ oracle: Oracle) { self.oracle = oracle }

    static func check(_ oracle: Oracle, times: TimeBounds) {
        var checker = RecurringChecker(oracle)
        for entry in oracle.applied { checker.apply(entry, latestTime: times.latestTime(of: entry)) }
    }

    private func require(_ condition: Bool, _ rule: Violation.Rule, _ explanation: @autoclosure () -> String) {
        if !condition { oracle.violation(rule, "at entry \(index), \(explanation())") }
    }

    private mutating func apply(_ entry: Entry, latestTime: Timestamp) {
        index = entry.index.rawValue
        if let message = Message(entry), ExactText(message.sender) == ExactText(RecurringWorkload.sender) {
            // Dead letters and the messages of a move task are copies, and not further occurrences.
            if message.recipient != ConsumerHistory.deadRecipient { unclaimed.append(message) }
        } else if entry.kind == .record, !Carry.isCarry(entry.payload) {
            // `ConsumerChecker` reports a record that can't be decoded.
            let changes = try? ConsumerRecord(body: RecordPayload.body(of: entry.payload)).changes
            for case .recurring(let change) in changes ?? [] { apply(change, latestTime: latestTime) }
        }
        guard !entry.continues else { return }
        require(unclaimed.isEmpty, .notStoredOnce, "the batch does not record the occurrences \(unclaimed)")
        for name in removed where defined[name] == nil { latest[name] = nil }
        (unclaimed, removed) = ([], [])
    }

    private mutating func apply(_ change: RecurringChange, latestTime: Timestamp) {
        switch change {
        case .define(let recurring):
            // A client has removed it, and created another one under the same name.
            if removed.contains(recurring.name), recurring.progress.last == nil { latest[recurring.name] = nil }
            defined[recurring.name] = recurring
        case .remove(let name):
            defined[name] = nil
            removed.insert(name)
        case .advance(let name, let progress):
            guard let recurring = defined[name] else { return require(false, .notStoredOnce, "\(name) is missing") }
            defined[name]?.progress = progress
            if progress.next != recurring.progress.next { claim(recurring, latestTime: latestTime) }
        }
    }

    private mutating func claim(_ recurring: Recurring, latestTime: Timestamp) {
        let (name, due) = (recurring.name, recurring.progress.next)
        guard let position = unclaimed.firstIndex(where: { $0.recurring == Occurrence(name: name.text, due: due) })
        else { return require(false, .notStoredOnce, "\(name) skips its occurrence at \(due)") }
        let message = unclaimed.remove(at: position)
        require(recurring.progress.state.isRunning, .notStoredOnce, "\(name) has stopped, but stores \(message)")
        require(message.recipient == recurring.definition.draft.recipient, .notStoredOnce, "\(message) is outdated")
        require(latest[name].map { $0 < due } ?? true, .notStoredOnce, "\(name) repeats its occurrence at \(due)")
        require(due <= min(latestTime, message.timestamp), .deliveredEarly, "\(name) is due at \(due)")
        latest[name] = due
    }
}
