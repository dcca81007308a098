import Dispatch
import Synchronization
import TandemBroker
import TandemMessageQueries
import TandemRaft

// A burst of writes, or a compaction that may not wait for the index, can leave more of the log unindexed than one read
// may scan. A chat's first page would then be empty, and its list of conversations would fail, so they wait for the
// index instead. No other read waits, and no thread does.
extension MessageReader {
    private static let indexPollMilliseconds = 20

    /// Like `read`, but if the lag of the index has spoiled the result, reads again once the index has caught up.
    ///
    /// - Parameters:
    ///   - deadline: when the spoiled result is returned; nil for the first attempt.
    ///   - needsIndex: whether the entries after this position of the index would have given a better result.
    func readAwaitingIndex<Value: Sendable>(
        forFollower: Bool = false,
        until deadline: Instant? = nil,
        _ completion: @escaping @Sendable (Result<Value, ReadFailure>) -> Void,
        _ body: @escaping @Sendable () throws -> Value,
        needsIndex: @escaping @Sendable (Result<Value, ReadFailure>, LogIndex) -> Bool
    ) {
        guard let indexer else { return read(forFollower: forFollower, completion, body) }
        let indexed = indexer.recordedPosition
        let finish: @Sendable (Result<Value, ReadFailure>) -> Void = { [self] result in
            guard needsIndex(result, indexed), indexer.isLagging(at: indexed) else { return completion(result) }
            let deadline = deadline ?? Clocks.monotonic() + indexWaitMax
            Self.wait(for: indexer, until: deadline) { [self] hasCaughtUp in
                guard hasCaughtUp else { return completion(result) }
                readAwaitingIndex(forFollower: forFollower, until: deadline, completion, body, needsIndex: needsIndex)
            }
        }
        read(forFollower: forFollower, finish, body)
    }

    /// Whether the page ran out of work among messages that the index would have let it skip.
    func isCutShort(_ page: QueryResult, of query: MessageQuery, byIndexAt indexed: LogIndex) -> Bool {
        guard page.isCutShort, query.usesIndex else { return false }
        let block = contents.withLock { $0.directory.block(containing: page.scannedThrough) }
        let lastEntryRead = block?.index ?? page.scannedThrough
        return lastEntryRead > indexed.rawValue
    }

    private static func wait(
        for indexer: BackgroundIndexer,
        until deadline: Instant,
        completion: @escaping @Sendable (_ hasCaughtUp: Bool) -> Void
    ) {
        guard Clocks.monotonic() < deadline else { return completion(false) }
        DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(indexPollMilliseconds)) {
            guard indexer.isLagging(at: indexer.recordedPosition) else { return completion(true) }
            wait(for: indexer, until: deadline, completion: completion)
        }
    }
}
