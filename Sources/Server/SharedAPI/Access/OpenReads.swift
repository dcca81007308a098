import Dispatch
import Synchronization

/// The open streams and long polls of clients with tokens. Counts them per subject, and rechecks their tokens.
final class OpenReads: Sendable {
    private struct State {
        var reads: [ObjectIdentifier: (read: GuardedRead, owner: String?)] = [:]
        var counts: [String: Int] = [:]
        var isScheduled = false
    }

    private let state = Mutex(State())

    var count: Int { state.withLock { $0.reads.count } }

    /// Returns false if the owner has reached the limit. Reads without an owner are not limited.
    func add(_ read: GuardedRead, owner: String?, limit: Int) -> Bool {
        state.withLock { state in
            if let owner {
                guard state.counts[owner, default: 0] < limit else { return false }
                state.counts[owner, default: 0] += 1
            }
            state.reads[ObjectIdentifier(read)] = (read, owner)
            if !state.isScheduled { schedule(&state) }
            return true
        }
    }

    func remove(_ read: GuardedRead) {
        state.withLock { state in
            guard let owner = state.reads.removeValue(forKey: ObjectIdentifier(read))?.owner else { return }
            state.counts[owner] = state.counts[owner].flatMap { $0 > 1 ? $0 - 1 : nil }
        }
    }

    /// Ends the reads whose tokens are no longer valid.
    func recheck() {
        for read in state.withLock({ $0.reads.values.map(\.read) }) { read.recheck() }
    }

    private func schedule(_ state: inout State) {
        state.isScheduled = !state.reads.isEmpty
        guard state.isScheduled else { return }
        DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(250)) { [self] in
            recheck()
            self.state.withLock { schedule(&$0) }
        }
    }
}
