import Messaging

/// Tracks the messages that the `UsageLedger` has yet to count.
///
/// A new ledger must count all stored messages. Later, some changes affect too many messages to follow one by one: for
/// example a new `keep` consumer for existing messages. The ledger then resets the tallies concerned, and counts them
/// again. Meanwhile these tallies are too low, so a quota or a limit never acts too early.
struct Recount: Sendable {
    /// A scan of the log in id order.
    struct Scan: Sendable {
        /// The scan has counted the ids up to this one.
        var cursor: UInt64
        /// The last id to count.
        let end: UInt64
        /// For each tally, the last id to count. Nil stands for all tallies, through `end`.
        fileprivate var ends: [ExactText: UInt64]?
        var bytesRead = 0
    }

    var scan: Scan?
    /// The tallies for the next scan, each with the last id that is not counted.
    private var waiting: [ExactText: UInt64] = [:]
    /// No message of a waiting tally has an id up to this one.
    private var waitingAfter = UInt64.max

    init() {}

    /// Counts all messages up to an id.
    init(through end: UInt64) { scan = Scan(cursor: 0, end: end) }

    var isIdle: Bool { scan == nil && waiting.isEmpty }
    var isRebuilding: Bool { scan.map { $0.ends == nil } ?? false }

    /// Whether this tally was reset, and is not complete yet.
    func names(_ key: ExactText) -> Bool { waiting[key] != nil || scan?.ends?[key] != nil }

    /// Whether the tally includes the message with this id.
    func isCounted(_ id: UInt64, in key: ExactText) -> Bool {
        if !waiting.isEmpty, let last = waiting[key] { return id > last }
        guard let scan, id > scan.cursor else { return true }
        return id > (scan.ends.map { $0[key] ?? 0 } ?? scan.end)
    }

    /// Whether the current scan must count the message with this id.
    func isScanned(_ id: UInt64, in key: ExactText) -> Bool { waiting[key] == nil && !isCounted(id, in: key) }

    /// Notes that a tally was reset while `last` was the last entry.
    mutating func add(_ key: ExactText, firstID: UInt64, through last: UInt64) {
        // A tally that was incomplete may have earlier messages than it knows of.
        if let scan, isRebuilding || names(key) { waitingAfter = min(waitingAfter, scan.cursor) }
        waitingAfter = min(waitingAfter, firstID - 1)
        waiting[key] = last
        scan?.ends?[key] = nil
    }

    /// Begins one scan for all waiting tallies, unless a scan is in progress.
    mutating func begin() {
        guard scan == nil, let end = waiting.values.max() else { return }
        scan = Scan(cursor: waitingAfter, end: end, ends: waiting)
        (waiting, waitingAfter) = ([:], .max)
    }
}
