import TandemBroker

/// Finds the position of `ConsumerState.retentionHold` in steps.
struct HoldSearch {
    /// The result of the latest complete search.
    private(set) var found: UInt64?
    private var lowest: UInt64?
    private var traversal = Traversal<ExactText>()

    var isRunning: Bool { traversal.isRunning }

    /// Continues the search, or starts another one.
    mutating func advance(in state: ConsumerState) {
        traversal.start()
        lowest = lesser(lowest, traversal.next(in: state.keepHolds).map { state.retentionHold(of: $0.key) }.min())
        if !traversal.isRunning { found = lowest.take() }
    }
}
