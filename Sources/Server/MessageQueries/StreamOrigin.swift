import Synchronization

/// The start of a stream that does not resume from an id. Its pages report no gap for what was lost before the first.
package final class StreamOrigin: Sendable {
    /// The last id at the time of the request. The loss of a later message is always a gap.
    package let through: UInt64
    private let state = Mutex<(any Sendable)?>(nil)

    package init(through: UInt64) { self.through = through }

    /// The state that the source of the messages had at the first call.
    package func initialState<State: Sendable>(current: State) -> State {
        state.withLock { state in
            if let initial = state as? State { return initial }
            state = current
            return current
        }
    }
}

extension StreamOrigin: Hashable {
    package static func == (left: StreamOrigin, right: StreamOrigin) -> Bool { left === right }

    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
