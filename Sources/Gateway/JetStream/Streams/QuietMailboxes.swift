import Synchronization
import TandemBroker

/// Remembers the mailboxes in which a poll has found nothing. While the number of their messages stays the same, they
/// have no later one, and NATS need not load a file to show that.
///
/// A removal can offset a new message. `isCurrent` notices that if a limit of the stream removed it, and an
/// announcement of the new message discards the tally. Near the end of the stream, any removal calls for new probes.
final class QuietMailboxes: Sendable {
    struct Tally {
        let count: UInt64
        /// No message has a higher sequence number.
        let last: UInt64
        /// The tally ends when the start of the stream passes this sequence number.
        let watched: UInt64
        /// The end of the stream when probes found nothing after `last`. A new message can only follow it.
        var probedThrough: UInt64 = 0
        private let absentMessages: UInt64

        /// - Parameter info: the reply that had the count.
        init(count: UInt64, last: UInt64, watched: UInt64, in info: StreamInfo) {
            (self.count, self.last, self.watched) = (count, last, watched)
            absentMessages = info.state.absentMessages
        }

        /// Whether no message of any recipient was removed since the count.
        func hasNoRemovals(in info: StreamInfo) -> Bool { info.state.absentMessages == absentMessages }

        func isCurrent(count: UInt64, in info: StreamInfo) -> Bool {
            count == self.count && info.state.firstSeq <= watched
        }
    }

    enum Entry {
        /// The last message is cheap to read, or there is none.
        case cheap
        /// The next poll should count the messages. The previous one found none after this sequence number.
        case uncounted(last: UInt64)
        case counted(Tally)

        /// Whether the mailbox had no message from this sequence number on, when it was last read.
        func ends(before sequence: UInt64) -> Bool {
            switch self {
            case .cheap: false
            case .uncounted(let last): last < sequence
            case .counted(let tally): tally.last < sequence
            }
        }
    }

    /// Keyed by subject. Once `recent` is full, it replaces `older`, which drops the entries that were not used.
    private struct State {
        var recent: [String: Entry] = [:]
        var older: [String: Entry] = [:]

        mutating func take(_ subject: String) -> Entry? {
            recent.removeValue(forKey: subject) ?? older.removeValue(forKey: subject)
        }

        mutating func add(_ entry: Entry, for subject: String) {
            if recent.count >= QuietMailboxes.recentMax { older = exchange(&recent, with: [:]) }
            recent[subject] = entry
        }
    }

    private static let recentMax: Int = 20_000
    /// To return an older message, NATS probably has to load a file of several megabytes.
    private static let cachedAgeMax: Duration = .seconds(60)

    private let state = Mutex(State())

    static func isCostlyToRead(_ message: StoredMessage) -> Bool {
        let coldSince = Expiry.after(cachedAgeMax).moment(since: message.stamp.timestamp)
        return message.data.count >= LargeReplyLimit.largeBytes || coldSince < .wallClock
    }

    func entry(for subject: String) -> Entry? {
        state.withLock { state in
            guard let entry = state.take(subject) else { return nil }
            state.add(entry, for: subject)
            return entry
        }
    }

    func record(_ entry: Entry, for subject: String) {
        state.withLock { state in
            _ = state.take(subject)
            state.add(entry, for: subject)
        }
    }

    func discardTally(of subject: String) {
        state.withLock { state in
            if case .cheap? = state.take(subject) { state.add(.cheap, for: subject) }
        }
    }
}

extension StreamInfo.State {
    /// It grows with each deletion, and with nothing else.
    fileprivate var absentMessages: UInt64 { lastSeq - min(messages, lastSeq) }
}
