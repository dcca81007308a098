import TandemBroker
import TandemCollections
import TandemConsumers
import TandemStateMachine
package import TandemStorage

// Checks a ledger for the simulator and tests: counts the whole log again in a simpler way, and compares the results.
// The primary tallies are compared with what the cleaner would keep, and the secondary ones with fresh charges.

extension UsageUpdate.Result {
    /// The index of the last entry that the ledger includes.
    package var basis: UInt64 { snapshot.ledger.basis }

    /// Describes how the ledger differs from a full scan; nil if they agree, or if the ledger is incomplete. Only the
    /// simulator and tests evaluate this.
    package func differenceFromScan(of log: SegmentedLog) throws -> String? {
        try snapshot.ledger.differenceFromScan(of: log)
    }
}

extension UsageLedger {
    /// What is compared for each primary tally.
    private struct Figures: Equatable {
        var stored = Amount()
        /// The messages that the cleaner would keep if no size limit applied.
        var kept = Amount()
        var expendable = Amount()
        var unhandled = Amount()
        var scheduled = Amount()
    }

    /// Both sides are compared at the end of time, because the ledger rounds its deadlines.
    func differenceFromScan(of log: SegmentedLog) throws -> String? {
        guard recount.isIdle, basis > 0 else { return nil }
        if let difference = try secondaryDifference(from: log) { return difference }
        var aged = self
        aged.passDeadlines(through: .latest)
        var counted: [TallyKey: Figures] = [:]
        for (key, tally) in aged.tallies where !key.isSecondary {
            counted[key] = Figures(
                stored: tally.stored,
                kept: tally.kept(under: rule(of: key)) + tally.expendable,
                expendable: tally.expendable,
                unhandled: tally[.unhandled],
                scheduled: tally[.scheduled]
            )
        }
        let scanned = try scan(log)
        guard let key = Set(counted.keys).union(scanned.keys).sorted().first(where: { counted[$0] != scanned[$0] })
        else { return nil }
        return
            "at \(basis), the ledger has \(counted[key] as Any) for \(key), but the log \(scanned[key] as Any)"
    }

    /// Subtracts each stored message from the tallies of its queues and windows. Nothing may be left.
    private func secondaryDifference(from log: SegmentedLog) throws -> String? {
        let counted = tallies.filter { $0.key.isSecondary }.map { ($0.key, $0.value.stored) }
        guard !counted.isEmpty || !windows.isEmpty || state.consumers.hasLimitedQueue else { return nil }
        var rest = Dictionary(uniqueKeysWithValues: counted)
        let rules = ChargeRules(state, precision: precision)
        var reader = ItemReader(LogContents(state.broker), in: log)
        try reader.visit(1...basis) { id, payload in
            guard let charge = try rules.charge(of: id, payload), charge.category != .scheduled else { return }
            var keys = windowKeys(of: charge.recipient, containing: id).map(TallyKey.window)
            if !hasEnded(charge) { keys += queues(counting: charge, of: id) }
            for key in keys { rest[key, default: .zero] -= Amount(messages: 1, bytes: payload.count) }
        }
        let wrong = rest.filter { $0.value != .zero }.sorted { $0.key < $1.key }
        return wrong.isEmpty ? nil : "at \(basis), the secondary tallies exceed the log by \(wrong)"
    }

    /// The figures of the primary tallies according to the cleaner's verdicts, independently of any charge.
    private func scan(_ log: SegmentedLog) throws -> [TallyKey: Figures] {
        let judge = RetentionJudge(state, now: .latest, cutoffs: Cutoffs(), tuning: RetentionTuning())
        let rules = ChargeRules(state, precision: precision)
        var figures: [TallyKey: Figures] = [:]
        var reader = ItemReader(LogContents(state.broker), in: log)
        try reader.visit(1...basis) { id, payload in
            let verdict = try judge.verdict(on: id, payload)
            let amount = Amount(messages: 1, bytes: payload.count)
            let schedule = verdict.fate == .kept ? try Schedule(record: payload) : nil
            guard let name = try Command.parties(of: payload)?.recipient ?? schedule?.recipient else { return }
            let recipient = ExactText(name)
            // A recipient that must not be pooled is expected in its own tally, wherever the ledger has put it.
            let key = rules.pool(of: recipient) == nil ? TallyKey.recipient(recipient) : key(of: recipient)
            figures[key, default: Figures()].stored += amount
            if schedule != nil { figures[key]?.scheduled += amount }
            guard verdict.fate == .kept, let message = verdict.message else { return }
            figures[key]?.kept += amount
            if message.terms.category.isExpendable { figures[key]?.expendable += amount }
            if message.isUnhandled { figures[key]?.unhandled += amount }
        }
        return figures
    }
}
