import DequeModule
import Synchronization
import TandemBroker
import TandemRaft

/// Committed entries queued for the message index. The indexer reads any missing ones from the log.
///
/// The index needs no content, so large messages are queued without it. Otherwise a few of them would fill the queue.
/// Their chain values still cover the original payloads.
final class OfferedEntries: Sendable {
    private struct State {
        var runs: Deque<(entries: [Entry], bytes: Int)> = []
        var bytes = 0
    }

    private static let bytesMax = 8 << 20
    /// A smaller payload is cheaper to keep than to shorten.
    private static let largePayloadBytes = 4 << 10
    private let state = Mutex(State())

    /// Adds contiguous entries, unless the indexer is too far behind.
    func append(_ entries: [Entry]) {
        let entries = Self.removingLargeContents(from: entries)
        let bytes = entries.indices.reduce(0) { $0 + entries[$1].payload.count + Entry.overhead }
        state.withLock { state in
            guard !entries.isEmpty, state.bytes + bytes <= Self.bytesMax else { return }
            state.runs.append((entries, bytes))
            state.bytes += bytes
        }
    }

    /// Removes and returns the entries from `first` on, up to `last` or a gap. Discards earlier ones.
    func take(from first: LogIndex, through last: LogIndex) -> [Entry] {
        var taken = [Entry]()
        var next = first
        while next <= last, let run = nextRun(from: next, through: last) {
            let start = run[0].index
            taken += run.prefix(start.distance(to: last) + 1).dropFirst(start.distance(to: next))
            next = first.advanced(by: taken.count)
        }
        return taken
    }

    private static func removingLargeContents(from entries: [Entry]) -> [Entry] {
        var shortened = entries
        for index in entries.indices where entries[index].payload.count >= largePayloadBytes {
            let entry = entries[index]
            // A malformed payload stays as it is, and the indexer reports it.
            guard entry.kind == .command, let rest = try? Command.removingContent(from: entry.payload) else { continue }
            shortened[index].payload = rest
        }
        return shortened
    }

    /// Returns the oldest queued run of entries, or nil if it starts after `first`. The run is also dequeued, unless it
    /// has entries after `last`.
    private func nextRun(from first: LogIndex, through last: LogIndex) -> [Entry]? {
        state.withLock { state in
            guard let run = state.runs.first?.entries, run[0].index <= first else { return nil }
            if run[run.count - 1].index <= last { state.bytes -= state.runs.removeFirst().bytes }
            return run
        }
    }
}
