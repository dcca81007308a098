import TandemBroker
import TandemRaft

/// Clients that wait for an outcome.
package struct WaitingClients {
    /// A request that was submitted to the Raft node.
    enum Submitted {
        case write(ClientWrite, firstStamp: HybridTimestamp, proposedAt: Instant)
        /// A retry of a write whose messages are already stored under the same key.
        case repeated(ClientWrite)
        /// A batch with some keys that are already stored, under these ids.
        case keysTaken(ClientWrite, ids: [Int: ClosedRange<UInt64>])
        case read(ClientRead)
        case transfer(@Sendable (TransferOutcome) -> Void)
        case change(@Sendable (MembershipOutcome) -> Void)
        case promote(@Sendable (PromotionOutcome) -> Void, mayLackAfter: LogIndex?)
        case directive(@Sendable (DirectiveOutcome) -> Void)
        /// A request from another replica component. The callback may step the Raft node.
        case callback((RequestResult) -> Void)

        fileprivate var isWrite: Bool { if case .write = self { true } else { false } }
    }

    /// Requests that were submitted to the node and have no result yet.
    private(set) var asked = TicketTable<Submitted>()
    /// The number of submitted requests that are new writes.
    package private(set) var submittedWriteCount = 0
    /// Writes that are held until a primary is known, or until there is disk space.
    var heldWrites: [ClientWrite] = []
    var heldReads: [ClientRead] = []
    var appliedWaiters: [AppliedWaiter] = []
    var primaryWaiters: [PrimaryWaiter] = []

    /// This limit is longer than any client waits for an outcome.
    private static let clientWaitMax = Duration.seconds(120)

    mutating func ask(_ asked: consuming Submitted, now: Instant) -> Ticket {
        if asked.isWrite { submittedWriteCount += 1 }
        return self.asked.add(asked, expiry: now + Self.clientWaitMax)
    }

    mutating func take(_ ticket: Ticket) -> Submitted? {
        let taken = asked.remove(ticket)
        if case .write? = taken { submittedWriteCount -= 1 }
        return taken
    }

    func isWaiting(_ ticket: Ticket) -> Bool { asked.contains(ticket) }

    /// Drops requests that have expired without a result.
    mutating func prune(now: Instant) {
        let before = asked.count
        asked.prune(now: now)
        if asked.count < before { submittedWriteCount = asked.values.count(where: \.isWrite) }
    }

    package var submittedCount: Int { asked.count }

    var heldCount: Int { heldWrites.count + heldReads.count }

    /// Removes and returns the held requests whose `holdUntil` satisfies `isDue`.
    mutating func takeHeld(where isDue: (Instant) -> Bool) -> ([ClientWrite], [ClientRead]) {
        let (writes, reads) = (heldWrites.filter { isDue($0.holdUntil) }, heldReads.filter { isDue($0.holdUntil) })
        if !writes.isEmpty { heldWrites.removeAll { isDue($0.holdUntil) } }
        if !reads.isEmpty { heldReads.removeAll { isDue($0.holdUntil) } }
        return (writes, reads)
    }

    /// The earliest deadline of a held request or waiter.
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
