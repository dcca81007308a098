package import Messaging
import TandemConsumers
import TandemRaft
import TandemStorage

/// The messages that retention deletes before a `keep` consumer has handled them.
package struct UnhandledMessages: Sendable {
    private(set) var counts: [ExactText: Int] = [:]
    /// Set if counting stopped early, at this entry. The next check continues from there.
    private(set) var stoppedAt: UInt64?

    package init() {}
}

/// Counts unhandled messages by reading the entries that retention is about to delete. A consumer's position is not
/// enough, because later entries may belong to other consumers or have expired.
struct UnhandledScan: Sendable {
    let consumers: ConsumerState
    /// Scanning starts after this entry. Earlier ones are handled by all `keep` consumers, or were already counted.
    var after: UInt64
    let now: Timestamp
    /// Bounds the time for which one check delays other disk work.
    var bytesMax = 128 << 20
}

extension UnhandledMessages {
    init(_ scan: UnhandledScan, in log: SegmentedLog, through last: UInt64) throws(StorageError) {
        var position = max(scan.after, log.summary.base.index.rawValue)
        guard position < last else { return }
        let keeping = KeepingConsumers(scan.consumers)
        var bytes = 0
        while position < last {
            let entries: [Entry]
            do throws(StorageError) {
                entries = try log.entries(from: LogIndex(position + 1), through: LogIndex(last), bytesMax: 1 << 20)
            } catch {
                // Ignore corruption, which is reported elsewhere and must not stop retention from freeing the disk.
                guard error.isCorruption else { throw error }
                return
            }
            guard !entries.isEmpty else { return }
            for entry in entries {
                count(entry, for: keeping, at: scan.now)
                position = entry.index.rawValue
                bytes += entry.payload.count + Entry.overhead
                // Stop only at the end of a batch, because a batch is deleted as a whole.
                guard bytes >= scan.bytesMax, position < last, !entry.continues else { continue }
                stoppedAt = position
                return
            }
        }
    }

    private mutating func count(_ entry: Entry, for keeping: KeepingConsumers, at now: Timestamp) {
        guard entry.kind == .command, let envelope = try? Command.envelope(of: entry.payload) else { return }
        let id = entry.index.rawValue
        let names = keeping.awaiting(id, envelope)
        guard !names.isEmpty, case .message(let draft, let hlc)? = try? Command(payload: entry.payload),
            !Message(draft, id: id, hlc: hlc).hasExpired(at: now)
        else { return }
        for name in names { counts[name, default: 0] += 1 }
    }
}

/// The messages that this node, as the primary, deleted before a `keep` consumer had handled them.
package struct UnhandledRemovals: Hashable, Sendable {
    /// The total since the node started. A message counts once for each consumer that lost it.
    package private(set) var total = 0
    /// The number of lost messages for each consumer that lost any within `reportTime`.
    package private(set) var recent: [ExactText: Int] = [:]
    private var reportUntil: [ExactText: Instant] = [:]

    static let reportTime = Duration.seconds(3600)

    package init() {}

    /// Counts a consumer's lost messages. Returns true if the consumer was not in `recent` yet.
    mutating func add(_ count: Int, of name: ExactText, now: Instant) -> Bool {
        let isNew = recent[name] == nil
        total += count
        recent[name, default: 0] += count
        reportUntil[name] = now + Self.reportTime
        return isNew
    }

    mutating func expire(now: Instant) {
        for (name, end) in reportUntil where end <= now {
            recent[name] = nil
            reportUntil[name] = nil
        }
    }
}
