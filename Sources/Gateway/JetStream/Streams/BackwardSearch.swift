/// Finds a mailbox's messages from the newest to the oldest, although a stream's leader searches only forwards.
///
/// NATS can search backwards with `multi_last` and `up_to_seq`, but only in a direct get, which a diverged or lagging
/// replica may answer. This search instead reads a window before the last known message forwards, and sizes the next
/// window by what that one held. The number of requests grows with the logarithm of the distance between messages.
struct BackwardSearch {
    enum Step {
        /// Get the mailbox's first message from this sequence number on, and `record` it.
        case request(from: UInt64)
        case message(StoredMessage)
        case done
    }

    private struct Found {
        let sequence: UInt64
        /// The mailbox has no other message from here up to `sequence`.
        let searchedFrom: UInt64
        /// Nil for a large message, which is read again in its turn, so that a search holds little memory.
        var message: StoredMessage?
    }

    private enum StartCheck { case notRequested, requested, done }

    /// The number of messages that a window is meant to hold.
    private static let windowMessages: UInt64 = 8
    /// After this many messages in a row, the window is too crowded to read, so the search bisects the rest.
    private static let forwardStepsMax: Int = 16
    /// A wider window may lie before the mailbox's first message, where NATS would load files in vain.
    private static let uncheckedWidthMax: UInt64 = 4096

    /// The search wants no message before this sequence number.
    private var start: UInt64
    /// All messages from this sequence number on have been returned.
    private(set) var end: UInt64
    /// In ascending order, and all before `end`.
    private var found: [Found] = []
    private var width: UInt64 = 1
    private var returnedFromWindow: UInt64 = 0
    private var forwardSteps = 0
    private var startCheck = StartCheck.notRequested

    /// - Parameter last: the mailbox's last message, which may be outside of `sequences`.
    init(_ sequences: ClosedRange<UInt64>, last: StoredMessage?) {
        start = sequences.lowerBound
        end = min(sequences.upperBound, last?.sequence ?? 0) + 1
        if let last, sequences.contains(last.sequence) { record(last, from: last.sequence) }
    }

    mutating func next() -> Step {
        guard start < end else { return .done }
        guard let newest = found.last else { return .request(from: openWindow()) }
        let following = newest.sequence + 1
        guard following == end else {
            forwardSteps += 1
            return .request(from: forwardSteps <= Self.forwardStepsMax ? following : following + (end - following) / 2)
        }
        guard let message = newest.message else { return .request(from: newest.sequence) }
        found.removeLast()
        end = newest.searchedFrom
        returnedFromWindow += 1
        forwardSteps = 0
        return .message(message)
    }

    /// - Parameter reply: the mailbox's first message from the requested sequence number on.
    mutating func record(_ reply: StoredMessage?, from requested: UInt64) {
        assert(requested < end, "the search has passed \(requested)")
        guard let reply, reply.sequence < end else {
            end = requested
            // A large message may have been deleted since it was found.
            found.removeAll { $0.sequence >= requested }
            return
        }
        if startCheck == .requested {
            start = reply.sequence
            startCheck = .done
        } else if found.last?.sequence == reply.sequence {
            found[found.count - 1].message = reply
        } else {
            let isKept = reply.sequence + 1 == end || reply.data.count < LargeReplyLimit.largeBytes
            found.append(Found(sequence: reply.sequence, searchedFrom: requested, message: isKept ? reply : nil))
        }
    }

    /// Returns the sequence number to request.
    private mutating func openWindow() -> UInt64 {
        let wanted = max(width * Self.windowMessages / max(returnedFromWindow, 1), 1)
        if wanted > Self.uncheckedWidthMax, startCheck == .notRequested {
            startCheck = .requested
            return start
        }
        width = min(wanted, end - start)
        returnedFromWindow = 0
        forwardSteps = 0
        return end - width
    }
}
