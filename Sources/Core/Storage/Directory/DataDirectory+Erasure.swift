import Synchronization
package import TandemRaft

extension DataDirectory {
    /// Whether the log and its derived files have nothing left of the entries up to an erasure's start. It can be
    /// false for a moment afterwards, while files are replaced for other reasons.
    package func hasErased(through index: LogIndex) -> Bool {
        log.summary.base.index >= index && log.positions.withLock { $0.emptied == nil }
            && published.withLock { !$0.hasSkippedSegmentBreak && !$0.hasOutdatedCheckpoint } && log.derived.isIdle
    }
}
