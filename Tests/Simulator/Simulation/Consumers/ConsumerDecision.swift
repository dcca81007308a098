import TandemBroker
import TandemConsumers

/// What one or more changes of a record mean.
enum ConsumerDecision {
    case change(ConsumerChange)
    /// Makes the jobs after an id unread, and leaves the earlier ones as they are.
    case seekBack(ExactText, after: UInt64)

    /// A seek back begins with an ack through 0, which no simulated client sends. A change that does not fit its
    /// target stays separate, so that the checkers judge it as usual.
    static func all(in changes: [ConsumerChange]) -> [ConsumerDecision] {
        var rest = changes[...]
        var decisions: [ConsumerDecision] = []
        while let change = rest.popFirst() {
            guard case .ackThrough(let name, 0) = change, let target = takeMove(of: name, from: &rest) else {
                decisions.append(.change(change))
                continue
            }
            if case .close(name, let ids, false)? = rest.first, ids.allSatisfy({ $0 > target }) { rest.removeFirst() }
            decisions.append(.seekBack(name, after: target))
        }
        return decisions
    }

    /// Removes the changes that move the position, and returns their target.
    private static func takeMove(of name: ExactText, from changes: inout ArraySlice<ConsumerChange>) -> UInt64? {
        var target: UInt64?
        if case .advanceLanes(name, let frontier, _, false)? = changes.first {
            target = frontier
            changes.removeFirst()
        }
        if case .advance(name, let position, false)? = changes.first, position <= target ?? position {
            target = target ?? position
            changes.removeFirst()
        }
        return target
    }
}
