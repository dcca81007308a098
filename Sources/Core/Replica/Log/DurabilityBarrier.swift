import DequeModule
import TandemRaft

/// Holds back RPCs and replies until the writes that they depend on are durable.
struct DurabilityBarrier {
    private var waiting: Deque<(token: PersistToken, outbound: [Outbound], epoch: Epoch)> = []
    private var lastHandedOut = PersistToken(0)
    private var lastPersisted = PersistToken(0)

    /// The maximum backlog. It is reached only if the disk hangs.
    private static let keptMax = 256

    /// Whether all submitted writes are durable.
    var isDurable: Bool { lastHandedOut <= lastPersisted }

    mutating func handOut(_ token: PersistToken) { lastHandedOut = token }

    mutating func persisted(_ token: PersistToken) { lastPersisted = token }

    /// Holds these RPCs and replies until all writes submitted so far are durable.
    ///
    /// - Parameters:
    ///   - epoch: the node's epoch when it produced them.
    ///   - isAwaited: whether a peer still waits for a reply. While the disk hangs, all other replies are dropped, as
    ///     are all but the newest of this node's requests.
    mutating func keep(_ outbound: [Outbound], epoch: Epoch, isAwaited: (ReplyToken) -> Bool) {
        waiting.append((lastHandedOut, outbound, epoch))
        guard waiting.count > Self.keptMax else { return }
        for place in waiting.indices.dropLast() {
            waiting[place].outbound.removeAll { item in
                guard case .reply(_, _, let token) = item else { return true }
                return !isAwaited(token)
            }
        }
        waiting.removeAll { $0.outbound.isEmpty }
    }

    /// Removes and returns the oldest RPCs and replies whose write is durable.
    mutating func takeNext() -> (outbound: [Outbound], epoch: Epoch)? {
        guard let first = waiting.first, first.token <= lastPersisted else { return nil }
        waiting.removeFirst()
        return (first.outbound, first.epoch)
    }
}
