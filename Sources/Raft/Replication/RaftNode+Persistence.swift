/// Where the current term and vote are.
enum HardStateDurability: Hashable, Sendable {
    /// Term or vote changed since the last write was handed out. Can transition to: `writing`.
    case unsubmitted
    /// Term and vote are in the write with this token or in an earlier one. Can transition to: `unsubmitted`,
    /// `durable`.
    case writing(PersistToken)
    /// On disk. Can transition to: `unsubmitted`.
    case durable
}

/// What is written to this node's disk, and what may happen once it is there.
extension RaftNode {
    /// B1: term and vote change together, in one record.
    func setHardState(_ new: HardState) {
        precondition(
            new.term > hardState.term || (new.term == hardState.term && hardState.vote == nil),
            "\(hardState) cannot become \(new): a node votes only once per term"
        )
        hardState = new
        hardStateDurability = .unsubmitted
    }

    /// Queues an answer that says nothing about the log. It need not wait for a slow disk that has the term already.
    func replyOnceTermIsDurable(_ reply: Outbound) {
        switch hardStateDurability {
        case .durable: announcements.append(reply)
        case .unsubmitted, .writing: promises.append(reply)
        }
    }

    func takePersist() -> Persist? {
        let hasHardState = hardStateDurability == .unsubmitted
        guard hasHardState || pendingSnapshot != nil || log.hasUnsubmitted else { return nil }
        lastToken = PersistToken(lastToken.rawValue + 1)
        var persist = Persist(token: lastToken)
        if hasHardState {
            persist.hardState = hardState
            hardStateDurability = .writing(lastToken)
        }
        swap(&persist.install, &pendingSnapshot)
        log.submit(into: &persist, now: now)
        return persist
    }

    func persisted(_ token: PersistToken) {
        precondition(
            token <= lastToken,
            "write \(token.rawValue) was never requested; the last is \(lastToken.rawValue)"
        )
        log.persisted(token)
        if case .writing(let writing) = hardStateDurability, writing <= token {
            hardStateDurability = .durable
            ownVotePersisted()
        }
        leadership?.copiesMayHaveGrown = true
        advanceLeaderCommit()
    }

    /// The entries of a range if all of them are still in memory; nil if some are only on disk.
    package func entries(in range: ClosedRange<LogIndex>) -> [Entry]? { log.entries(in: range) }
}
