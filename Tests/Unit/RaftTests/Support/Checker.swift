import TandemRaft

/// Checks a cluster's safety invariants, based on everything that its nodes have reported or stored.
struct Checker {
    private(set) var violations: [String] = []
    private var leaders: [Term: NodeID] = [:]
    private var chains: [EntryID: ChainValue] = [:]
    /// Every entry that any node has reported as committed.
    private(set) var committed: [Entry] = []
    /// The highest index that a client was told is committed.
    private(set) var acknowledged: LogIndex = .zero
    private var outcomes: [Ticket: RequestResult] = [:]
    private var readFloors: [Ticket: LogIndex] = [:]
    private var changes: Set<Ticket> = []
    private var lastMembership: Membership?

    mutating func violation(_ text: String) { violations.append(text) }

    /// §5.2, Election Safety: "at most one leader can be elected in a given term".
    mutating func sawLeader(_ id: NodeID, in term: Term) {
        if let known = leaders[term], known != id { violation("\(known) and \(id) both lead in term \(term)") }
        leaders[term] = id
    }

    /// §5.3, Log Matching: entries with the same index and term have the same history, and therefore the same chain
    /// value.
    mutating func stored(_ entries: [Entry]) {
        for entry in entries {
            if let known = chains[entry.id], known != entry.chain { violation("two histories end in \(entry.id)") }
            chains[entry.id] = entry.chain
        }
    }

    /// §5.4, State Machine Safety: no two nodes apply different entries at the same index. Also checks that every
    /// committed entry is durable on a quorum.
    mutating func committed(_ entries: [Entry], at id: NodeID, isOnQuorum: (EntryID) -> Bool) {
        for entry in entries {
            let place = Int(entry.index.rawValue) - 1
            if place < committed.count {
                // Compare chain values instead of payloads, which a witness lacks.
                if committed[place].withoutPayload != entry.withoutPayload {
                    violation("\(id) applies \(entry.id) where others applied \(committed[place].id)")
                }
                if !entry.payloadElsewhere { committed[place] = entry }
            } else if place == committed.count {
                checkStep(to: entry)
                committed.append(entry)
                if !isOnQuorum(entry.id) { violation("\(entry.id) is committed at \(id), and not on a quorum's disks") }
            } else {
                violation("\(id) applies \(entry.id) after \(committed.count)")
            }
        }
    }

    /// Dissertation §4.1: a change adds or removes at most one voter, so that quorums overlap.
    private mutating func checkStep(to entry: Entry) {
        guard let next = Fixture.version(entry)?.membership else { return }
        defer { lastMembership = next }
        // A forced promotion may remove several voters at once.
        guard let last = lastMembership, last.epoch == next.epoch else { return }
        func names(_ membership: Membership) -> Set<MemberIdentity> {
            Set(membership.voters.map { MemberIdentity(id: $0.id, incarnation: $0.incarnation) })
        }
        if names(last).symmetricDifference(names(next)).count > 1 {
            violation("\(entry.id) changes more than one voter: \(last) to \(next)")
        }
    }

    /// §5.4, Leader Completeness: a new leader has everything that was committed.
    mutating func elected(_ id: NodeID, has: (EntryID) -> Bool) {
        if let last = committed.last, !has(last.id) { violation("new leader \(id) lacks committed entry \(last.id)") }
    }

    mutating func asked(_ ticket: Ticket) { readFloors[ticket] = acknowledged }

    mutating func askedForChange(_ ticket: Ticket) { changes.insert(ticket) }

    mutating func settled(_ requestResult: RequestResult, at id: NodeID) {
        switch requestResult {
        case .committed(let ticket, let indexes, _):
            remember(requestResult, for: ticket)
            acknowledged = max(acknowledged, indexes.upperBound)
            let isChange = changes.contains(ticket)
            for index in indexes where isChange != (committedEntry(index)?.kind == .membership) {
                violation("\(id) says that \(ticket.rawValue) is at \(index), which is no such entry")
            }
            for index in indexes where !isChange && Payload.ticket(of: committedEntry(index)) != ticket {
                violation("\(id) says that proposal \(ticket.rawValue) is at \(index), which holds something else")
            }
        case .rejected(let ticket, _), .overwritten(let ticket), .transferred(let ticket, _):
            remember(requestResult, for: ticket)
        case .readable(let ticket, let index):
            remember(requestResult, for: ticket)
            if let floor = readFloors[ticket], index < floor {
                violation("\(id) answers read \(ticket.rawValue) at \(index), but \(floor) was acknowledged before it")
            }
        }
    }

    private mutating func remember(_ requestResult: RequestResult, for ticket: Ticket) {
        if let known = outcomes[ticket] {
            violation("ticket \(ticket.rawValue) is settled twice: \(known), then \(requestResult)")
        }
        outcomes[ticket] = requestResult
    }

    private func committedEntry(_ index: LogIndex) -> Entry? {
        let place = Int(index.rawValue) - 1
        return committed.indices.contains(place) ? committed[place] : nil
    }

    var leaderCount: Int { leaders.count }
    var settledCount: Int { outcomes.count }

    func outcome(of ticket: Ticket) -> RequestResult? { outcomes[ticket] }

    /// The final check: acknowledged proposals are in the log exactly once, and rejected ones are absent.
    mutating func conclude() {
        var places: [Ticket: [LogIndex]] = [:]
        for entry in committed {
            if let ticket = Payload.ticket(of: entry) { places[ticket, default: []].append(entry.index) }
        }
        for (ticket, outcome) in outcomes.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            switch outcome {
            case .committed where changes.contains(ticket): break
            case .committed(_, let indexes, _):
                if places[ticket] != Array(indexes) { violation("\(outcome) but found at \(places[ticket] ?? [])") }
            case .rejected, .overwritten:
                if let found = places[ticket] { violation("\(outcome) but found at \(found)") }
            case .readable, .transferred: break
            }
        }
    }
}

/// The payload of a test proposal: its ticket and the entry's position in the batch.
enum Payload {
    static func make(_ ticket: Ticket, place: Int, bytes: Int = 0) -> [UInt8] {
        (0..<8).map { UInt8(truncatingIfNeeded: ticket.rawValue >> (8 * UInt64($0))) } + [UInt8(place)]
            + [UInt8](repeating: 7, count: bytes)
    }

    static func ticket(of entry: Entry?) -> Ticket? {
        guard let entry, entry.kind == .command, entry.payload.count >= 9 else { return nil }
        return Ticket((0..<8).reduce(0) { $0 | UInt64(entry.payload[$1]) << (8 * UInt64($1)) })
    }
}
