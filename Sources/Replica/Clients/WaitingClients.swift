import Messaging
import Raft

/// Clients that wait for an outcome.
package struct WaitingClients {
    /// A request that was submitted to the Raft node.
    enum Submitted {
        case write(ClientWrite, stamps: [HybridTimestamp])
        /// The messages are stored already, under the same key.
        case repeated(ClientWrite)
        case read(ClientRead)
        case transfer(@Sendable (TransferOutcome) -> Void)
        case change(@Sendable (MembershipOutcome) -> Void)
        case promote(@Sendable (PromotionOutcome) -> Void, mayLackAfter: LogIndex?)
        case directive(@Sendable (DirectiveOutcome) -> Void)
        /// A request of another component. The callback may step the node.
        case callback((RequestResult) -> Void)
    }

    /// Requests that were given to the node and are not settled yet.
    private(set) var asked = TicketTable<Submitted>()
    /// Requests that were given to the node in this turn. It may still give them back.
    private var fresh: [Ticket] = []
    /// Writes that are held until a primary is known, or until there is room for them.
    var heldWrites: [ClientWrite] = []
    var heldReads: [ClientRead] = []
    var appliedWaiters: [AppliedWaiter] = []
    var primaryWaiters: [PrimaryWaiter] = []

    /// Longer than any client waits for an outcome.
    private static let patience = Duration.seconds(120)

    mutating func ask(_ asked: Submitted, now: Instant) -> Ticket {
        let ticket = self.asked.add(asked, expiry: now + Self.patience)
        fresh.append(ticket)
        return ticket
    }

    mutating func take(_ ticket: Ticket) -> Submitted? {
        asked.replace(ticket, with: nil)
    }

    func isWaiting(_ ticket: Ticket) -> Bool { asked[ticket] != nil }

    /// Drops payloads that the node has taken over: they are in its log now. Also drops requests whose outcome never
    /// came.
    mutating func forgetPayloads(now: Instant) {
        for ticket in fresh {
            switch asked[ticket] {
            case .write(var write, let stamps):
                write.payloads = []
                asked[ticket] = .write(write, stamps: stamps)
            case .repeated(var write):
                write.payloads = []
                asked[ticket] = .repeated(write)
            case .read, .transfer, .change, .promote, .directive, .callback, nil: break
            }
        }
        fresh.removeAll(keepingCapacity: true)
        asked.prune(now: now)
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
