package import Messaging
import Raft
import Replica
import Storage
import Synchronization

/// The revocations that a node enforces.
package struct KnownRevocations: Sendable {
    package var list = RevocationList()
    /// False until the node has read its log, and on a joining node until it has applied the entry that added it.
    package var isComplete = false
}

/// Makes the replica's revocations available to all threads.
final class PublishedRevocations: Sendable {
    private struct State {
        var known = KnownRevocations()
        var applied = RevocationList()
        /// Revocations that were in the log at startup. Without a primary, the node can't tell which of them are
        /// committed, so it enforces all of them until it has applied their indexes.
        var unapplied: [(index: UInt64, revocation: Revocation)] = []

        mutating func merge() { known.list = unapplied.reduce(into: applied) { $0.add($1.revocation) } }
    }

    private let state = Mutex(State())

    var current: KnownRevocations { state.withLock { $0.known } }

    /// Reads the entries after the last checkpoint.
    func load(from core: ReplicaCore) throws {
        let (log, membership) = (core.context.directory.log, core.context.node.membership)
        var loaded = State(applied: core.applier.broker.revocations)
        var next = LogIndex(core.applier.broker.appliedIndex).next
        while membership.format >= .third, next <= log.summary.last.index {
            for entry in try log.entries(from: next, through: log.summary.last.index, bytesMax: 1 << 20) {
                if entry.kind == .directive, case .revoke(let revocation) = try Directive(payload: entry.payload) {
                    loaded.unapplied.append((entry.index.rawValue, revocation))
                }
                next = entry.index.next
            }
        }
        loaded.merge()
        loaded.known.isComplete = membership.recognises(core.context.identity)
        state.withLock { [loaded] in $0 = loaded }
    }

    /// Called after each turn of the replica. Comparing lists that share their storage takes constant time.
    func update(from core: ReplicaCore) {
        let (applied, index) = (core.applier.broker.revocations, core.applier.broker.appliedIndex)
        state.withLock { state in
            let hasChanged = state.applied != applied || state.unapplied.first.map { $0.index <= index } == true
            state.applied = applied
            if hasChanged {
                state.unapplied.removeAll { $0.index <= index }
                state.merge()
            }
            guard !state.known.isComplete, !core.applier.isInstallingSnapshot else { return }
            state.known.isComplete = core.context.node.membership(at: LogIndex(index)).recognises(core.context.identity)
        }
    }
}
