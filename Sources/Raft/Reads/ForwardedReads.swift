/// Reads that a follower has its leader answer. One question is asked at a time, for all reads that came before it was
/// first sent; later reads share the next question.
struct ForwardedReads: Hashable, Sendable {
    /// The leader that is asked. Reads fail when it changes, because another leader may have committed more.
    struct Source: Hashable, Sendable {
        let leader: NodeID
        let term: Term
    }

    private(set) var source: Source?
    private var waiting: [Ticket] = []
    private var asked: [Ticket] = []
    /// The number of the question that the reads in `asked` wait for.
    private var round: UInt64
    private var sent: Instant = .zero

    /// - Parameter firstRound: a number that no earlier start of this node has counted from.
    init(firstRound: UInt64) { round = firstRound }

    var isFull: Bool { waiting.count >= ReadQueue.waitingMax }

    mutating func append(_ ticket: Ticket, for source: Source) {
        precondition(self.source == nil || self.source == source, "reads of another leader wait still")
        self.source = source
        waiting.append(ticket)
    }

    /// The question to send now, if one is due: a new one, or the last one again if no answer came within `patience`.
    /// The repeated question keeps its number, because any answer to it was found after the reads came.
    mutating func question(now: Instant, patience: Duration) -> UInt64? {
        if asked.isEmpty {
            guard !waiting.isEmpty else { return nil }
            swap(&asked, &waiting)
            round += 1
        } else if now < sent + patience {
            return nil
        }
        sent = now
        return round
    }

    /// When the question is to be sent again.
    func deadline(patience: Duration) -> Instant? { asked.isEmpty ? nil : sent + patience }

    /// The reads that an answer settles: none, unless it answers the latest question (D2).
    mutating func answered(_ round: UInt64, by source: Source) -> [Ticket] {
        guard round == self.round, source == self.source else { return [] }
        defer { asked = [] }
        return asked
    }

    mutating func removeAll() -> [Ticket] {
        defer { (source, waiting, asked) = (nil, [], []) }
        return asked + waiting
    }
}
