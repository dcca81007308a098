import DequeModule
import Raft

/// Holds back RPCs and replies until the writes that they depend on are durable.
struct DurabilityBarrier {
    private var waiting: Deque<(token: PersistToken, outbound: [Outbound], epoch: Epoch)> = []
    private var lastHandedOut = PersistToken(0)
    private var lastPersisted = PersistToken(0)

    /// A disk that works never lets nearly as many come together.
    private static let keptMax = 256

    /// Whether everything that was handed out is on disk.
    var isDurable: Bool { lastHandedOut <= lastPersisted }

    mutating func handOut(_ token: PersistToken) { lastHandedOut = token }

    mutating func persisted(_ token: PersistToken) { lastPersisted = token }

    /// Keeps these messages until everything handed out so far is on disk.
    ///
    /// - Parameters:
    ///   - epoch: the node's epoch when it asked for this.
    ///   - isAwaited: whether anybody still waits for an answer. While a disk hangs, other answers are dropped, and of
    ///     this node's own requests only the newest are kept.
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

    /// The oldest messages whose write is on disk.
    mutating func takeNext() -> (outbound: [Outbound], epoch: Epoch)? {
        guard let first = waiting.first, first.token <= lastPersisted else { return nil }
        waiting.removeFirst()
        return (first.outbound, first.epoch)
    }
}
