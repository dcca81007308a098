import TandemBroker
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft

/// The conditions of a query that the index can check.
struct IndexPlan {
    /// The index covers the entries up to this one.
    let indexed: UInt64
    /// Nil if any recipient may match.
    var recipients: [ExactText]?
    let sender: ExactText?
    /// Together with `recipients`, they form a union.
    var participants: [ExactText]
    let lane: LaneKey?
    /// Whether these are all of the query's conditions, apart from `since`.
    var isExact: Bool

    /// How many names of a prefix are looked up at first. See `SearchEffort`.
    static let namesMax: Int = 256

    /// Whether the index has lists for the conditions. Only then does it return ids in order.
    var hasLists: Bool { recipients != nil || sender != nil || !participants.isEmpty || hasLane }
    /// Whether the query names a lane other than the plain one, which has no list.
    var hasLane: Bool { lane?.isPlain == false }

    func search(_ ids: ClosedRange<UInt64>, newestFirst: Bool = false, limit: Int, now: Timestamp?) -> IndexQuery {
        var search = IndexQuery(
            recipient: nil,
            sender: sender?.text,
            after: ids.lowerBound - 1,
            through: ids.upperBound,
            newestFirst: newestFirst,
            limit: limit,
            now: now
        )
        search.recipients = recipients
        // Each name takes a row in each file, even without a match.
        search.rowBudget += 4 * (recipients?.dropFirst().count ?? 0)
        search.participants = participants
        search.lane = lane
        search.requiresWholeRange = true
        return search
    }
}

extension MessageQuery {
    /// Names the index's lists that have the query's messages. The lists of all successors share a prefix.
    var indexedFilter: MessageFilter {
        guard let relatedTo else { return filter }
        var union = MessageFilter()
        (union.participants, union.recipientPrefix) = ([relatedTo], SuccessorList.prefix)
        return union
    }
}

extension MessageReader {
    /// Decides how to search for the messages above the compaction floor. Nil if there is no index.
    func plan(_ query: MessageQuery, above floor: UInt64, namesMax: Int = IndexPlan.namesMax) -> IndexPlan? {
        guard let indexer else { return nil }
        let filter = query.indexedFilter
        let named = query.predecessors.isEmpty ? filter.recipientNames : SuccessorList.names(of: query.predecessors)
        var plan = IndexPlan(
            indexed: indexer.position.rawValue,
            recipients: named.isEmpty ? nil : named,
            sender: filter.sender,
            participants: filter.participants,
            lane: query.lane,
            isExact: filter.needsOnlyNames && query.predecessors.isEmpty && query.relatedTo == nil
        )
        let after = max(query.after, floor)
        let covered = max(after, plan.indexed)
        if query.usesIndex, covered < query.through {
            indexer.reportSearch(ofUnindexed: LogIndex(covered + 1)...LogIndex(query.through))
        }
        let through = min(query.through, plan.indexed)
        guard after < through else { return plan }
        // The plain lane has no list, so it passes a long backlog of other lanes in the lists of all recipients.
        let skipsLanes = query.lane != nil && !plan.hasLists && LaneFinder.hasFarLanes(in: self, after + 1...through)
        guard let prefix = filter.recipientPrefix ?? (skipsLanes ? ExactText("") : nil) else { return plan }
        plan.recipients = names(withPrefix: prefix, after: after, through: through, limit: namesMax)
        if plan.recipients == nil, filter.recipientPrefix != nil {
            plan.isExact = false
            // The lists of the participant have only one part of a union.
            plan.participants = []
        }
        return plan
    }

    /// Nil if there are too many names, or the index fails.
    func names(withPrefix prefix: ExactText, after: UInt64, through: UInt64, limit: Int) -> [ExactText]? {
        do {
            return try indexer?.store.names(withPrefix: prefix, after: after, through: through, limit: limit)
        } catch {
            indexer?.recheck()
            return nil
        }
    }
}
