import Synchronization
import TandemBroker
import TandemRaft
import TandemReplica
import TandemStorage

/// Makes the replica's revocations available to all threads.
final class PublishedRevocations: Sendable {
    private struct State {
        var known = KnownRevocations()
        /// The index of the last revocation that was in the log at startup; 0 once it is applied.
        var lastUnapplied: UInt64 = 0
    }

    private let state = Mutex(State())

    var current: KnownRevocations { state.withLock { $0.known } }

    /// Reads the entries after the last checkpoint.
    func load(from core: ReplicaCore) throws {
        let (log, membership) = (core.context.directory.log, core.context.node.membership)
        var loaded = State()
        var unapplied = RevocationList()
        var next = LogIndex(core.applier.appliedIndex).next
        while next <= log.summary.last.index {
            for entry in try log.entries(from: next, through: log.summary.last.index, bytesMax: 1 << 20) {
                if entry.kind == .directive, case .revoke(let revocation) = try Directive(payload: entry.payload) {
                    unapplied.add(revocation)
                    loaded.lastUnapplied = entry.index.rawValue
                }
                next = entry.index.next
            }
        }
        (loaded.known.list, loaded.known.unapplied) = (core.applier.broker.revocations, unapplied)
        loaded.known.isComplete = membership.recognizes(core.context.identity)
        state.withLock { [loaded] in $0 = loaded }
    }

    func publish(_ applied: RevocationList) { change { $0.known.list = applied } }

    /// Called after each turn of the replica.
    func update(from core: ReplicaCore) {
        let index = core.applier.appliedIndex
        let isRemoved = core.context.isRemoved
        if state.withLock({ $0.lastUnapplied == 0 && $0.known.isComplete && $0.known.isRemoved == isRemoved }) {
            return
        }
        change { state in
            if state.lastUnapplied <= index { (state.known.unapplied, state.lastUnapplied) = (RevocationList(), 0) }
            state.known.isRemoved = isRemoved
            guard !state.known.isComplete, !core.applier.isInstallingSnapshot else { return }
            state.known.isComplete = core.context.node.membership(at: LogIndex(index)).recognizes(core.context.identity)
        }
    }

    /// Updates the state. Only replica turns call this. The old state is freed outside the lock, so as not to block
    /// token checks.
    private func change(_ body: (inout State) -> Void) {
        let old = state.withLock { $0 }
        var new = old
        body(&new)
        withExtendedLifetime(old) { state.withLock { [new] in $0 = new } }
    }
}
