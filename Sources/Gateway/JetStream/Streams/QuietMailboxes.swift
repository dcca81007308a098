/// Remembers, for each mailbox that was polled, a range of sequence numbers that is proven to have none of its
/// messages. A later page skips that range, so that NATS need not load its files again.
struct QuietMailboxes {
    private static let recentMax: Int = 20_000

    /// Keyed by subject. Once `recent` is full, it replaces `older`, which drops the mailboxes that were not polled.
    private var recent: [String: ClosedRange<UInt64>] = [:]
    private var older: [String: ClosedRange<UInt64>] = [:]

    func emptyRange(of subject: String) -> ClosedRange<UInt64>? { recent[subject] ?? older[subject] }

    /// Joins the range with the known one. If a message may lie between them, only the later range is kept.
    mutating func record(_ empty: ClosedRange<UInt64>, for subject: String) {
        let known = emptyRange(of: subject) ?? empty
        let (first, second) = known.lowerBound < empty.lowerBound ? (known, empty) : (empty, known)
        let isContinuous = second.lowerBound <= first.upperBound + 1
        if recent.count >= Self.recentMax { older = exchange(&recent, with: [:]) }
        recent[subject] = isContinuous ? first.lowerBound...max(first.upperBound, second.upperBound) : second
    }
}
