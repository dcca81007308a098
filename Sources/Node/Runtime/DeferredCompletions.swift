import Synchronization

/// Delays completions until their turn has ended and the status is published, so that a client's next request sees the
/// effect of its last one.
final class DeferredCompletions: Sendable {
    private struct State {
        var isTurn = false
        var held: [@Sendable () -> Void] = []
    }

    private let state = Mutex(State())

    /// The answer as the replica is to give it.
    func holding<Outcome: Sendable>(_ answer: @escaping @Sendable (Outcome) -> Void) -> @Sendable (Outcome) -> Void {
        { outcome in
            let isHeld = self.state.withLock { state in
                if state.isTurn { state.held.append { answer(outcome) } }
                return state.isTurn
            }
            if !isHeld { answer(outcome) }
        }
    }

    /// Whether the turn has answered a client.
    var hasAny: Bool { state.withLock { !$0.held.isEmpty } }

    func beginTurn() { state.withLock { $0.isTurn = true } }

    func endTurn() {
        let answers = state.withLock { state in
            defer { state = State() }
            return state.held
        }
        for answer in answers { answer() }
    }
}
