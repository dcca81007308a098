import Dispatch
import TandemMessageQueries
import TandemRaft

// A compaction or a burst of writes can leave more of the log unindexed than one page may scan. A chat's first page
// would then be empty, so it waits for the index instead. No other page waits, and no thread does.
extension MessageReader {
    private static let indexPollMilliseconds = 20

    /// Reads a page. If the lag of the index cuts it short, reads it again once the index has caught up.
    ///
    /// - Parameter deadline: when the short page is returned; nil for the first attempt.
    func page(
        _ query: MessageQuery,
        awaiting indexer: BackgroundIndexer,
        until deadline: Instant? = nil,
        completion: @escaping @Sendable (Result<QueryResult, ReadFailure>) -> Void
    ) {
        let indexed = indexer.recordedPosition
        let finish: @Sendable (Result<QueryResult, ReadFailure>) -> Void = { [self] result in
            guard case .success(let first) = result, first.isCutShort, indexer.isLagging(at: indexed) else {
                return completion(result)
            }
            let deadline = deadline ?? Clocks.monotonic() + indexWaitMax
            Self.wait(for: indexer, until: deadline) { [self] hasCaughtUp in
                guard hasCaughtUp else { return completion(result) }
                page(query, awaiting: indexer, until: deadline, completion: completion)
            }
        }
        read(forFollower: query.isForFollower, finish) { [self] in try page(query) }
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
