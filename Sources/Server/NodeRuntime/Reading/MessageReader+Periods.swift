import TandemBroker
import TandemMessageQueries

// A filter with periods is read one segment at a time, so that the index only ever sees plain filters.
extension MessageReader {
    func pageAcrossPeriods(_ query: MessageQuery, in attempt: Attempt?) throws -> QueryResult {
        // A new stream must record the earlier losses of all segments, not only those of its first one.
        _ = try priorLosses(of: query)
        let isAscending = query.order == .ascending
        var result = QueryResult(
            messages: [],
            more: false,
            scannedThrough: isAscending ? query.through : query.after + 1
        )
        var segments = (isAscending ? query.segments : query.segments.reversed())[...]
        while var segment = segments.popFirst() {
            segment.limit -= result.messages.count
            segment.bytesMax -= result.approximateBytes
            segment.allowsEncoded = false
            let part = try visiblePage(segment, in: attempt)
            // A page has one gap at most, and that precedes its messages.
            let hasContents = !result.messages.isEmpty || result.forgottenThrough != nil
            if query.endsBeforeGap, hasContents, part.forgottenThrough != nil {
                result.more = true
                result.scannedThrough = segment.after
                break
            }
            result.messages += part.messages
            result.forgottenThrough = result.forgottenThrough ?? part.forgottenThrough
            result.lastLost = part.lastLost.map { min($0, segment.through) } ?? result.lastLost
            result.precedesGap = part.precedesGap
            let isFull = result.messages.count >= query.limit || result.approximateBytes >= query.bytesMax
            guard part.more || (isFull && !segments.isEmpty) else { continue }
            result.more = true
            result.scannedThrough = part.scannedThrough
            break
        }
        return result
    }

    func countAcrossPeriods(_ query: MessageQuery) throws -> MessageCount {
        var total = MessageCount(0, emptyThrough: query.after)
        for var segment in query.segments where total.count < query.limit && total.stoppedAt == nil {
            segment.limit -= total.count
            let part = try countVisible(segment)
            if total.count == 0 { total.emptyThrough = part.emptyThrough }
            total.count += part.count
            total.stoppedAt = part.stoppedAt
        }
        return total
    }
}

extension MessageQuery {
    fileprivate var segments: [MessageQuery] {
        filter.segments(after: after, through: through).map { segment in
            var query = self
            (query.filter, query.after, query.through) = segment
            query.endsEarly = endsEarly || segment.through < through
            return query
        }
    }
}
