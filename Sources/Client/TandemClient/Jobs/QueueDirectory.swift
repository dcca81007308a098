import Synchronization

/// What a client knows about the queues to which it sends jobs.
final class QueueDirectory: Sendable {
    struct Entry {
        /// Nil if the client has never been able to read the queue.
        var filter: ReadFilter?
        /// The queue that last had a job that was enqueued under this name.
        var successor: String?
        fileprivate var checked = ContinuousClock.now
    }

    private static let entriesMax = 1000
    private static let lifetime = Duration.seconds(10)

    private let entries = Mutex<[String: Entry]>([:])

    subscript(name: String) -> Entry? { entries.withLock { $0[name] } }

    func update(_ name: String, _ change: (inout Entry) -> Void) {
        entries.withLock { entries in
            if entries.count == Self.entriesMax, entries[name] == nil { entries.remove(at: entries.startIndex) }
            change(&entries[name, default: Entry()])
        }
    }

    /// Whether the caller must read the queue. Only one caller refreshes an old entry, which the others still use.
    func claimRead(of name: String) -> Bool {
        entries.withLock { entries in
            guard let entry = entries[name] else { return true }
            guard entry.checked + Self.lifetime <= .now else { return false }
            entries[name]?.checked = .now
            return true
        }
    }
}
