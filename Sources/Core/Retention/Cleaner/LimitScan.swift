import TandemBroker
import TandemStateMachine
import TandemStorage

/// Finds the cutoffs of the size limits that are exceeded. It counts the messages from the newest one backwards, a
/// slice at a time, until each limit is reached. A `CleaningRun` calls `advance` for one slice.
///
///     maxMessages: 3      1   2 │ 3   4   5      counts 5, 4 and 3, so the cutoff is 2
///
/// The ledger chooses the limits to check, and supplies `removable`, which affects only `hasExcess`. Unlike those of a
/// `LimitWindow`, the cutoffs come from the log alone: their removals are permanent, and they must free a full disk
/// even if the message index has failed.
///
/// A scan continues when rules change. It then counts only the messages whose rule is the same as when it began, which
/// can only lower a cutoff.
struct LimitScan: Sendable {
    /// A limit whose cutoff is wanted.
    struct Limit {
        let limits: RetentionPolicy
        /// How many of the messages that are not counted yet the limit could remove, according to the ledger.
        var removable = 0
        /// Whether the limit also removes messages that a `keep` consumer still needs.
        var dropsUnhandled = false
        /// The number and size of the messages that the scan has counted so far.
        fileprivate var counted = Amount()

        init(_ limits: RetentionPolicy) { self.limits = limits }
    }

    private(set) var cutoffs: Cutoffs
    /// Whether a rule's cutoff removes any message. If so, an erasure has content to erase.
    private(set) var hasExcess = false
    private(set) var bytesRead = 0
    /// The limits whose cutoffs are not found yet.
    private var unresolved: [LimitScope: Limit]
    /// The scan has counted the ids after this one. It is `.max` before the first slice.
    private var cursor = UInt64.max

    init(_ limits: [LimitScope: Limit], under settings: RetentionSettings) {
        unresolved = limits
        cutoffs = Cutoffs(settings: settings)
    }

    /// Counts the next slice. Returns whether the scan is complete.
    mutating func advance(in log: SegmentedLog, judge: RetentionJudge, bytesMax: Int) throws -> Bool {
        var reader = ItemReader(LogContents(judge.state.broker), in: log)
        defer { bytesRead += reader.bytesRead }
        let (rules, initialRules) = (judge.state.broker.compaction.rules, cutoffs.settings.rules)
        let hasSameRules = rules == initialRules
        func hasSameRule(_ recipient: ExactText) -> Bool {
            hasSameRules || rules.rule(for: recipient.text) == initialRules.rule(for: recipient.text)
        }
        cursor = min(cursor, judge.state.broker.appliedIndex)
        while !unresolved.isEmpty, cursor > 0 {
            guard reader.bytesRead < bytesMax else { return false }
            let start = reader.startOfRead(endingAt: cursor)
            var found: [(id: UInt64, bytes: Int, scope: LimitScope, isProtected: Bool)] = []
            try reader.visit(start + 1...cursor) { id, payload in
                // Messages beyond an earlier cutoff count too, so that the new cutoff still removes them.
                let verdict = try judge.verdict(on: id, payload)
                if let recipient = verdict.endedMarkerOf, hasSameRule(recipient) {
                    found.append((id, payload.count, .rule(recipient), true))
                } else if verdict.fate != .finished, let message = verdict.message, hasSameRule(message.recipient) {
                    found.append((id, payload.count, message.terms.scope(for: message.recipient), message.isUnhandled))
                }
            }
            for (id, bytes, scope, isProtected) in found.reversed() {
                count(id, bytes: bytes, isProtected: isProtected, in: scope)
                // The message also takes space in the wider scope, but can't be displaced there.
                if let enclosing = scope.enclosing { count(id, bytes: bytes, isProtected: true, in: enclosing) }
            }
            cursor = start
        }
        return true
    }

    /// Adds a message to a limit. If newer ones already fill the limit, this message is its cutoff.
    private mutating func count(_ id: UInt64, bytes: Int, isProtected: Bool, in scope: LimitScope) {
        guard var limit = unresolved[scope] else { return }
        guard limit.counted.fills(limit.limits) else {
            limit.counted += Amount(messages: 1, bytes: bytes)
            let isRemovable = limit.dropsUnhandled || !isProtected
            if isRemovable { limit.removable -= 1 }
            unresolved[scope] = limit
            return
        }
        assert(cutoffs[scope] == 0, "a limit has one cutoff")
        unresolved[scope] = nil
        cutoffs[scope] = id
        switch scope {
        case .rule, .expendable: hasExcess = hasExcess || limit.removable > 0
        case .share, .policy: break
        }
    }
}
