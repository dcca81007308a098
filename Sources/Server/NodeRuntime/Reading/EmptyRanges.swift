import Synchronization
import TandemBroker
import TandemMessageQueries

/// The ranges of ids in which long counts have found nothing, so that later ones don't read them again. Committed
/// entries never change, so a range stays empty.
final class EmptyRanges: Sendable {
    private struct Key: Hashable {
        let filter: MessageFilter
        let lane: LaneKey?
        let time: Timestamp?
    }

    private static let countMax = 4096
    private let ranges = Mutex<[Key: (after: UInt64, through: UInt64)]>([:])

    /// The id after which the query's first message can be.
    func start(of query: MessageQuery) -> UInt64 {
        let known = ranges.withLock { $0[Key(filter: query.filter, lane: query.lane, time: query.time)] }
        guard let known, known.after <= query.after else { return query.after }
        return max(query.after, min(known.through, query.through))
    }

    /// Records that the query has no message up to `id`.
    func record(_ query: MessageQuery, emptyThrough id: UInt64) {
        let key = Key(filter: query.filter, lane: query.lane, time: query.time)
        ranges.withLock { ranges in
            var range = (after: query.after, through: id)
            if let known = ranges[key] {
                let isAdjacent = known.after <= id && range.after <= known.through
                if isAdjacent { range = (min(known.after, range.after), max(known.through, id)) }
                // Of two separate ranges, keep the one that saves more work.
                guard range.through - range.after >= known.through - known.after else { return }
            } else if ranges.count >= Self.countMax {
                ranges.remove(at: ranges.startIndex)
            }
            ranges[key] = range
        }
    }
}
