import TandemBroker
import TandemConsumers
import TandemRaft
import TandemReplica
import TandemStateMachine

/// Replays a committed log, and checks that the totals of each `keep` consumer count every message exactly once that
/// has left it without an ack, and that none of those appears as acknowledged. Other queues must count none twice.
/// They may miss some, because a change to them does not discard a compaction scan.
struct TotalsChecker {
    /// The time since a consumer was created, moved by a seek or given another filter.
    private struct Period {
        /// The messages that the consumer was to handle, and has neither acknowledged nor moved.
        var owed: Set<UInt64>
        let countedBefore: UInt64
    }

    private let oracle: Oracle
    private var state = ReplicatedState()
    private var messages: [UInt64: Message] = [:]
    private var periods: [ExactText: Period] = [:]

    static func check(_ oracle: Oracle, scenario: Scenario) {
        // Tolerance: totals are not checked in a run with a promotion, because the check can't tell which jobs are
        // owed.
        guard scenario.knobs.compacts, scenario.knobs.workers > 0, !scenario.has(.promotion) else { return }
        var checker = TotalsChecker(oracle: oracle)
        for entry in oracle.applied { checker.apply(entry) }
        for name in checker.periods.keys.sorted() { checker.endPeriod(of: name) }
    }

    private var snapshot: ConsumerSnapshot { ConsumerSnapshot(state.consumers) }

    private mutating func apply(_ entry: Entry) {
        if let message = Message(entry) {
            messages[message.id] = message
            for name in periods.keys where snapshot[name].map({ isUnread(message, by: $0) }) == true {
                periods[name]?.owed.insert(message.id)
            }
        }
        let isRecord = entry.kind == .record && !Carry.isCarry(entry.payload)
        let changes = isRecord ? (try? ConsumerRecord(body: RecordPayload.body(of: entry.payload)))?.changes : nil
        let restarted = Set((changes ?? []).compactMap(restartedConsumer)).sorted()
        // Tolerance: the count starts again at a seek or another filter, because the check can't tell which jobs are
        // owed across it.
        for name in restarted { endPeriod(of: name) }
        var rerouted: [ExactText: Set<UInt64>] = [:]
        for change in changes ?? [] {
            switch change {
            case .setPeriods(let name, _, _) where periods[name] != nil && snapshot[name]?.isDraining == true:
                rerouted[name] = pending(for: name)
            case .close(let name, let ids, isAck: true), .moved(let name, let ids): periods[name]?.owed.subtract(ids)
            default: break
            }
        }
        // Ignore errors, because the oracle already reports entries that can't be applied.
        try? state.apply(entry)
        // A draining consumer can take back stored messages, and still owes those that it had.
        for (name, earlier) in rerouted {
            let gained = pending(for: name).subtracting(earlier)
            periods[name]?.owed.formUnion(gained)
        }
        for name in restarted where snapshot[name]?.isWatched == true {
            periods[name] = Period(owed: pending(for: name), countedBefore: counted(for: name))
        }
    }

    private func restartedConsumer(_ change: ConsumerChange) -> ExactText? {
        switch change {
        case .define(let new): snapshot[new.name]?.settings.filter == new.settings.filter ? nil : new.name
        // Only the mailbox's reader acknowledges with `through`. In a queue, that is a part of a seek.
        case .ackThrough(let name, _): name == ConsumerWorkload.mailbox ? nil : name
        case .seek(let name, _), .remove(let name), .removed(let name, _, .hide): name
        case .noteWorkers(let name): snapshot[name]?.isWatched == true ? nil : name
        case .removed(_, _, .copyPosition(let successor)), .removed(_, _, .moveOpen(let successor)): successor
        default: nil
        }
    }

    private func isUnread(_ message: Message, by consumer: Consumer) -> Bool {
        consumer.filter.matches(message) && snapshot.isUnread(message, by: consumer)
    }

    private func pending(for name: ExactText) -> Set<UInt64> {
        guard let consumer = snapshot[name] else { return [] }
        let unread = messages.values.filter { message in
            isUnread(message, by: consumer) && !state.consumers.deleted.contains(message.id)
                && !oracle.isRemoved(message.id, at: state.broker.appliedIndex)
        }
        return Set(unread.map(\.id) + snapshot.open(name, limit: 1 << 20).map(\.id))
    }

    private func counted(for name: ExactText) -> UInt64 {
        let totals = snapshot.departures(of: name)
        return totals.expired + totals.deleted + totals.dropped + totals.discarded + totals.collapsed
    }

    private mutating func endPeriod(of name: ExactText) {
        guard let period = periods.removeValue(forKey: name) else { return }
        let departed = period.owed.subtracting(pending(for: name))
        let latest = ConsumerSnapshot(state.consumers, log: LogExtent(state.broker))
        for id in departed.sorted() where !oracle.isRemoved(id, at: state.broker.appliedIndex) {
            guard latest.outcome(of: id, live: messages[id], in: name) == .acked else { continue }
            oracle.violation(.workerMisled, "\(name.text) reports \(id) as acknowledged")
        }
        let count = counted(for: name) - period.countedBefore
        // Tolerance: a queue without `keep` must only count no job twice, because a change to it discards no compaction
        // scan.
        let isExact = snapshot[name]?.settings.keep == true
        guard isExact ? count != departed.count : count > departed.count else { return }
        let place = "by entry \(state.broker.appliedIndex), \(name.text)"
        oracle.violation(.gapUnreported, "\(place) has lost \(departed.sorted()), but counts \(count)")
    }
}
