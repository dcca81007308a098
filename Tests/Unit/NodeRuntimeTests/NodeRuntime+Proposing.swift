import TandemNodeRuntime
import TandemReplica

extension NodeRuntime {
    /// Proposes messages without keys or a condition.
    func propose(
        _ payloads: [[UInt8]],
        copies: Int,
        hold: Duration,
        completion: @escaping @Sendable (WriteOutcome) -> Void
    ) {
        propose(MessageProposal(payloads, copies: copies), hold: hold, completion: completion)
    }
}
