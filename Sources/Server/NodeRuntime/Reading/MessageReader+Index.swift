import TandemBroker
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft
import TandemStorage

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
    /// In a range of up to this many ids, reading all lane summaries is about as cheap as a search.
    static let unsearchedIDsMax: UInt64 = 1024

    /// Whether the index has lists for the conditions. Only then does it return ids in order.
    var hasLists: Bool { recipients != nil || sender != nil || !participants.isEmpty || lane?.isPlain == false }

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

extension MessageReader {
    /// Decides how to search for the messages above the compaction floor. Nil if there is no index.
    func plan(_ query: MessageQuery, above floor: UInt64, namesMax: Int = IndexPlan.namesMax) -> IndexPlan? {
        guard let indexer else { return nil }
        let filter = query.filter
        let named = query.predecessors.isEmpty ? filter.recipientNames : SuccessorList.names(of: query.predecessors)
        var plan = IndexPlan(
            indexed: indexer.position.rawValue,
            recipients: named.isEmpty ? nil : named,
            sender: filter.sender,
            participants: filter.participants,
            lane: query.lane,
            isExact: filter.needsOnlyNames && query.predecessors.isEmpty
        )
        let after = max(query.after, floor)
        let covered = max(after, plan.indexed)
        if query.usesIndex, covered < query.through {
            indexer.reportSearch(ofUnindexed: LogIndex(covered + 1)...LogIndex(query.through))
        }
        let through = min(query.through, plan.indexed)
        guard after < through else { return plan }
        // The plain lane has no list, so it passes a long backlog of other lanes in the lists of all recipients.
        let skipsLanes = query.lane != nil && !plan.hasLists && hasFarLanes(after: after, through: through)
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

    private func hasFarLanes(after: UInt64, through: UInt64) -> Bool {
        guard through - after > UInt64(ScanBudget.entriesMax) else { return false }
        var search = LaneSearch(MessageFilter(), after: after, limit: 1)
        findLanes(&search, through: through)
        return !search.found.isEmpty
    }

    /// Leaves the rest to a scan of the log if the index fails.
    private func findLanes(_ search: inout LaneSearch, through end: UInt64) {
        do { try indexer?.store.findLanes(&search, through: end) } catch { indexer?.recheck() }
    }

    /// Skips the messages of other recipients and senders, if the range is long enough to repay a search.
    private func findLanes(_ search: inout LaneSearch, matching filter: MessageFilter, through end: UInt64) {
        let query = MessageQuery(filter, after: search.checked, through: end, limit: 1)
        let isLong = end - search.checked > IndexPlan.unsearchedIDsMax
        guard isLong, let indexer, let plan = plan(query, above: search.checked), plan.hasLists else {
            return findLanes(&search, through: end)
        }
        let messages = plan.search(search.checked + 1...end, limit: 1, now: nil)
        do { try search.run(in: indexer.store, near: messages) } catch { indexer.recheck() }
    }

    /// Finds the lanes, other than the plain one, that may have matching messages in a range. The work is bounded, so
    /// the result may cover only the start of the range. Only compacted and unindexed messages are read from the log.
    ///
    /// - Returns: each lane with a lower bound for the id of its first message, and the last id that was checked.
    func lanes(matching filter: MessageFilter, after: UInt64, through: UInt64, limit: Int) throws
        -> (found: [(lane: LaneKey, first: UInt64)], through: UInt64)
    {
        guard filter.periods.isEmpty else {
            return try lanesAcrossPeriods(of: filter, after: after, through: through, limit: limit)
        }
        let snapshot = try snapshot()
        var search = LaneSearch(filter, after: after, limit: limit)
        if case let carried = min(snapshot.floor, through), after < carried {
            let query = MessageQuery(filter, after: after, through: carried, limit: limit)
            let stop = try visitCarried(after + 1...carried, query, in: snapshot, skipsPlain: true) { item in
                if let envelope = try item.envelope { search.add(envelope, id: item.id) }
                return !search.isFull
            }
            if !search.isFull { search.skip(to: stop ?? carried) }
            guard search.checked == carried else { return (search.found, search.checked) }
        }
        if case let indexed = min(indexer?.position.rawValue ?? 0, through), search.checked < indexed, !search.isFull {
            findLanes(&search, matching: filter, through: indexed)
        }
        var budget = ScanBudget()
        while search.checked < through, !search.isFull, !budget.isSpent {
            let first = LogIndex(search.checked + 1)
            let entries = try log.entries(from: first, through: LogIndex(through), bytesMax: Self.scanStepBytes)
            budget.spend(on: entries)
            for entry in entries where !search.isFull {
                let isMessage = entry.kind == .command && !entry.payloadElsewhere
                if isMessage, let envelope = try Command.envelope(of: entry.payload) {
                    search.add(envelope, id: entry.index.rawValue)
                }
                search.skip(to: entry.index.rawValue)
            }
        }
        return (search.found, search.checked)
    }
}
