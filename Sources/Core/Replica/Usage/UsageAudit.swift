package import Messaging
import TandemConsumers
package import TandemStorage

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
    private struct Figures: Equatable {
        var stored = Amount()
        var kept = Amount()
        var yielding = Amount()
        var unhandled = Amount()
        var scheduled = Amount()
    }

    /// Both sides are compared at the end of time, because the ledger rounds its deadlines.
    func differenceFromScan(of log: SegmentedLog) throws -> String? {
        guard recount.isIdle, basis > 0 else { return nil }
        if let difference = try subtotalDifference(from: log) { return difference }
        var aged = self
        aged.advance(to: .latest)
        var counted: [ExactText: Figures] = [:]
        for (key, tally) in aged.tallies where !Subtotal.isKey(key) {
            counted[key] = Figures(
                stored: tally.stored,
                kept: tally.kept(under: rule(of: key)) + tally.yielding,
                yielding: tally.yielding,
                unhandled: tally[.unhandled],
                scheduled: tally[.scheduled]
            )
        }
        let scanned = try scan(log)
        guard let key = Set(counted.keys).union(scanned.keys).sorted().first(where: { counted[$0] != scanned[$0] })
        else { return nil }
        return
            "at \(basis), the ledger has \(counted[key] as Any) for '\(key.text)', but the log \(scanned[key] as Any)"
    }

    private func subtotalDifference(from log: SegmentedLog) throws -> String? {
        let counted = tallies.filter { Subtotal.isKey($0.key) }.map { ($0.key, $0.value.stored) }
        guard !counted.isEmpty || !windows.isEmpty || state.consumers.hasLimitedQueue else { return nil }
        var rest = Dictionary(uniqueKeysWithValues: counted)
        let rules = PostingRules(state, precision: precision)
        var reader = ItemReader(LogContents(state.broker), in: log)
        try reader.visit(1...basis) { id, payload in
            guard let posting = try rules.posting(of: id, payload), !hasEnded(posting) else { return }
            guard posting.category != .finished, posting.category != .scheduled else { return }
            var keys = windowKeys(of: posting.recipient).filter { id > (windows[$0]?.after ?? .max) }
            keys += queues(counting: posting, of: id)
            for key in keys { rest[key, default: .zero] -= Amount(messages: 1, bytes: payload.count) }
        }
        let wrong = rest.filter { $0.value != .zero }.sorted { $0.key < $1.key }
        return wrong.isEmpty ? nil : "at \(basis), the subtotals exceed the log by \(wrong)"
    }

    private func scan(_ log: SegmentedLog) throws -> [ExactText: Figures] {
        let judge = RetentionJudge(state, now: .latest, cutoffs: Cutoffs(), tuning: ReplicaSettings.Tuning())
        let rules = PostingRules(state, precision: precision)
        var figures: [ExactText: Figures] = [:]
        var reader = ItemReader(LogContents(state.broker), in: log)
        try reader.visit(1...basis) { id, payload in
            let verdict = try judge.verdict(on: id, payload)
            let amount = Amount(messages: 1, bytes: payload.count)
            let schedule = verdict.fate == .kept ? try Schedule(record: payload) : nil
            guard let name = try Command.parties(of: payload)?.recipient ?? schedule?.recipient else { return }
            let recipient = ExactText(name)
            let key = rules.pool(of: recipient) == nil ? recipient : key(of: recipient)
            figures[key, default: Figures()].stored += amount
            if schedule != nil { figures[key]?.scheduled += amount }
            guard verdict.fate == .kept, let message = verdict.message else { return }
            figures[key]?.kept += amount
            if message.terms.category.yieldsSpace { figures[key]?.yielding += amount }
            if !message.awaiting.isEmpty { figures[key]?.unhandled += amount }
        }
        return figures
    }
}

/// Stands in for the message index in the simulator and in tests.
package struct ScanningSearch: RecipientSearch {
    private let log: SegmentedLog

    package init(_ log: SegmentedLog) { self.log = log }

    package func ids(matching filter: MessageFilter, in contents: LogContents, through: UInt64, limit: Int) -> [UInt64]?
    {
        var ids: [UInt64] = []
        var reader = ItemReader(contents, in: log)
        let last = try? reader.visit(1...through) { id, payload in
            if let envelope = try Command.envelope(of: payload), filter.matches(envelope) { ids.append(id) }
        }
        return last == nil || ids.count > limit ? nil : ids
    }

    package func messages(
        to recipient: ExactText,
        among ids: ClosedRange<UInt64>,
        newestFirst: Bool,
        limit: Int,
        in contents: LogContents
    ) -> (found: [EncodedMessage], checked: UInt64)? {
        var found: [EncodedMessage] = []
        var reader = ItemReader(contents, in: log)
        let last = try? reader.visit(ids) { id, payload in
            let isMatch = try Command.parties(of: payload).map { ExactText($0.recipient) } == recipient
            if isMatch { found.append(EncodedMessage(id: id, payload: payload)) }
        }
        guard last != nil else { return nil }
        if newestFirst { found.reverse() }
        guard found.count > limit else { return (found, newestFirst ? ids.lowerBound : ids.upperBound) }
        return (Array(found.prefix(limit)), found[limit - 1].id)
    }
}
