import TandemClient
import TandemSharedAPI

/// Lines that are sent together. Does no I/O.
///
/// The cluster stores all messages of a request or none. If one is rejected, the batch is split: first the messages
/// before it, then that one alone, then the rest.
struct LineBatch {
    struct Item {
        var line: TextLines.Line
        var message: OutgoingMessage
    }

    private var items: [Item] = []
    private var bytes = 0
    /// The maximum number of lines in the next request.
    private var partSize = Self.countMax
    /// Whether the cluster accepts only one message per request.
    private var isSingle = false
    /// Whether the remaining lines of this batch are sent one by one.
    private var isRestSingle = false
    /// When a limit on batches with keys ends.
    private var limitedUntil: ContinuousClock.Instant?

    private static let countMax = 500
    private static let bytesMax = 1 << 20

    /// Either all lines have a key, or none.
    private var hasKeys: Bool { items.first?.message.key != nil }

    func hasSpace(for message: OutgoingMessage) -> Bool {
        guard let first = items.first else { return true }
        // A scheduled message can have its key only in the header.
        if hasKeys, message.deliver != nil { return false }
        // Don't mix scheduled and immediate messages in one request.
        return (first.message.deliver == nil) == (message.deliver == nil) && items.count < Self.countMax
            && bytes + message.contentBytes <= Self.bytesMax
    }

    mutating func add(_ message: OutgoingMessage, of line: TextLines.Line) {
        items.append(Item(line: line, message: message))
        bytes += message.contentBytes
    }

    /// The lines to send now.
    var next: ArraySlice<Item> { items.prefix(limitedUntil == nil ? partSize : 1) }

    /// Changes to one request for each line if a batch with keys was rate limited, because a key in the header may
    /// still succeed. Returns for how long.
    mutating func beginLimit(after error: TandemError, now: ContinuousClock.Instant) -> Duration? {
        guard next.count > 1, hasKeys, error.problem?.status == 429 else { return nil }
        let duration: Duration = max(error.retryAfter, .seconds(1))
        limitedUntil = now + duration
        return duration
    }

    /// Changes back to batches if their limit has ended.
    mutating func endLimit(ifDueAt now: ContinuousClock.Instant) {
        if let end = limitedUntil, end <= now { limitedUntil = nil }
    }

    /// Removes the first lines, which are done.
    mutating func drop(_ count: Int) {
        items.removeFirst(count)
        bytes = items.reduce(0) { $0 + $1.message.contentBytes }
        if items.isEmpty { isRestSingle = false }
        // The rejected line has been removed, so requests can be large again.
        partSize = isSingle || isRestSingle ? 1 : Self.countMax
    }

    /// Removes the saved messages that have expired since, according to the cluster's clock, and returns their number.
    mutating func dropExpired(after error: TandemError) -> Int {
        guard error.problem?.field == "expires", let detail = error.problem?.detail, PastExpiry.isCause(of: detail)
        else { return 0 }
        if next.count == 1 {
            drop(1)
            return 1
        }
        // A batch that is in doubt may have been stored, and so may a message with a key.
        guard error.code == .rejected, !hasKeys, let now = PastExpiry.clusterTime(in: detail) else { return 0 }
        let count = items.count
        items.removeAll { $0.message.expires.map { $0.moment(since: now) <= now } ?? false }
        drop(0)
        return count - items.count
    }

    /// Splits a rejected request. Returns false if a smaller request could not succeed either.
    mutating func splits(after error: TandemError) -> Bool {
        let count = next.count
        if count > 1, hasKeys, sendsKeysAlone(after: error) { return true }
        // A recipient may have space for some of the messages, and other recipients are not affected.
        let isRecipientFull = error.code == .unavailable && error.problem?.name == "recipient-full"
        guard count > 1, error.code == .rejected || isRecipientFull else { return false }
        if let position = error.problem?.position, (1...count).contains(position) {
            partSize = max(1, position - 1)
        } else if error.problem?.status == 413 {
            partSize = count / 2
        } else {
            isSingle = true
            partSize = 1
        }
        return true
    }

    /// Changes to one request for each line if its key may succeed in the header. That is safe even if the batch is in
    /// doubt.
    private mutating func sendsKeysAlone(after error: TandemError) -> Bool {
        if error.problem?.field == "key" {
            isSingle = true
        } else if error.problem?.field == "expires" || error.problem?.name == "key-reused" {
            // The next lines probably fail too, and each attempt at a batch counts all of its keys towards a quota.
            isRestSingle = true
        } else {
            return false
        }
        partSize = 1
        return true
    }
}
