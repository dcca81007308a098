import Messaging
import Raft

/// Clients that wait for an outcome.
package struct WaitingClients {
    /// A request that was submitted to the Raft node.
    enum Submitted {
        case write(ClientWrite, firstStamp: HybridTimestamp, proposedAt: Instant)
        /// The messages are stored already, under the same key.
        case repeated(ClientWrite)
        case read(ClientRead)
        case transfer(@Sendable (TransferOutcome) -> Void)
        case change(@Sendable (MembershipOutcome) -> Void)
        case promote(@Sendable (PromotionOutcome) -> Void, mayLackAfter: LogIndex?)
        case directive(@Sendable (DirectiveOutcome) -> Void)
        /// A request of another component. The callback may step the node.
        case callback((RequestResult) -> Void)

        fileprivate var isWrite: Bool { if case .write = self { true } else { false } }
    }

    /// Requests that were given to the node and are not settled yet.
    private(set) var asked = TicketTable<Submitted>()
    /// How many of them are new messages.
    package private(set) var submittedWriteCount = 0
    /// Writes that are held until a primary is known, or until there is room for them.
    var heldWrites: [ClientWrite] = []
    var heldReads: [ClientRead] = []
    var appliedWaiters: [AppliedWaiter] = []
    var primaryWaiters: [PrimaryWaiter] = []

    /// Longer than any client waits for an outcome.
    private static let patience = Duration.seconds(120)

    mutating func ask(_ asked: consuming Submitted, now: Instant) -> Ticket {
        if asked.isWrite { submittedWriteCount += 1 }
        return self.asked.add(asked, expiry: now + Self.patience)
    }

    mutating func take(_ ticket: Ticket) -> Submitted? {
        let taken = asked.remove(ticket)
        if case .write? = taken { submittedWriteCount -= 1 }
        return taken
    }

    func isWaiting(_ ticket: Ticket) -> Bool { asked.contains(ticket) }

    /// Drops requests whose outcome never came.
    mutating func prune(now: Instant) {
        let before = asked.count
        asked.prune(now: now)
        if asked.count < before { submittedWriteCount = asked.values.count(where: \.isWrite) }
    }

    package var submittedCount: Int { asked.count }

    var heldCount: Int { heldWrites.count + heldReads.count }

    /// Takes out the held requests that are due, which is judged by how long each may be held.
    mutating func takeHeld(where isDue: (Instant) -> Bool) -> ([ClientWrite], [ClientRead]) {
        let (writes, reads) = (heldWrites.filter { isDue($0.holdUntil) }, heldReads.filter { isDue($0.holdUntil) })
        if !writes.isEmpty { heldWrites.removeAll { isDue($0.holdUntil) } }
        if !reads.isEmpty { heldReads.removeAll { isDue($0.holdUntil) } }
        return (writes, reads)
    }

    /// When the first client has waited long enough.
    var nextDeadline: Instant? {
        var next: Instant?
        func consider(_ deadline: Instant) { next = min(next ?? deadline, deadline) }
        for write in heldWrites { consider(write.holdUntil) }
        for read in heldReads { consider(read.holdUntil) }
        for waiter in appliedWaiters { consider(waiter.until) }
        for waiter in primaryWaiters { consider(waiter.until) }
        return next
    }
}
