/// Whether the current term and vote are durable.
enum HardStateDurability: Hashable, Sendable {
    /// The term or vote changed since the last write was submitted. Can transition to: `writing`.
    case unsubmitted
    /// Term and vote are in the write with this token or in an earlier one. Can transition to: `unsubmitted`,
    /// `durable`.
    case writing(PersistToken)
    /// On disk. Can transition to: `unsubmitted`.
    case durable
}

/// Disk writes, and the actions that wait for them.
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

    /// Queues a reply that acknowledges no entries. It waits only for the term to be durable, and not for log writes.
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
        log.submit(into: &persist)
        diskSpeed.begin(persist, at: now)
        return persist
    }

    func persisted(_ token: PersistToken) {
        precondition(
            token <= lastToken,
            "write \(token.rawValue) was never requested; the last is \(lastToken.rawValue)"
        )
        log.persisted(token)
        diskSpeed.end(through: token, at: now)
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
