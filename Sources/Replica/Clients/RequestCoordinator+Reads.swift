import Messaging
import Raft

// Linearizable reads, which see everything acknowledged before them. Every node with messages serves them: the primary
// after a round of heartbeats, the others once the primary has sent them its read index.
extension RequestCoordinator {
    func ask(_ read: ClientRead) {
        guard node.role == .leader || mayReadHere else { return wait(for: read) }
        context.step(.read(register(.read(read))))
    }

    /// Whether this node follows a primary and holds messages.
    private var mayReadHere: Bool { peers.otherPrimary != nil && !context.isWitness }

    /// Whether a read has its answer: what it must see is here, or will not be here soon, so that another node should
    /// be asked.
    func isDecided(readableFrom index: LogIndex) -> Bool {
        if index.rawValue <= applier.broker.appliedIndex { return true }
        guard node.role != .leader else { return false }
        // The leader that named the index no longer leads, so the entries up to it come from the next primary.
        guard peers.otherPrimary != nil else { return isStillToCome(index) }
        return isFar(from: index) || isLeaving && isStillToCome(index)
    }

    /// Whether this node does not know yet that the entry is committed.
    private func isStillToCome(_ index: LogIndex) -> Bool { index > applier.applicable }

    /// Whether a read must wait for more than one turn can apply: this node has only just started, or does not keep up.
    private func isFar(from index: LogIndex) -> Bool {
        index.rawValue > applier.broker.appliedIndex + UInt64(settings.tuning.appliedPerTurnMax)
    }

    func serve(_ read: ClientRead, through index: LogIndex) {
        if index.rawValue <= applier.broker.appliedIndex {
            read.completion(.readable(through: applier.broker.appliedIndex))
        } else if let primary = peers.otherPrimary {
            read.completion(.notAccepted(.notPrimary(primary)))
        } else {
            wait(for: read)
        }
    }
}
