import Synchronization
import TandemAPI
import TandemRaft

/// The verdict in each peer's latest replication request.
final class ReportedHealth: Sendable {
    private let verdicts = Mutex<[NodeID: HealthVerdict]>([:])

    subscript(peer: NodeID) -> HealthVerdict? {
        get { verdicts.withLock { $0[peer] } }
        set { verdicts.withLock { $0[peer] = newValue } }
    }
}
