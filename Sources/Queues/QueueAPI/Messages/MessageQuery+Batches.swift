import TandemBroker
import TandemConsumers
import TandemMessageQueries

extension MessageQuery {
    /// A query whose pages are no larger than those that a lease reads.
    static func batch(_ filter: MessageFilter = MessageFilter(), after: UInt64, through: UInt64) -> MessageQuery {
        let (limit, bytesMax) = (ConsumerLimits.batchMax, CandidateRead.bytesMax)
        return MessageQuery(filter, after: after, through: through, limit: limit, bytesMax: bytesMax)
    }
}

extension QueueReplica {
    /// Reads one page, and narrows the query to the range that is left.
    func nextPage(of query: inout MessageQuery) async throws -> [Message] {
        let page = try await page(query)
        if !page.more {
            query.after = query.through
        } else if query.order == .ascending {
            query.after = page.scannedThrough
        } else {
            query.through = max(page.scannedThrough, 1) - 1
        }
        return page.messages
    }
}

/// Ends a search that must not delay its request any longer.
struct OutOfTime: Error {}
