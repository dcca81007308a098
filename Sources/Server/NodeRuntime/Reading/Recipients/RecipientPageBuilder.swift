import TandemBroker
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft
import TandemRetention

/// Makes a page of recipients from the IDs that the index proposes. If such a message is hidden, an ordinary list of
/// the recipient's messages decides.
struct RecipientPageBuilder {
    private enum Latest {
        case found(EncodedMessage)
        /// The recipient has no visible message.
        case missing
        /// The search has exceeded its bound.
        case unknown
    }

    /// How many ordinary lists a page may read. A page that is still empty may read them for this many names.
    static let searchesMax: Int = 256

    /// The same for one name. Each list can pass thousands of hidden messages.
    var searchesPerNameMax: Int = 32
    let snapshot: MessageReader.Snapshot
    let now: Timestamp
    private let query: RecipientQuery
    private let reader: MessageReader
    private let attempt: MessageReader.Attempt?
    /// Nil if no limit concerns the prefix.
    private let limits: RuleLimits?

    init(query: RecipientQuery, reader: MessageReader, attempt: MessageReader.Attempt?) throws {
        self.query = query
        self.reader = reader
        self.attempt = attempt
        snapshot = try reader.snapshot(for: attempt)
        now = reader.time.now
        var filter = MessageFilter()
        if !query.prefix.text.isEmpty { filter.recipientPrefix = query.prefix }
        let limits = reader.limits(in: attempt)
        self.limits = limits?.mayHideMessages(of: filter) == true ? limits : nil
    }

    /// Nil if a name exceeds its bound before the page has a recipient.
    func page(of search: LatestSearch) throws -> RecipientResult? {
        let candidates = search.candidates
        var payloads = ScatteredPayloads(candidates.prefix(query.limit).map(\.id), in: snapshot, of: reader)
        try payloads.readAhead(bytesMax: MessageQuery.usualBytesMax)
        var listed: [RecipientResult.Recipient] = []
        listed.reserveCapacity(min(query.limit, candidates.count))
        var (bytes, searches) = (0, 0)
        for (position, candidate) in candidates.enumerated() {
            func pageBefore() -> RecipientResult {
                RecipientResult(listed, of: query, endingAt: candidates[position - 1].name)
            }
            // An empty page names an unlisted name in its link, so it ends only after many of them.
            let isSpent =
                listed.isEmpty
                ? position >= Self.searchesMax : searches >= Self.searchesMax || bytes >= MessageQuery.usualBytesMax
            guard !isSpent else { return pageBefore() }
            let payload = try payloads.payload(of: candidate.id, at: position)
            bytes += payload.count
            var latest = EncodedMessage(id: candidate.id, payload: payload)
            if try !isVisible(latest, to: candidate.name) {
                switch try find(latestOf: candidate, searches: &searches, mayEndPage: !listed.isEmpty) {
                case .found(let earlier): latest = earlier
                case .missing: continue
                case .unknown: return listed.isEmpty ? nil : pageBefore()
                }
                bytes += latest.payload.count
            }
            guard listed.count < query.limit else { return pageBefore() }
            listed.append(.init(name: candidate.name, latest: latest))
        }
        return RecipientResult(listed, of: query, endingAt: search.last)
    }

    /// The message is decoded only if a limit needs it.
    private func isVisible(_ stored: EncodedMessage, to name: ExactText) throws -> Bool {
        guard let recipient = Command.recipient(of: stored.payload), recipient.elementsEqual(name.text.utf8) else {
            return false
        }
        let withinLimits = try limits.flatMap { limits in
            try Message(stored.payload, id: stored.id).map { limits.visibility(of: $0, at: now) }
        }
        let expires = try Command.expiry(of: stored.payload)
        let visibility = Visibility(isDeleted: snapshot.isDeleted(stored.id), expires: expires, now: now) {
            withinLimits
        }
        return visibility.isVisible
    }

    /// What `GET /messages?recipient=NAME&order=desc&limit=1` finds up to the candidate's ID.
    private func find(latestOf candidate: LatestSearch.Candidate, searches: inout Int, mayEndPage: Bool) throws
        -> Latest
    {
        let filter = MessageFilter(recipient: candidate.name.text)
        var list = MessageQuery(filter, after: 0, through: candidate.id, order: .descending, limit: 1)
        list.excess = .hidden
        list.time = now
        list.allowsEncoded = true
        do {
            for _ in 0..<searchesPerNameMax {
                searches += 1
                let page = try reader.visiblePage(list, in: attempt)
                assert(page.messages.isEmpty, "a filter of one name needs no decoding")
                if let message = page.encoded.first { return .found(message) }
                guard page.more else { return .missing }
                list.through = page.scannedThrough - 1
            }
        } catch ReadFailure.overloaded where mayEndPage {
            // Compaction has overtaken the page's state, so the next page continues with a newer one.
        }
        return .unknown
    }
}
