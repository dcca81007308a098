import Synchronization
import TandemBroker

/// Remembers the mailboxes whose last message is too costly to read for each idle poll. While the number of their
/// messages stays the same, they have no later one.
///
/// A removal can offset a new message. The tally notices that if a limit of the stream removed it, and an announcement
/// of the new message discards the tally.
final class QuietMailboxes: Sendable {
    struct Tally {
        let count: UInt64
        /// No message has a higher sequence number.
        let last: UInt64
        /// The tally ends when the start of the stream passes this sequence number.
        let watched: UInt64

        func isCurrent(count: UInt64, in info: StreamInfo) -> Bool {
            count == self.count && info.state.firstSeq <= watched
        }
    }

    enum Entry {
        /// The last message is cheap to read, or there is none.
        case cheap
        /// The last message may be costly to read. The tally is nil until the mailbox has been counted.
        case costly(Tally?)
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
            guard let entry = state.take(subject) else { return }
            if case .costly = entry { state.add(.costly(nil), for: subject) } else { state.add(entry, for: subject) }
        }
    }
}
