import TandemBroker
import TandemMessageIndex
import TandemMessageQueries

/// Makes a page of conversations from the ids that the index proposes. It reads as few of their messages as it can.
struct ConversationPageBuilder {
    typealias Candidate = ConversationSearch.Candidate
    private typealias Ranked = (latest: UInt64, candidate: Candidate)

    private let query: ConversationQuery
    private let payload: (UInt64) throws -> [UInt8]?
    private let isVisible: (Message) -> Bool
    /// Once it is spent, the page ends early.
    private var budget = ScanBudget()

    /// - Parameter payload: returns nil for a message that was removed.
    init(
        query: ConversationQuery,
        payload: @escaping (UInt64) throws -> [UInt8]?,
        isVisible: @escaping (Message) -> Bool
    ) {
        self.query = query
        self.payload = payload
        self.isVisible = isVisible
    }

    /// - Parameter candidates: in descending order of `newest`.
    mutating func page(of candidates: [Candidate]) throws -> ConversationResult {
        let (ranked, uncheckedThrough) = try rank(candidates)
        var page = ConversationResult(position: query.through)
        var bytes = 0
        budget = ScanBudget()
        for (id, candidate) in ranked where id > uncheckedThrough {
            let isFull = page.conversations.count == query.limit || bytes >= MessageQuery.usualBytesMax
            guard !isFull, !budget.isSpent else {
                page.nextBefore = page.conversations.last?.latest.id
                return page
            }
            guard let latest = try payload(id).flatMap({ try Message($0, id: id) }) else { continue }
            bytes += latest.contentBytes
            page.conversations.append(try conversation(of: candidate, latest: latest))
        }
        if uncheckedThrough > 0 { page.nextBefore = uncheckedThrough + 1 }
        return page
    }

    /// Sorts conversations by their latest messages, until no further one can belong to the page.
    ///
    /// - Returns: also the greatest id that the other candidates have; 0 if there are none.
    private mutating func rank(_ candidates: [Candidate]) throws -> (ranked: [Ranked], uncheckedThrough: UInt64) {
        var ranked: [Ranked] = []
        for candidate in candidates {
            let isComplete = ranked.count > query.limit && ranked[query.limit].latest > candidate.newest
            guard !isComplete, !budget.isSpent else { return (ranked, candidate.newest) }
            let incoming = try latest(among: candidate.incoming.ids[...])
            let id = max(incoming, try latest(among: candidate.outgoing.ids.prefix { $0 > incoming }))
            // The conversations of earlier pages must not use up the budget, or this page would not advance.
            if candidate.newest >= query.before { budget = ScanBudget() }
            guard id > 0, id < query.before else { continue }
            ranked.insert((id, candidate), at: ranked.firstIndex { $0.latest < id } ?? ranked.count)
        }
        return (ranked, 0)
    }

    /// The id of the first message that counts; 0 if there is none.
    private mutating func latest(among ids: ArraySlice<UInt64>) throws -> UInt64 {
        let filter = query.filter
        var latest: UInt64 = 0
        _ = try visit(ids) { message in
            if filter.matches(message) { latest = message.id }
            return latest == 0
        }
        return latest
    }

    private mutating func conversation(of candidate: Candidate, latest: Message) throws
        -> ConversationResult.Conversation
    {
        let seen = try marker(among: candidate.markers.ids[...])
        let (filter, participant) = (query.filter, query.participant)
        var conversation = ConversationResult.Conversation(name: candidate.name, latest: latest, seen: seen)
        let isComplete = try visit(candidate.incoming.ids.prefix { $0 > seen }) { message in
            guard ExactText(message.sender) != participant, filter.matches(message) else { return true }
            guard conversation.unread < ConversationResult.Conversation.unreadMax else { return false }
            conversation.unread += 1
            return true
        }
        conversation.unreadIsLowerBound = !isComplete || candidate.incoming.droppedThrough > seen
        return conversation
    }

    /// The first content that is an id; 0 if there is none.
    private mutating func marker(among ids: ArraySlice<UInt64>) throws -> UInt64 {
        var seen: UInt64?
        _ = try visit(ids) { marker in
            seen = Int64(marker.content).flatMap { UInt64(exactly: $0) }
            return seen == nil
        }
        return seen ?? 0
    }

    /// Passes the visible messages to `body` until it returns false. It reads at most as many bytes as a page has.
    ///
    /// - Returns: whether it has passed all of them.
    private mutating func visit(_ ids: ArraySlice<UInt64>, _ body: (Message) -> Bool) throws -> Bool {
        var bytes = 0
        for id in ids {
            guard bytes < MessageQuery.usualBytesMax else { return false }
            let stored = try payload(id)
            bytes += stored?.count ?? 0
            budget.spend(onPayloadBytes: stored?.count ?? 0)
            guard let stored, let message = try Message(stored, id: id), isVisible(message) else { continue }
            guard body(message) else { return false }
        }
        return true
    }
}
